//! Dates the files of a [large index](crate::LargeIndex) by their first appearance, because publishers choose the stated dates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use runtime::Timestamp;

use crate::limits::MAX_UPSTREAM_INDEX_BYTES;
use crate::{BlobId, LargeIndex, ParsedIndex, Result, Upstream};

/// The start of the SHA-256 of a file's name.
type FileKey = [u8; 16];

fn key_of(file: &str) -> FileKey {
    BlobId::of(file.as_bytes()).as_bytes().as_chunks().0[0]
}

/// Returns the keys of two records: the files of the first index, and the later ones.
fn record_keys(locations: &[String]) -> [String; 2] {
    ["first-files", "later-files"].map(|kind| format!("{kind} {}", locations.join(" ")))
}

/// The files that have appeared since an index was first read, with the times at which they did.
#[derive(Debug, Default)]
pub struct FirstListed(BTreeMap<FileKey, Timestamp>);

impl FirstListed {
    /// Returns the stated time of a file, or that of its appearance if that is later.
    pub fn date(&self, file: &str, stated: Option<Timestamp>) -> Option<Timestamp> {
        match self.0.is_empty() {
            true => stated,
            false => stated.max(self.0.get(&key_of(file)).copied()),
        }
    }

    /// Returns the number of files that appeared until `cutoff`.
    pub fn count_until(&self, cutoff: Timestamp) -> usize {
        self.0.values().filter(|time| **time <= cutoff).count()
    }

    fn encode(&self) -> Vec<u8> {
        let entries = self.0.iter();
        entries
            .flat_map(|(key, time)| key.iter().copied().chain(time.0.to_le_bytes()))
            .collect()
    }

    fn decode(bytes: &[u8]) -> Self {
        let entry = |it: &[u8; 24]| {
            (
                it.as_chunks().0[0],
                Timestamp(u64::from_le_bytes(it.as_chunks().0[2])),
            )
        };
        Self(bytes.as_chunks().0.iter().map(entry).collect())
    }
}

impl Upstream {
    fn record_key(&self, key: &str) -> String {
        format!("{key} {}", self.url())
    }

    /// Reads a record about the upstream from the remote's cache, with the time at which it was stored.
    #[boxed::future]
    async fn record(&self, key: &str) -> Result<Option<(Timestamp, Bytes)>> {
        let (server, key) = (&self.server, self.record_key(key));
        let Some(entry) = server.upstreams.cached(&self.remote.scope, &key).await? else {
            return Ok(None);
        };
        let blobs = &server.registry.state.forge.blobs;
        let content = blobs
            .read_to_bytes(&entry.blob, MAX_UPSTREAM_INDEX_BYTES)
            .await?;
        Ok(Some((entry.stored, content)))
    }

    #[boxed::future]
    async fn save_record(&self, key: &str, content: Vec<u8>) -> Result<()> {
        let (upstreams, key) = (&self.server.upstreams, self.record_key(key));
        Ok(upstreams
            .cache_bytes(&self.remote.scope, &key, "", content.into())
            .await?)
    }

    /// Keeps the records of an index from expiring while it does not change.
    #[boxed::future]
    pub(crate) async fn keep_first_listed(&self, locations: &[String]) -> Result<()> {
        for key in record_keys(locations) {
            self.server
                .upstreams
                .cached(&self.remote.scope, &self.record_key(&key))
                .await?;
        }
        Ok(())
    }

    /// Compares an index with the first one that was read at its locations. A missing index counts as an empty one.
    pub(crate) async fn first_listed<T: LargeIndex>(
        &self,
        locations: &[String],
        parsed: Option<Arc<ParsedIndex<T>>>,
    ) -> Result<FirstListed> {
        let list = move || {
            let mut keys = BTreeSet::new();
            if let Some(parsed) = parsed {
                parsed
                    .index
                    .visit_files(&mut |file| keys.extend([key_of(file)]))?;
            }
            Ok(keys)
        };
        self.compare_with_first(locations, self.blocking(list).await?)
            .await
    }

    #[boxed::future]
    async fn compare_with_first(
        &self,
        locations: &[String],
        files: BTreeSet<FileKey>,
    ) -> Result<FirstListed> {
        let [first_key, later_key] = record_keys(locations);
        let Some((_, first)) = self.record(&first_key).await? else {
            self.save_record(&first_key, files.into_iter().flatten().collect())
                .await?;
            return Ok(FirstListed::default());
        };
        let (before, now) = (
            self.record(&later_key).await?.unwrap_or_default().1,
            self.now(),
        );
        let compare = move || {
            let mut listed = FirstListed::decode(&before);
            let (first, count) = (first.as_chunks::<16>().0, listed.0.len());
            for key in files
                .into_iter()
                .filter(|key| first.binary_search(key).is_err())
            {
                listed.0.entry(key).or_insert(now);
            }
            let changed = (listed.0.len() > count).then(|| listed.encode());
            Ok((listed, changed))
        };
        let (listed, changed) = self.blocking(compare).await?;
        if let Some(content) = changed {
            self.save_record(&later_key, content).await?;
        }
        Ok(listed)
    }
}

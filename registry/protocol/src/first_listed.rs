//! Dates the files of a [large index](crate::LargeIndex) by their first appearance, because publishers choose the stated dates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use runtime::Timestamp;

use crate::limits::MAX_UPSTREAM_INDEX_BYTES;
use crate::upstream::Subject;
use crate::{BlobId, LargeIndex, ParsedIndex, Result, Upstream};

/// The start of the SHA-256 of a file's name and stated digest, so that replaced content is another file.
type FileKey = [u8; 16];

fn key_of(file: &str, digest: &str) -> FileKey {
    let hash = BlobId::of(format!("{file} {digest}").as_bytes());
    hash.as_bytes().as_chunks().0[0]
}

/// Returns the keys of two records: the files of the first index followed by its time, and the files with other times.
fn record_keys(locations: &[String]) -> [String; 2] {
    ["first-contents", "later-contents"].map(|kind| format!("{kind} {}", locations.join(" ")))
}

/// The times at which the files of an index are first known to have existed.
#[derive(Debug)]
pub struct FirstListed {
    /// The time of the first index that was read.
    first: Timestamp,
    /// The files that appeared later, or were cached earlier.
    others: BTreeMap<FileKey, Timestamp>,
}

impl FirstListed {
    /// Returns the stated time of a file, or that of its appearance if that is later.
    pub fn date(&self, file: &str, digest: &str, stated: Option<Timestamp>) -> Option<Timestamp> {
        let other = match self.others.is_empty() {
            true => None,
            false => self.others.get(&key_of(file, digest)).copied(),
        };
        stated.max(Some(other.unwrap_or(self.first)))
    }

    /// Returns a number that grows whenever `cutoff` passes the appearance of a file.
    pub fn count_until(&self, cutoff: Timestamp) -> usize {
        let times = self.others.values().chain([&self.first]);
        times.filter(|time| **time <= cutoff).count()
    }

    fn encode(&self) -> Vec<u8> {
        let entries = self.others.iter();
        entries
            .flat_map(|(key, time)| key.iter().copied().chain(time.0.to_le_bytes()))
            .collect()
    }

    fn decode(first: Timestamp, bytes: &[u8]) -> Self {
        let entry = |it: &[u8; 24]| {
            (
                it.as_chunks().0[0],
                Timestamp(u64::from_le_bytes(it.as_chunks().0[2])),
            )
        };
        Self {
            first,
            others: bytes.as_chunks().0.iter().map(entry).collect(),
        }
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

    /// Compares the index that was read last with the first one at its locations.
    pub(crate) async fn first_listed<T: LargeIndex>(
        &self,
        section: &str,
        locations: &[String],
        parsed: Arc<ParsedIndex<T>>,
    ) -> Result<FirstListed> {
        let list = move || {
            let mut keys = BTreeSet::new();
            parsed
                .index
                .visit_files(&mut |file, digest| keys.extend([key_of(file, digest)]))?;
            Ok(keys)
        };
        self.compare_with_first(section, locations, self.blocking(list).await?)
            .await
    }

    /// Returns the cached files of a section that existed before `time`.
    #[boxed::future]
    async fn cached_before(
        &self,
        section: &str,
        time: Timestamp,
    ) -> Result<BTreeMap<FileKey, Timestamp>> {
        let (upstreams, listing) = (&self.server.upstreams, Subject::Catalog(section).key());
        let mut times = BTreeMap::new();
        for file in upstreams.listed_files(&self.remote, &listing, None).await? {
            let name = file.file_path.rsplit('/').next().unwrap_or_default();
            let existed = file.existed(&self.remote);
            if existed < time {
                let digests = [file.sha256.as_str(), file.md5.as_str(), ""];
                times.extend(digests.map(|digest| (key_of(name, digest), existed)));
            }
        }
        Ok(times)
    }

    #[boxed::future]
    async fn compare_with_first(
        &self,
        section: &str,
        locations: &[String],
        files: BTreeSet<FileKey>,
    ) -> Result<FirstListed> {
        let ([first_key, later_key], existed) = (record_keys(locations), self.last_existed());
        let Some((stored, first)) = self.record(&first_key).await? else {
            let listed = FirstListed {
                first: existed,
                others: self.cached_before(section, existed).await?,
            };
            if !listed.others.is_empty() {
                self.save_record(&later_key, listed.encode()).await?;
            }
            let mut content = Vec::from_iter(files.into_iter().flatten());
            content.extend(existed.0.to_le_bytes());
            self.save_record(&first_key, content).await?;
            return Ok(listed);
        };
        let before = self.record(&later_key).await?.unwrap_or_default().1;
        let compare = move || {
            let (first, time) = first.as_chunks::<16>();
            let time =
                <[u8; 8]>::try_from(time).map_or(stored, |it| Timestamp(u64::from_le_bytes(it)));
            let mut listed = FirstListed::decode(time, &before);
            let count = listed.others.len();
            for key in files
                .into_iter()
                .filter(|key| first.binary_search(key).is_err())
            {
                listed.others.entry(key).or_insert(existed);
            }
            let changed = (listed.others.len() > count).then(|| listed.encode());
            Ok((listed, changed))
        };
        let (listed, changed) = self.blocking(compare).await?;
        if let Some(content) = changed {
            self.save_record(&later_key, content).await?;
        }
        Ok(listed)
    }
}

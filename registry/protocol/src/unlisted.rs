//! An upstream's files that no index lists, which are found by the request's path.

use bytes::Bytes;
use registry_upstream::{Cached, Content, Remote, VersionRecord};

use crate::limits::SMALL_DOWNLOAD_BYTES;
use crate::package::Lookup;
use crate::upstream::Subject;
use crate::{
    Checksums, Context, Error, Fetch, FileSource, Freshness, Package, ReleaseFile, Result,
};

impl Context {
    /// Caches and returns an upstream's file in the directory of the request's path, for a type whose
    /// indexes do not list files. The path must belong to the package `name`, whose rules apply. The
    /// minimum age goes by `Last-Modified`. An immutable file must match a `.sha1` file beside it.
    /// A file that is still arriving has only the hash and the size that were announced.
    #[boxed::future]
    pub async fn upstream_file(
        &self,
        name: &str,
        file_name: &str,
        freshness: Freshness,
    ) -> Result<(Package, ReleaseFile)> {
        let has_sha1 = freshness == Freshness::Immutable;
        self.find_upstream_file(name, file_name, freshness, has_sha1)
            .await
    }

    /// Like [`upstream_file`](Self::upstream_file), which looks for the `.sha1` file only if `has_sha1`.
    #[boxed::future]
    pub async fn find_upstream_file(
        &self,
        name: &str,
        file_name: &str,
        freshness: Freshness,
        has_sha1: bool,
    ) -> Result<(Package, ReleaseFile)> {
        let missing = || Error::not_found("file not found");
        let Lookup::Upstream(name) = self.look_up(name).await? else {
            return Err(missing());
        };
        let path = self.upstream_sibling(file_name)?;
        let (is_merged, mut failure) = (self.merges(&name), None);
        let candidates = self.candidates(Subject::Package(&name), &name).await?;
        for (position, &remote) in candidates.remotes.iter().enumerate() {
            let found = match self.file_in(remote, &path, freshness, has_sha1).await {
                Err(error) if is_merged && error.status.is_server_error() => {
                    if !self.may_skip(remote, &name, &error).await? {
                        return Err(error);
                    }
                    failure.get_or_insert(error);
                    continue;
                }
                found => found?,
            };
            let Some(mut found) = found else {
                // Unless it is merged, a name belongs to the first remote that has it.
                if !is_merged && position + 1 < candidates.remotes.len() {
                    let listing = Box::pin(self.listing(remote, Subject::Package(&name))).await?;
                    if !listing.packages.is_empty() {
                        break;
                    }
                }
                continue;
            };
            let cutoff = self.source.policy.cutoff_of(&name, self.now());
            let is_too_new = |it: &Content| cutoff.is_some_and(|cutoff| it.existed() > cutoff);
            if is_too_new(&found) {
                // It may turn out to be the content that was cached before.
                found = Content::Cached(found.finish().await?);
            }
            if is_too_new(&found) {
                return Err(self.too_new("this file"));
            }
            self.bind_remote(&candidates, remote).await?;
            let file = ReleaseFile {
                name: file_name.to_owned(),
                size: found.size().unwrap_or(0),
                checksums: found.checksums().clone(),
                source: FileSource::Upstream(path),
                ..ReleaseFile::default()
            };
            return Ok((Package::unlisted(remote), file));
        }
        Err(failure.unwrap_or_else(missing))
    }

    /// Looks for a file of the requested version in one remote.
    async fn file_in(
        &self,
        remote: &Remote,
        path: &str,
        freshness: Freshness,
        has_sha1: bool,
    ) -> Result<Option<Content>> {
        let admitted = self.admit_path(remote).await?;
        let mut fetch = Fetch {
            freshness,
            keeps_removed: remote.keeps_removed(),
            record: admitted.record(freshness),
            ..Fetch::index(path)
        };
        if has_sha1 {
            fetch.expected.sha1 = self.announced_sha1(remote, &fetch).await?;
        }
        let found = self.server.upstreams.open(remote, &fetch).await?;
        if let Some(found) = &found {
            self.note_file(&admitted, &fetch, found.is_removed()).await;
        }
        Ok(found)
    }

    /// Like [`upstream_file`](Self::upstream_file) for an index, which has no minimum age. Returns
    /// the content from every remote that has it.
    #[boxed::future]
    pub async fn upstream_indexes(
        &self,
        name: &str,
        file_name: &str,
        limit: u64,
    ) -> Result<Vec<Bytes>> {
        let (blobs, mut contents) = (&self.registry().state.forge.blobs, Vec::new());
        let mut failure = None;
        if let Lookup::Upstream(_) = self.look_up(name).await? {
            let fetch = Fetch::index(self.upstream_sibling(file_name)?);
            for remote in &self.source.remotes {
                match self.fetch(remote, &fetch).await {
                    Ok(Some(found)) => {
                        contents.push(blobs.read_to_bytes(&found.blob, limit).await?)
                    }
                    Ok(None) => {}
                    Err(error) if self.merges(name) && self.format.resolves_by_version() => {
                        self.resolution().is_incomplete = true;
                        let may_skip = self.may_skip(remote, name, &error).await?;
                        failure = Some(error);
                        if !may_skip {
                            break;
                        }
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        failure
            .filter(|_| contents.is_empty())
            .map_or(Ok(contents), Err)
    }

    /// Returns the hash in the `.sha1` file beside an upstream's file, or `""` if there is none.
    async fn announced_sha1(&self, remote: &Remote, file: &Fetch) -> Result<String> {
        let mut fetch = Fetch::file(format!("{}.sha1", file.location), Checksums::default());
        fetch.record = file
            .record
            .as_ref()
            .map(|it| VersionRecord::new(&it.name, &it.version).into());
        let found = match self.fetch(remote, &fetch).await {
            // A cached file needs no checksum, so it is served while the upstream fails.
            Err(_) if self.server.upstreams.is_cached(remote, file).await? => None,
            found => found?,
        };
        let Some(found) = found.filter(|it| it.blob.size <= SMALL_DOWNLOAD_BYTES) else {
            return Ok(String::new());
        };
        // The checksum is purged with its version, which the upstream may have replaced.
        if let Some(record) = &fetch.record {
            self.server
                .upstreams
                .record_file((remote, &fetch), record)
                .await;
        }
        let blobs = &self.registry().state.forge.blobs;
        let content = blobs
            .read_to_bytes(&found.blob, SMALL_DOWNLOAD_BYTES)
            .await?;
        let text = String::from_utf8_lossy(&content);
        let is_hash =
            |word: &&str| word.len() == 40 && word.bytes().all(|it| it.is_ascii_hexdigit());
        Ok(text
            .split_whitespace()
            .find(is_hash)
            .unwrap_or_default()
            .to_ascii_lowercase())
    }

    fn upstream_sibling(&self, file_name: &str) -> Result<String> {
        let mut path = self.upstream_path()?;
        path.truncate(path.rfind('/').map_or(0, |slash| slash + 1));
        Ok(path + &crate::encode_segment(file_name))
    }

    async fn fetch(&self, remote: &Remote, fetch: &Fetch) -> Result<Option<Cached>> {
        Ok(Box::pin(self.server.upstreams.fetch(remote, fetch)).await?)
    }
}

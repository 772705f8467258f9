//! Packages whose versions are commits, and the content that is uploaded ahead of them.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use chunking::BlobId;
use frontend_core::permission::{Administer, Write};
use futures_util::StreamExt;
use futures_util::future::try_join_all;
use platform_blobs::{Blob, BlobWriter, Expected};
use registry_core::Authorized;

use crate::metrics::ByType;
use crate::server::{Fingerprint, Weighed};
use crate::{
    Context, Error, NewCommit, Package, PackageServer, Release, Result, VisibilitySetting,
};

impl Weighed for Release {
    fn bytes(&self) -> usize {
        let files = (self.files.iter()).map(|file| 400 + file.name.len() + file.metadata.len());
        self.metadata.len() + files.sum::<usize>()
    }
}

impl PackageServer {
    /// Returns a version with its files, which the index of a type with commits leaves out.
    #[boxed::future]
    pub async fn whole_release(
        &self,
        package: &Package,
        release: &Release,
    ) -> Result<Arc<Release>> {
        let Some(head) = package.head().filter(|_| release.files.is_empty()) else {
            return Ok(Arc::new(release.clone()));
        };
        let key = Fingerprint::of(("release", package.fingerprint, &release.version));
        let read = async {
            let files = self.registry.read_files(head, &release.version).await?;
            Ok(Release {
                files,
                ..release.clone()
            })
        };
        self.cached(key, read).await
    }
}

impl Context {
    /// Returns a version with its files, ordered by name.
    #[boxed::future]
    pub async fn whole_release(
        &self,
        package: &Package,
        release: &Release,
    ) -> Result<Arc<Release>> {
        self.server.whole_release(package, release).await
    }

    /// Publishes a commit. Returns `false` if its branch has moved or some content has expired.
    #[boxed::future]
    pub async fn publish_commit(&self, name: &str, commit: &NewCommit) -> Result<bool> {
        let target = self.target(name).await?;
        self.check_visibility(&target, commit.visibility).await?;
        let is_published = self.registry().publish_commit(&target, commit).await?;
        if is_published {
            let package_type = self.format.name();
            let publishes = &self.server.metrics.publishes;
            publishes.get_or_create(&ByType { package_type }).inc();
        }
        Ok(is_published)
    }

    /// Points a new alias at a version. Returns `false` if the alias exists.
    #[boxed::future]
    pub async fn add_alias(&self, name: &str, alias: &str, version: &str) -> Result<bool> {
        let target = self.target(name).await?;
        Ok(self.registry().add_alias(&target, alias, version).await?)
    }

    /// Changes a package's visibility, which the viewer must administer.
    #[boxed::future]
    pub async fn set_visibility(&self, name: &str, visibility: VisibilitySetting) -> Result<()> {
        let (registry, key) = (self.registry(), self.target(name).await?.package()?.key());
        let target = Box::pin(registry.open::<Administer>(&self.viewer, key)).await?;
        registry.configure(&target, Some(visibility), None).await?;
        Ok(())
    }

    /// Finds content by SHA-256 that was uploaded to a package or that one of its versions has.
    #[boxed::future]
    pub async fn usable_blobs(
        &self,
        name: &str,
        digests: &[String],
    ) -> Result<HashMap<String, Blob>> {
        let target = self.target(name).await?;
        Ok(self.registry().usable_blobs(&target, digests).await?)
    }

    /// Reads content of at most `limit` bytes into memory.
    #[boxed::future]
    pub async fn read_blob(&self, blob: &Blob, limit: u64) -> Result<Bytes> {
        let blobs = &self.registry().state.forge.blobs;
        Ok(blobs.read_to_bytes(blob, limit).await?)
    }

    /// Fails if files of these sizes are too large or exceed the owner's quota.
    #[boxed::future]
    pub async fn check_sizes(&self, name: &str, sizes: &[u64]) -> Result<()> {
        self.check_sizes_for(&self.target(name).await?, sizes).await
    }

    async fn check_sizes_for(&self, target: &Authorized<Write>, sizes: &[u64]) -> Result<()> {
        let limit = self.registry().config.max_file_bytes;
        if sizes.iter().any(|size| *size > limit) {
            return Err(Error::too_large("a file", limit));
        }
        let total = sizes.iter().copied().fold(0, u64::saturating_add);
        Ok(self.registry().check_quota(target, total).await?)
    }

    /// Stores a few small contents at once. Each expires unless a commit claims it.
    #[boxed::future]
    pub async fn add_blobs(&self, name: &str, contents: Vec<Bytes>) -> Result<()> {
        let target = self.target(name).await?;
        let sizes = Vec::from_iter(contents.iter().map(|bytes| bytes.len() as u64));
        self.check_sizes_for(&target, &sizes).await?;
        let mut writes = Vec::new();
        for bytes in contents {
            writes.push(Box::pin(self.add_blob(&target, bytes)));
        }
        try_join_all(writes).await.map(drop)
    }

    async fn add_blob(&self, target: &Authorized<Write>, bytes: Bytes) -> Result<()> {
        let (registry, expected) = (self.registry(), Expected::default());
        let (blobs, options) = (&registry.state.forge.blobs, registry.write_options(target));
        let staged = blobs.put_bytes(&options, &expected, bytes).await?;
        Ok(registry.add_blob(target, &staged).await?)
    }

    /// Streams the body into the blob store. It expires unless a commit claims it.
    #[boxed::future]
    pub async fn receive_blob(&self, name: &str, sha256: BlobId, size: u64) -> Result<()> {
        let target = self.target(name).await?;
        let mut writer = self.start_blob(&target, sha256, size).await?;
        let mut body = std::pin::pin!(self.start_upload(size)?);
        while let Some(bytes) = body.next().await {
            let bytes = bytes.map_err(|error| self.body_error(&error))?;
            writer.write(bytes).await?;
        }
        Box::pin(self.finish_blob(&target, writer)).await
    }

    pub(crate) async fn start_blob(
        &self,
        target: &Authorized<Write>,
        sha256: BlobId,
        size: u64,
    ) -> Result<BlobWriter> {
        target.package()?;
        self.check_sizes_for(target, &[size]).await?;
        let expected = Expected {
            sha256: Some(sha256),
            size: Some(size),
            ..Expected::default()
        };
        let options = self.registry().write_options(target);
        let blobs = &self.registry().state.forge.blobs;
        Ok(blobs.writer(&options, &expected).await?)
    }

    pub(crate) async fn finish_blob(
        &self,
        target: &Authorized<Write>,
        writer: BlobWriter,
    ) -> Result<()> {
        let blobs = &self.registry().state.forge.blobs;
        let staged = blobs.stage(&writer.finish().await?).await?;
        Ok(self.registry().add_blob(target, &staged).await?)
    }
}

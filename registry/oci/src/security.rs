//! The interface to a scanner of images.

use std::fmt::Debug;

use async_trait::async_trait;
use frontend_core::permission::{Read, Write};
use frontend_core::request::BaseUrl;
use maud::Markup;
use platform_blobs::Blob;
use registry_core::{Authorized, PackageKey, Registry, RegistryError, Version};

use crate::SigningKey;
use crate::digest::Digest;
use crate::limits::MAX_MANIFEST_BYTES;
use crate::manifest::{Descriptor, Manifest, is_image_config};

/// A gate on pulls of local images, and a section on their pages.
#[async_trait]
pub trait ImageSecurity: Debug + Send + Sync {
    /// Returns whether pulls of an owner's images need [`refusal`](Self::refusal). It runs beside the
    /// lookup of every manifest.
    async fn is_gated(&self, owner: &str) -> Result<bool, RegistryError>;

    /// Returns the keys of which one must have signed a manifest; none if it needs no signature.
    async fn signing_keys(
        &self,
        image: PackageKey,
        digest: &str,
    ) -> Result<Vec<SigningKey>, RegistryError>;

    /// Returns the message for a client that may read a manifest but must not pull it.
    async fn refusal(
        &self,
        image: PackageKey,
        digest: &str,
        base: &BaseUrl,
    ) -> Result<Option<String>, RegistryError>;

    /// Renders the section of a version's page.
    async fn section(
        &self,
        access: &Authorized<Read>,
        version: &Version,
    ) -> Result<Markup, RegistryError>;
}

/// The content of a runnable image.
#[derive(Debug)]
pub struct StoredImage {
    /// The configuration.
    pub config: Blob,
    /// The layers, the lowest first. Non-distributable ones are not stored.
    pub layers: Vec<Option<Blob>>,
}

impl StoredImage {
    /// Finds an image by its digest. Indexes, signatures, attestations and other artifacts are none.
    #[boxed::future]
    pub async fn find(
        registry: &Registry,
        access: &Authorized<Write>,
        digest: &str,
    ) -> Result<Option<Self>, RegistryError> {
        let digests = Vec::from_iter(digest.parse().ok().map(|it: Digest| it.content()));
        let Some(stored) = registry.claimable_blobs(access, &digests).await?.pop() else {
            return Ok(None);
        };
        let (blobs, limit) = (&registry.state.forge.blobs, MAX_MANIFEST_BYTES as u64);
        let content = blobs.read_to_bytes(&stored.blob(), limit).await?;
        let Ok(mut manifest) = Manifest::parse(&content, None) else {
            return Ok(None);
        };
        // Signatures and attestations can have an image's configuration, but have no file system.
        let had_layers = !manifest.layers.is_empty();
        (manifest.layers).retain(|it| it.media_type.contains(".tar") || it.media_type.is_empty());
        let is_image = (manifest.artifact_type.as_deref()).is_some_and(is_image_config);
        if !is_image || had_layers && manifest.layers.is_empty() {
            return Ok(None);
        }
        let digests = Vec::from_iter(manifest.blobs().map(|it| it.digest.content()));
        let stored = registry.claimable_blobs(access, &digests).await?;
        let find = |wanted: &Descriptor| {
            let digest = wanted.digest.content();
            let found = stored.iter().find(|it| it.has_digest(&digest));
            found.map(|it| it.blob())
        };
        let layers = manifest.layers.iter().map(find).collect();
        let config = manifest.config.as_ref().and_then(find);
        Ok(config.map(|config| Self { config, layers }))
    }
}

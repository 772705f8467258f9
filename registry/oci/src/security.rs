//! The interface to a scanner of images.

use std::fmt::Debug;

use async_trait::async_trait;
use bytes::Bytes;
use frontend_core::permission::{Read, Write};
use frontend_core::request::BaseUrl;
use maud::Markup;
use platform_blobs::{Blob, Blobs};
use registry_core::{Authorized, PackageBlob, PackageKey, Registry, RegistryError, Version};

use crate::SigningKey;
use crate::classify::{BlobSource, image_layers, read_start};
use crate::error::{Code, OciError};
use crate::limits::MAX_MANIFEST_BYTES;
use crate::manifest::{Descriptor, Manifest};
use crate::summary::{MANIFEST_FILE, Summary};

/// The reason why an image is not served, as a message for the client.
#[derive(Debug)]
pub enum Refusal {
    /// It breaks a policy.
    Denied(String),
    /// Its scan has not ended, so the same request may succeed later.
    Pending(String),
}

impl From<Refusal> for OciError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Denied(message) => Code::Denied.error(message),
            Refusal::Pending(message) => Code::Unavailable.error(message),
        }
    }
}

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

    /// Returns the refusal for a client that may read a manifest but must not pull it.
    async fn refusal(
        &self,
        image: PackageKey,
        digest: &str,
        base: &BaseUrl,
    ) -> Result<Option<Refusal>, RegistryError>;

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
        let Some(stored) = registry
            .find_own_file(access, digest, MANIFEST_FILE)
            .await?
        else {
            return Ok(None);
        };
        let (blobs, limit) = (&registry.state.forge.blobs, MAX_MANIFEST_BYTES as u64);
        let content = blobs.read_to_bytes(&stored.blob(), limit).await?;
        let media_type = Summary::decode(&stored.metadata).media_type;
        // What an earlier release accepted but cannot be understood counts as an image that is not readable.
        let unreadable = Self {
            config: stored.blob(),
            layers: vec![None],
        };
        let Ok(manifest) = Manifest::parse(&content, Some(&media_type)) else {
            return Ok(Some(unreadable));
        };
        let digests = Vec::from_iter(manifest.blobs().map(|it| it.digest.content()));
        let source = StoredBlobs {
            blobs,
            stored: registry.claimable_blobs(access, &digests).await?,
        };
        let Some(layers) = image_layers(&source, &manifest).await? else {
            return Ok(None);
        };
        let layers = layers.into_iter().map(|it| source.find(it)).collect();
        let config = manifest.config.as_ref().and_then(|it| source.find(it));
        // Without its configuration, the layers are still scanned.
        Ok(Some(Self {
            config: config.unwrap_or(unreadable.config),
            layers,
        }))
    }
}

/// The blobs of a local manifest.
struct StoredBlobs<'a> {
    blobs: &'a Blobs,
    stored: Vec<PackageBlob>,
}

impl StoredBlobs<'_> {
    fn find(&self, wanted: &Descriptor) -> Option<Blob> {
        let digest = wanted.digest.content();
        Some(self.stored.iter().find(|it| it.has_digest(&digest))?.blob())
    }
}

#[async_trait]
impl BlobSource for StoredBlobs<'_> {
    async fn start_of(
        &self,
        blob: &Descriptor,
        length: u64,
    ) -> Result<Option<Bytes>, RegistryError> {
        Ok(match self.find(blob) {
            Some(blob) => Some(read_start(self.blobs, &blob, length).await?),
            None => None,
        })
    }
}

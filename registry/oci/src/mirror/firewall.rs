//! The firewall's check of an upstream's manifest.

use std::fmt::Debug;

use async_trait::async_trait;
use bytes::Bytes;
use http::Method;
use registry_core::RegistryError;
use registry_upstream::{Fetch, Remote, UpstreamError};

use super::remote::{RemoteImage, RemoteManifest};
use crate::SigningKey;
use crate::classify::{BlobSource, image_layers, read_start};
use crate::digest::Digest;
use crate::error::OciError;
use crate::limits::MAX_DATED_ENTRIES;
use crate::manifest::{Descriptor, Manifest, OCI_INDEX};
use crate::name::Reference;
use crate::security::Refusal;
use crate::signatures::{MAX_SIGNATURE_BYTES, SignatureSource, is_attachment, signed_root};

/// A gate on pulls through remotes.
#[async_trait]
pub trait ImageFirewall: Debug + Send + Sync {
    /// Returns the keys of which one must have signed a manifest; none if it needs no signature.
    async fn signing_keys(&self, image: &UpstreamImage) -> Result<Vec<SigningKey>, RegistryError>;

    /// Returns whether a rule on vulnerabilities or licences applies to a manifest.
    async fn checks_content(&self, image: &UpstreamImage) -> Result<bool, RegistryError>;

    /// Returns whether it can refuse manifests of an upstream's image.
    async fn is_enforced(&self, remote: &Remote, name: &str) -> Result<bool, RegistryError>;

    /// Returns the refusal for a client that must not pull a manifest.
    async fn refusal(&self, image: UpstreamImage) -> Result<Option<Refusal>, RegistryError>;
}

/// A manifest that is about to be served from a remote.
#[derive(Clone, Debug)]
pub struct UpstreamImage {
    /// The remote.
    pub remote: Remote,
    /// The image's name at the upstream.
    pub name: String,
    /// The manifest's digest.
    pub digest: String,
    /// The request for the configuration. An index or another artifact has none.
    pub config: Option<Fetch>,
    /// The requests for the layers, the lowest first. Non-distributable ones that the upstream lacks have none.
    pub layers: Vec<Option<Fetch>>,
    /// The reason why it lacks a signature that it needs.
    pub signature_fault: Option<String>,
}

/// Returns the key of the record of the signed index that lists a manifest.
fn index_key(entry: &Digest) -> String {
    format!("signed index {entry}")
}

#[async_trait]
impl BlobSource for RemoteImage<'_> {
    async fn start_of(
        &self,
        blob: &Descriptor,
        length: u64,
    ) -> Result<Option<Bytes>, RegistryError> {
        let (context, fetch) = (self.context, self.by_digest("blobs", &blob.digest));
        // After a failure the manifest is checked as an image, whose scan reports the cause.
        let Ok(Some(entry)) = context.upstreams.fetch(self.remote, &fetch).await else {
            return Ok(None);
        };
        Ok(Some(
            read_start(&context.state.forge.blobs, &entry.blob, length).await?,
        ))
    }
}

#[async_trait]
impl SignatureSource for RemoteImage<'_> {
    async fn find_manifest(&self, reference: &Reference) -> Result<Option<Manifest>, OciError> {
        Ok(self.manifest(reference).await?.map(|it| it.parsed))
    }

    async fn find_blob(&self, digest: &Digest) -> Result<Option<Bytes>, OciError> {
        let found = self.read(&self.by_digest("blobs", digest)).await?;
        Ok((found.map(|it| it.1)).filter(|it| it.len() as u64 <= MAX_SIGNATURE_BYTES))
    }

    async fn find_referrers(&self, subject: &Digest) -> Result<Vec<Digest>, OciError> {
        let fetch = Fetch::index(format!("{}/referrers/{subject}", self.path));
        let found = self.read(&fetch.accept(OCI_INDEX)).await?;
        let index = found.and_then(|it| Manifest::parse(&it.1, Some(OCI_INDEX)).ok());
        let entries = index.into_iter().flat_map(|it| it.manifests);
        Ok(entries.map(|it| it.digest).collect())
    }

    async fn find_indexes(&self, entry: &Digest) -> Result<Vec<Digest>, OciError> {
        Ok(Vec::from_iter(
            self.load::<Digest>(&index_key(entry)).await?,
        ))
    }
}

impl RemoteImage<'_> {
    pub(super) async fn is_firewalled(&self) -> Result<bool, OciError> {
        Ok(match &self.context.firewall {
            Some(firewall) => firewall.is_enforced(self.remote, &self.name).await?,
            None => false,
        })
    }

    /// Fails if the remote's firewall refuses a manifest. The response to `HEAD` could not carry the
    /// message, so only `GET` is checked.
    pub(super) async fn check_firewall(
        &self,
        reference: &Reference,
        manifest: &RemoteManifest,
    ) -> Result<(), OciError> {
        let (context, parsed) = (self.context, &manifest.parsed);
        let is_checked = context.parts.method == Method::GET;
        let Some(firewall) = context.firewall.as_ref().filter(|_| is_checked) else {
            return Ok(());
        };
        let mut image = UpstreamImage {
            remote: self.remote.clone(),
            name: self.name.clone(),
            digest: manifest.digest.to_string(),
            config: None,
            layers: Vec::new(),
            signature_fault: None,
        };
        if firewall.checks_content(&image).await?
            && let Some(layers) = image_layers(self, parsed).await?
        {
            image.config = parsed
                .config
                .as_ref()
                .map(|it| self.by_digest("blobs", &it.digest));
            for layer in layers {
                image.layers.push(self.layer_request(layer).await?);
            }
        }
        let keys = firewall.signing_keys(&image).await?;
        if !keys.is_empty() && !is_attachment(self, reference, parsed).await? {
            image.signature_fault = match Box::pin(self.is_signed(manifest, &keys)).await {
                Ok(true) => None,
                Ok(false) => Some("it has no cosign signature by a trusted key".to_owned()),
                Err(error) => Some(format!("its signatures cannot be read: {error}")),
            };
        }
        match firewall.refusal(image).await? {
            Some(refusal) => Err(refusal.into()),
            None => Ok(()),
        }
    }

    /// Returns the request for a layer, unless it is non-distributable and the upstream lacks it.
    pub(super) async fn layer_request(
        &self,
        layer: &Descriptor,
    ) -> Result<Option<Fetch>, OciError> {
        let (upstreams, fetch) = (
            &self.context.upstreams,
            self.by_digest("blobs", &layer.digest),
        );
        let is_absent = layer.is_foreign()
            && match upstreams.open(self.remote, &fetch).await {
                Err(UpstreamError::Unavailable { .. }) => true,
                found => found?.is_none(),
            };
        Ok((!is_absent).then_some(fetch))
    }

    /// Verifies a manifest, and records that the signature of an index covers its entries.
    async fn is_signed(
        &self,
        manifest: &RemoteManifest,
        keys: &[SigningKey],
    ) -> Result<bool, OciError> {
        let Some(root) = signed_root(self, manifest.digest, keys).await? else {
            return Ok(false);
        };
        for entry in manifest.parsed.manifests.iter().take(MAX_DATED_ENTRIES) {
            let key = index_key(&entry.digest);
            if self.load::<Digest>(&key).await? != Some(root) {
                self.save(&key, &root).await?;
            }
        }
        Ok(true)
    }
}

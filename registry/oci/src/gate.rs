//! The verdict on a local image, for pulls and for every other way of obtaining it.

use std::sync::{Arc, Weak};

use async_trait::async_trait;
use bytes::Bytes;
use frontend_core::permission::Write;
use frontend_core::request::BaseUrl;
use http::header;
use platform_blobs::{Blob, BlobError};
use platform_db::sql;
use registry_core::{Authorized, PackageBlob, PackageKey, Registry, RegistryError, VersionGate};

use crate::auth::Caller;
use crate::classify::{BlobSource, read_start};
use crate::context::Context;
use crate::digest::Digest;
use crate::limits::MAX_MANIFEST_BYTES;
use crate::manifest::{Descriptor, Manifest};
use crate::name::{ImageName, Reference};
use crate::signatures::{
    MAX_INDEXES, MAX_SIGNATURE_BYTES, MAX_SIGNATURES, SignatureSource, is_attachment, signed_root,
};
use crate::summary::{MANIFEST_FILE, PACKAGE_TYPE, Summary};
use crate::{ImageSecurity, Refusal};

/// The most manifests with one blob that are judged, the newest first, until one of them passes.
const MAX_JUDGED_MANIFESTS: u32 = 5000;

/// The gate of the shared registry. Its reference is weak, because the scanner holds that registry.
#[derive(Debug)]
pub(crate) struct ImageGate(pub(crate) Weak<dyn ImageSecurity>);

impl ImageGate {
    fn security(&self) -> Result<Arc<dyn ImageSecurity>, BlobError> {
        self.0.upgrade().ok_or(BlobError::ShuttingDown)
    }
}

#[async_trait]
impl VersionGate for ImageGate {
    async fn applies_to(&self, package: &PackageKey) -> Result<bool, RegistryError> {
        let owner = package.owner.to_ascii_lowercase();
        Ok(package.package_type == PACKAGE_TYPE && self.security()?.is_gated(&owner).await?)
    }

    async fn refusal(
        &self,
        registry: &Registry,
        package: &PackageKey,
        version: &str,
    ) -> Result<Option<String>, RegistryError> {
        let access = registry.open_for_job(package.clone()).await?;
        let Some(found) = registry
            .find_own_file(&access, version, MANIFEST_FILE)
            .await?
        else {
            return Ok(Some("its manifest was deleted".to_owned()));
        };
        let image = RequestedImage {
            key: access.package()?.key(),
            reference: version,
            digest: &found.version,
            is_publishing: false,
        };
        let refusal = image
            .refusal(registry, &*self.security()?, &registry.state.base_url())
            .await?;
        Ok(refusal.map(|(Refusal::Denied(message) | Refusal::Pending(message))| message))
    }
}

/// A local manifest that the caller may read.
pub(crate) struct RequestedImage<'a> {
    pub(crate) key: PackageKey,
    /// The tag or digest by which it is requested.
    pub(crate) reference: &'a str,
    pub(crate) digest: &'a str,
    /// Whether the caller is pushing or signing it, so that it needs no signature yet.
    pub(crate) is_publishing: bool,
}

impl RequestedImage<'_> {
    /// Returns the reason why its owner's policies refuse it.
    #[boxed::future]
    pub(crate) async fn refusal(
        &self,
        registry: &Registry,
        security: &dyn ImageSecurity,
        base: &BaseUrl,
    ) -> Result<Option<Refusal>, RegistryError> {
        if !self.is_publishing && self.lacks_signature(registry, security).await? {
            let (PackageKey { owner, name, .. }, digest) = (&self.key, self.digest);
            return Ok(Some(Refusal::Denied(format!(
                "{owner} requires a cosign signature by one of its trusted keys, and {owner}/{name}@{digest} has none. \
                 Sign it with cosign sign --key"
            ))));
        }
        security.refusal(self.key.clone(), self.digest, base).await
    }

    async fn lacks_signature(
        &self,
        registry: &Registry,
        security: &dyn ImageSecurity,
    ) -> Result<bool, RegistryError> {
        let keys = security.signing_keys(self.key.clone(), self.digest).await?;
        if keys.is_empty() {
            return Ok(false);
        }
        let (Ok(reference), Ok(digest)) = (self.reference.parse(), self.digest.parse()) else {
            return Ok(true);
        };
        let access = registry.open_for_job(self.key.clone()).await?;
        let local = LocalImage { registry, access };
        if let Some(manifest) = local.find_manifest(&Reference::Digest(digest)).await?
            && is_attachment(&local, &reference, &manifest).await?
        {
            return Ok(false);
        }
        Ok(signed_root(&local, digest, &keys).await?.is_none())
    }
}

/// Returns the reason for refusing a blob of a gated owner, if it belongs to manifests and all of them are refused.
#[boxed::future]
pub(crate) async fn blob_refusal(
    (context, caller): (&Context, &Caller),
    image: &ImageName,
    blob: &Blob,
) -> Result<Option<Refusal>, RegistryError> {
    let (registry, key) = (&context.registry, image.key());
    let access = registry.open_for_job(key.clone()).await?;
    let (Some(security), Ok(package)) = (&context.security, access.package()) else {
        return Ok(None);
    };
    let select = "SELECT v.version FROM registry_blobs b JOIN registry_files f ON f.blob_id = b.id \
         JOIN registry_versions v ON v.id = f.version_id WHERE b.owner_id = $1 AND b.type = $2 AND b.sha256 = $3 \
         AND b.name_key = $4 AND v.package_id + 0 = $5 AND v.deletion IS NULL ORDER BY v.created DESC LIMIT $6";
    let (owner, name) = (access.owner().id, key.name.to_lowercase());
    let select = sql!(
        select,
        owner,
        PACKAGE_TYPE,
        blob.digest.to_string(),
        name,
        package.id,
        MAX_JUDGED_MANIFESTS
    );
    let (is_publishing, mut reason) = (is_publishing(context, caller, image).await?, None);
    for digest in &registry.db.fetch_all::<String>(select).await? {
        let requested = RequestedImage {
            key: key.clone(),
            reference: digest,
            digest,
            is_publishing,
        };
        match requested
            .refusal(registry, &**security, &context.base_url())
            .await?
        {
            None => return Ok(None),
            // One of its images may still pass.
            Some(_) if matches!(reason, Some(Refusal::Pending(_))) => {}
            refusal => reason = refusal,
        }
    }
    Ok(reason)
}

struct LocalImage<'a> {
    registry: &'a Registry,
    access: Authorized<Write>,
}

impl LocalImage<'_> {
    async fn stored_blob(&self, digest: &Digest) -> Result<Option<Blob>, RegistryError> {
        let found = self
            .registry
            .claimable_blobs(&self.access, &[digest.content()])
            .await?;
        Ok(found.first().map(PackageBlob::blob))
    }
}

#[async_trait]
impl BlobSource for LocalImage<'_> {
    async fn start_of(
        &self,
        blob: &Descriptor,
        length: u64,
    ) -> Result<Option<Bytes>, RegistryError> {
        let Some(blob) = self.stored_blob(&blob.digest).await? else {
            return Ok(None);
        };
        let blobs = &self.registry.state.forge.blobs;
        Ok(Some(read_start(blobs, &blob, length).await?))
    }
}

#[async_trait]
impl SignatureSource<RegistryError> for LocalImage<'_> {
    async fn find_manifest(
        &self,
        reference: &Reference,
    ) -> Result<Option<Manifest>, RegistryError> {
        let name = match reference {
            Reference::Tag(tag) => tag.clone(),
            Reference::Digest(digest) => digest.to_string(),
        };
        let lookup = self
            .registry
            .find_own_file(&self.access, &name, MANIFEST_FILE);
        let Some(found) = lookup.await? else {
            return Ok(None);
        };
        let (blobs, limit) = (&self.registry.state.forge.blobs, MAX_MANIFEST_BYTES as u64);
        let content = blobs.read_to_bytes(&found.blob(), limit).await?;
        let media_type = Summary::decode(&found.metadata).media_type;
        Ok(Manifest::parse(&content, Some(&media_type)).ok())
    }

    async fn find_blob(&self, digest: &Digest) -> Result<Option<Bytes>, RegistryError> {
        let Some(blob) = self.stored_blob(digest).await? else {
            return Ok(None);
        };
        let blobs = &self.registry.state.forge.blobs;
        Ok(Some(blobs.read_to_bytes(&blob, MAX_SIGNATURE_BYTES).await?))
    }

    async fn find_referrers(&self, subject: &Digest) -> Result<Vec<Digest>, RegistryError> {
        let (subjects, page) = ([subject.to_string()], ("", MAX_SIGNATURES as u32));
        let found = self
            .registry
            .attachments(&self.access, &subjects, None, page);
        let found = found.await?;
        Ok(found.iter().filter_map(|it| it.name.parse().ok()).collect())
    }

    async fn find_indexes(&self, entry: &Digest) -> Result<Vec<Digest>, RegistryError> {
        let query = "SELECT p.version FROM registry_versions c \
             JOIN registry_edges e ON e.child_id = c.id JOIN registry_versions p ON p.id = e.parent_id \
             WHERE c.package_id = $1 AND c.version = $2 AND p.deletion IS NULL AND p.id = p.target_id \
             ORDER BY p.created DESC, p.id LIMIT $3";
        let package = self.access.package()?.id;
        let query = sql!(query, package, entry.to_string(), MAX_INDEXES as u32);
        let found: Vec<String> = self.registry.db.fetch_all(query).await?;
        Ok(found.iter().filter_map(|it| it.parse().ok()).collect())
    }
}

/// Whether the client is pushing or signing. cosign reads an image with an ordinary pull before it
/// signs, so only its name tells; that exempts nobody who cannot write the image.
pub(crate) async fn is_publishing(
    context: &Context,
    caller: &Caller,
    image: &ImageName,
) -> Result<bool, RegistryError> {
    let agent = context.header(header::USER_AGENT).unwrap_or_default();
    if !agent.starts_with("cosign/") && !caller.scopes.is_for_push(image) {
        return Ok(false);
    }
    match context
        .registry
        .open::<Write>(&caller.viewer, image.key())
        .await
    {
        Err(
            RegistryError::PackageNotFound | RegistryError::SignIn | RegistryError::Forbidden(_),
        ) => Ok(false),
        opened => opened.map(|_| true),
    }
}

//! Finding the signatures of an image, and the refusal of local images that have none.

use async_trait::async_trait;
use bytes::Bytes;
use frontend_core::permission::{Read, Write};
use http::header;
use platform_db::sql;
use registry_core::{Authorized, RegistryError};

use crate::auth::Caller;
use crate::classify::{BlobSource, archive_layers, read_start};
use crate::context::Context;
use crate::cosign::{self, SigningKey};
use crate::digest::Digest;
use crate::error::{Code, OciError};
use crate::manifest::{Descriptor, Manifest};
use crate::name::{ImageName, Reference, tag_subject};
use crate::pull::read_manifest;

/// The most referrers of a manifest that are searched, and the most signatures that are read.
pub(crate) const MAX_SIGNATURES: usize = 100;

/// The largest payload or bundle.
pub(crate) const MAX_SIGNATURE_BYTES: u64 = 256 << 10;

/// The most indexes that are searched for a signature that covers a manifest.
const MAX_INDEXES: usize = 16;

/// The beginnings of the media types of signatures, attestations and bills of materials.
const ATTACHMENTS: [&str; 8] = [
    "application/vnd.dev.cosign.",
    "application/vnd.dev.sigstore.",
    "application/vnd.dsse.",
    "application/vnd.in-toto",
    "application/vnd.cyclonedx",
    "application/vnd.syft",
    "application/spdx",
    "text/spdx",
];

/// Whether a pull is for something that describes an image. An ordinary tag never is, and neither is a
/// manifest with a file system, whatever its `subject` and media types claim.
pub(crate) async fn is_attachment(
    source: &dyn BlobSource,
    reference: &Reference,
    manifest: &Manifest,
) -> Result<bool, RegistryError> {
    let describes = |media_type: &str| ATTACHMENTS.iter().any(|it| media_type.starts_with(it));
    let is_claimed = match reference {
        Reference::Tag(tag) if tag_subject(tag).is_none() => false,
        // The index of referrers of a registry without that API. Its entries are checked in turn.
        Reference::Tag(_) if manifest.config.is_none() => true,
        _ => {
            !manifest.layers.is_empty()
                && manifest.layers.iter().all(|it| describes(&it.media_type))
        }
    };
    Ok(is_claimed && archive_layers(source, manifest).await?.is_empty())
}

/// The content of one image, local or upstream.
#[async_trait]
pub(crate) trait SignatureSource: Sync {
    async fn find_manifest(&self, reference: &Reference) -> Result<Option<Manifest>, OciError>;

    /// Reads a blob of at most [`MAX_SIGNATURE_BYTES`].
    async fn find_blob(&self, digest: &Digest) -> Result<Option<Bytes>, OciError>;

    async fn find_referrers(&self, subject: &Digest) -> Result<Vec<Digest>, OciError>;

    /// Returns indexes that list a manifest.
    async fn find_indexes(&self, entry: &Digest) -> Result<Vec<Digest>, OciError>;
}

/// Returns the manifest itself or an index above it, whichever one of the keys has signed.
pub(crate) async fn signed_root(
    source: &dyn SignatureSource,
    digest: Digest,
    keys: &[SigningKey],
) -> Result<Option<Digest>, OciError> {
    let mut candidates = vec![digest];
    for position in 0..MAX_INDEXES {
        if let Some(entry) = candidates.get(position).copied() {
            candidates.extend(source.find_indexes(&entry).await?);
            candidates.truncate(MAX_INDEXES + 1);
        }
    }
    // Indexes come first, since cosign signs only those unless it is told otherwise.
    candidates.rotate_left(1);
    let mut failure = None;
    for candidate in candidates {
        let tag = candidate.to_string().replace(':', "-");
        for place in [Some(format!("{tag}.sig")), None, Some(tag)] {
            match search(source, &candidate, place, keys).await {
                Ok(true) => return Ok(Some(candidate)),
                // While an upstream is down, only the place that has the signature is cached.
                result => failure = failure.or(result.err()),
            }
        }
    }
    failure.map_or(Ok(None), Err)
}

/// Looks for a signature at a tag, which may be an index of referrers, or else among the referrers.
async fn search(
    source: &dyn SignatureSource,
    image: &Digest,
    tag: Option<String>,
    keys: &[SigningKey],
) -> Result<bool, OciError> {
    let mut pending = match tag {
        Some(tag) => vec![Reference::Tag(tag)],
        None => {
            Vec::from_iter((source.find_referrers(image).await?.into_iter()).map(Reference::Digest))
        }
    };
    let mut left = MAX_SIGNATURES;
    for _ in 0..MAX_SIGNATURES {
        let Some(reference) = pending.pop() else {
            break;
        };
        let Some(manifest) = source.find_manifest(&reference).await? else {
            continue;
        };
        pending.extend((manifest.manifests.iter()).map(|it| Reference::Digest(it.digest)));
        for layer in manifest.layers.iter().rev() {
            if left == 0 || !cosign::is_signature(layer) || layer.size > MAX_SIGNATURE_BYTES {
                continue;
            }
            left -= 1;
            let content = source.find_blob(&layer.digest).await?;
            if content.is_some_and(|it| cosign::verifies(layer, &it, image, keys)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

struct LocalImage<'a> {
    context: &'a Context,
    caller: &'a Caller,
    image: &'a ImageName,
    access: Authorized<Read>,
}

#[async_trait]
impl BlobSource for LocalImage<'_> {
    async fn start_of(
        &self,
        blob: &Descriptor,
        length: u64,
    ) -> Result<Option<Bytes>, RegistryError> {
        let (registry, key) = (&self.context.registry, self.image.key());
        let Some(found) = registry.find_blob(&key, &blob.digest.content()).await? else {
            return Ok(None);
        };
        let blob = registry.read(&self.caller.viewer, found).await?.blob();
        Ok(Some(
            read_start(&registry.state.forge.blobs, &blob, length).await?,
        ))
    }
}

#[async_trait]
impl SignatureSource for LocalImage<'_> {
    async fn find_manifest(&self, reference: &Reference) -> Result<Option<Manifest>, OciError> {
        let name = match reference {
            Reference::Tag(tag) => tag.clone(),
            Reference::Digest(digest) => digest.to_string(),
        };
        Ok(read_manifest(&self.context.registry, &self.access, &name).await?)
    }

    async fn find_blob(&self, digest: &Digest) -> Result<Option<Bytes>, OciError> {
        let (registry, key) = (&self.context.registry, self.image.key());
        let Some(found) = registry.find_blob(&key, &digest.content()).await? else {
            return Ok(None);
        };
        let blob = registry.read(&self.caller.viewer, found).await?.blob();
        let blobs = &registry.state.forge.blobs;
        Ok(Some(blobs.read_to_bytes(&blob, MAX_SIGNATURE_BYTES).await?))
    }

    async fn find_referrers(&self, subject: &Digest) -> Result<Vec<Digest>, OciError> {
        let (subjects, page) = ([subject.to_string()], ("", MAX_SIGNATURES as u32));
        let found = (self.context.registry).attachments(&self.access, &subjects, None, page);
        let found = found.await?;
        Ok(found.iter().filter_map(|it| it.name.parse().ok()).collect())
    }

    async fn find_indexes(&self, entry: &Digest) -> Result<Vec<Digest>, OciError> {
        let query = "SELECT p.version FROM registry_versions c \
             JOIN registry_edges e ON e.child_id = c.id JOIN registry_versions p ON p.id = e.parent_id \
             WHERE c.package_id = $1 AND c.version = $2 AND p.deletion IS NULL AND p.id = p.target_id \
             ORDER BY p.created DESC, p.id LIMIT $3";
        let package = self.access.package()?.id;
        let query = sql!(query, package, entry.to_string(), MAX_INDEXES as u32);
        let found: Vec<String> = self.context.registry.db.fetch_all(query).await?;
        Ok(found.iter().filter_map(|it| it.parse().ok()).collect())
    }
}

/// Whether the client is pushing or signing. cosign reads an image with an ordinary pull before it
/// signs, so only its name tells; that exempts nobody who cannot write the image.
async fn is_publishing(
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

/// Refuses a local manifest that none of the keys has signed. Without keys, all pass.
pub(crate) async fn require(
    (context, caller): (&Context, &Caller),
    image: &ImageName,
    (reference, digest): (&str, &str),
    keys: &[SigningKey],
) -> Result<(), OciError> {
    if keys.is_empty() || is_publishing(context, caller, image).await? {
        return Ok(());
    }
    let (reference, digest): (Reference, Digest) = (reference.parse()?, digest.parse()?);
    let local = LocalImage {
        context,
        caller,
        image,
        access: context.open_for_pull(caller, image).await?,
    };
    let manifest = local.find_manifest(&Reference::Digest(digest)).await?;
    if let Some(manifest) = &manifest
        && is_attachment(&local, &reference, manifest).await?
    {
        return Ok(());
    }
    if signed_root(&local, digest, keys).await?.is_some() {
        return Ok(());
    }
    Err(Code::Denied.error(format!(
        "{} requires a cosign signature by one of its trusted keys, and {image}@{digest} has none. \
         Sign it with cosign sign --key",
        image.owner
    )))
}

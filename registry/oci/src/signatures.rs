//! Finding the signatures of an image.

use async_trait::async_trait;
use bytes::Bytes;
use registry_core::RegistryError;

use crate::classify::{BlobSource, archive_layers};
use crate::cosign::{self, SigningKey};
use crate::digest::Digest;
use crate::error::OciError;
use crate::manifest::Manifest;
use crate::name::{Reference, tag_subject};

/// The most referrers of a manifest that are searched, and the most signatures that are read.
pub(crate) const MAX_SIGNATURES: usize = 100;

/// The largest payload or bundle.
pub(crate) const MAX_SIGNATURE_BYTES: u64 = 256 << 10;

/// The most indexes that are searched for a signature that covers a manifest.
pub(crate) const MAX_INDEXES: usize = 16;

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
pub(crate) trait SignatureSource<E = OciError>: Sync {
    async fn find_manifest(&self, reference: &Reference) -> Result<Option<Manifest>, E>;

    /// Reads a blob of at most [`MAX_SIGNATURE_BYTES`].
    async fn find_blob(&self, digest: &Digest) -> Result<Option<Bytes>, E>;

    async fn find_referrers(&self, subject: &Digest) -> Result<Vec<Digest>, E>;

    /// Returns indexes that list a manifest.
    async fn find_indexes(&self, entry: &Digest) -> Result<Vec<Digest>, E>;
}

/// Returns the manifest itself or an index above it, whichever one of the keys has signed.
pub(crate) async fn signed_root<E>(
    source: &dyn SignatureSource<E>,
    digest: Digest,
    keys: &[SigningKey],
) -> Result<Option<Digest>, E> {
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
async fn search<E>(
    source: &dyn SignatureSource<E>,
    image: &Digest,
    tag: Option<String>,
    keys: &[SigningKey],
) -> Result<bool, E> {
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

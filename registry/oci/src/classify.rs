//! Telling images from signatures and other artifacts, for every gate.
//!
//! Clients unpack a layer by its content, whatever its publisher calls it. So a media type can make
//! something count as an image, but only the content can exempt it.

use std::collections::BTreeMap;

use async_trait::async_trait;
use bytes::Bytes;
use platform_blobs::{Blob, BlobError, Blobs};
use registry_core::RegistryError;
use serde::de::IgnoredAny;

use crate::limits::MAX_CONFIG_BYTES;
use crate::manifest::{DOCKER_MANIFEST, Descriptor, Manifest, is_image_config};

/// The size of a tar header.
const HEADER_BYTES: usize = 512;

/// The place of its checksum.
const CHECKSUM: std::ops::Range<usize> = 148..156;

/// The blobs of one image, local or upstream.
#[async_trait]
pub(crate) trait BlobSource: Sync {
    /// Returns up to `length` bytes from the start of a blob. One that is not available exempts nothing.
    async fn start_of(
        &self,
        blob: &Descriptor,
        length: u64,
    ) -> Result<Option<Bytes>, RegistryError>;
}

/// Reads up to `length` bytes from the start of a stored blob.
pub(crate) async fn read_start(
    blobs: &Blobs,
    blob: &Blob,
    length: u64,
) -> Result<Bytes, BlobError> {
    let (mut reader, mut start) = (blobs.read(blob, 0..length), Vec::new());
    while let Some(block) = reader.next().await? {
        start.extend_from_slice(&block);
    }
    Ok(start.into())
}

/// Whether a block has the checksum of a tar header. The oldest format has no other mark.
fn is_tar_header(block: &[u8]) -> bool {
    let digits = block[CHECKSUM]
        .iter()
        .skip_while(|it| matches!(it, 0 | b' '));
    let digits = digits.take_while(|it| it.is_ascii_digit());
    let stated = digits.fold(0, |sum, digit| sum * 8 + i32::from(digit - b'0'));
    let bytes = || {
        block[..CHECKSUM.start]
            .iter()
            .chain(&[b' '; 8])
            .chain(&block[CHECKSUM.end..])
    };
    stated == bytes().map(|it| i32::from(*it)).sum::<i32>()
        || stated == bytes().map(|it| i32::from(it.cast_signed())).sum::<i32>()
}

/// Whether content begins like something that a runtime unpacks or mounts.
fn is_archive(start: &[u8]) -> bool {
    match start {
        // gzip, Zstandard and its skippable frames, bzip2, xz and SquashFS.
        [0x1f, 0x8b, ..]
        | [0x28, 0xb5, 0x2f, 0xfd, ..]
        | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..]
        | [b'B', b'Z', b'h', ..]
        | [0xfd, b'7', b'z', b'X', b'Z', ..]
        | [b'h', b's', b'q', b's', ..] => true,
        // An empty tar archive and EROFS begin with zeros.
        _ => start
            .get(..HEADER_BYTES)
            .is_some_and(|it| is_tar_header(it) || it == [0; HEADER_BYTES]),
    }
}

/// Whether a configuration may have the field `rootfs`. Go ignores the case of names, and accepts some
/// invalid text.
fn may_have_rootfs(content: &[u8]) -> bool {
    match serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(content) {
        Ok(fields) => fields.keys().any(|it| it.to_uppercase() == "ROOTFS"),
        Err(_) => !content.is_empty() && matches!(content.trim_ascii_start(), [] | [b'{', ..]),
    }
}

/// Returns the layers of a manifest that may hold a file system.
pub(crate) async fn archive_layers<'a>(
    source: &dyn BlobSource,
    manifest: &'a Manifest,
) -> Result<Vec<&'a Descriptor>, RegistryError> {
    let mut layers = Vec::new();
    for layer in &manifest.layers {
        let is_declared = layer.media_type.contains(".tar") || layer.media_type.is_empty();
        if is_declared
            || source
                .start_of(layer, HEADER_BYTES as u64)
                .await?
                .is_none_or(|it| is_archive(&it))
        {
            layers.push(layer);
        }
    }
    Ok(layers)
}

/// Returns the layers to scan if a manifest is an image, and `None` for an index or another artifact.
pub(crate) async fn image_layers<'a>(
    source: &dyn BlobSource,
    manifest: &'a Manifest,
) -> Result<Option<Vec<&'a Descriptor>>, RegistryError> {
    let Some(config) = &manifest.config else {
        return Ok(None);
    };
    let is_declared = is_image_config(&config.media_type) || manifest.media_type == DOCKER_MANIFEST;
    if !is_declared
        && source
            .start_of(config, MAX_CONFIG_BYTES)
            .await?
            .is_some_and(|it| !may_have_rootfs(&it))
    {
        return Ok(None);
    }
    // Signatures and attestations can have an image's configuration, but have no file system.
    let layers = archive_layers(source, manifest).await?;
    Ok((!layers.is_empty() || manifest.layers.is_empty()).then_some(layers))
}

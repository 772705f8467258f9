//! Pushing manifests, and deleting manifests, tags and blobs.

use std::collections::{BTreeMap, BTreeSet};

use axum::response::{AppendHeaders, IntoResponse, Response};
use domain::Repository;
use frontend_core::permission::Write;
use http::{StatusCode, header};
use platform_blobs::Blob;
use registry_core::{
    Authorized, Cascade, FileContent, NewTag, NewVersion, PackageBlob, RegistryError,
};

use crate::auth::Caller;
use crate::context::Context;
use crate::digest::{Algorithm, Digest};
use crate::error::{Code, OciError};
use crate::limits::{MAX_CONFIG_BYTES, MAX_MANIFEST_BYTES, MAX_SUMMARY_PLATFORMS};
use crate::manifest::{Descriptor, ImageConfig, Manifest, SOURCE_KEY, is_image_config};
use crate::name::{ImageName, Reference, tag_subject, validate_tag};
use crate::pull::{CONTENT_DIGEST, unknown_blob};
use crate::summary::{MANIFEST_FILE, Summary};

/// A request whose caller may write to the image.
pub(crate) struct Push<'a> {
    pub(crate) context: &'a Context,
    pub(crate) caller: Caller,
    pub(crate) image: &'a ImageName,
    pub(crate) target: Authorized<Write>,
}

impl Push<'_> {
    /// `PUT /v2/{name}/manifests/{reference}`.
    pub(crate) async fn put_manifest(self, reference: Reference) -> Result<Response, OciError> {
        let context = self.context;
        let mut tags: BTreeSet<_> = context.query.all("tag").map(str::to_owned).collect();
        tags.iter().try_for_each(|tag| validate_tag(tag))?;
        let mut headers: Vec<_> = tags.iter().map(|tag| ("oci-tag", tag.clone())).collect();
        let content = context.read_body(MAX_MANIFEST_BYTES).await?;
        let digest = match reference {
            Reference::Tag(tag) => {
                tags.insert(tag);
                Digest::compute(Algorithm::Sha256, &content)
            }
            Reference::Digest(expected) => {
                let actual = Digest::compute(expected.algorithm(), &content);
                if actual != expected {
                    return Err(Code::DigestInvalid
                        .error(format!("the manifest's digest is {actual}, not {expected}")));
                }
                actual
            }
        };
        let manifest = Manifest::parse(&content, context.header(header::CONTENT_TYPE))?;
        let mut version = self
            .describe(&manifest, digest, content.len() as u64)
            .await?;
        version
            .files
            .push((MANIFEST_FILE.to_owned(), FileContent::Inline(content)));
        version.tags = (tags.into_iter())
            .map(|name| NewTag {
                subject: tag_subject(&name).map(String::from),
                name,
            })
            .collect();
        headers.extend(
            version
                .subject
                .clone()
                .map(|subject| ("oci-subject", subject)),
        );
        context.registry.publish(self.target, &version).await?;
        Ok((
            AppendHeaders(headers),
            created(self.image, "manifests", &digest),
        )
            .into_response())
    }

    /// Verifies a manifest's references and builds its version.
    async fn describe(
        &self,
        manifest: &Manifest,
        digest: Digest,
        size: u64,
    ) -> Result<NewVersion, OciError> {
        let blobs = self.resolve_blobs(manifest).await?;
        let (parts, absent_parts) = self.resolve_manifests(manifest).await?;
        let config = manifest
            .config
            .as_ref()
            .filter(|config| is_image_config(&config.media_type));
        let config = match config.and_then(|config| blobs.get(&config.digest)) {
            Some(stored) => self.read_config(&stored.blob()).await?,
            None => ImageConfig::default(),
        };
        let platforms = manifest
            .manifests
            .iter()
            .filter(|entry| !absent_parts.contains(&entry.digest.to_string()))
            .filter_map(|entry| entry.platform.as_ref());
        let platforms: BTreeSet<_> = platforms
            .chain([&config.platform])
            .filter_map(|p| p.label())
            .collect();
        let summary = Summary {
            media_type: manifest.media_type.to_owned(),
            size,
            platforms: platforms.into_iter().take(MAX_SUMMARY_PLATFORMS).collect(),
        };
        let source = manifest
            .annotations
            .get(SOURCE_KEY)
            .or(config.label(SOURCE_KEY));
        Ok(NewVersion {
            name: digest.to_string(),
            content_addressed: true,
            kind: manifest.artifact_type.clone().unwrap_or_default(),
            subject: manifest.subject.map(String::from),
            metadata: summary.encode(),
            files: (blobs.into_iter())
                .map(|(digest, blob)| (digest.file_name(), FileContent::Stored(blob)))
                .collect(),
            parts,
            absent_parts,
            source: self.source_repository(source).await?,
            ..NewVersion::default()
        })
    }

    async fn resolve_blobs(
        &self,
        manifest: &Manifest,
    ) -> Result<BTreeMap<Digest, PackageBlob>, OciError> {
        let digests: Vec<_> = manifest.blobs().map(|blob| blob.digest.content()).collect();
        let stored = self
            .context
            .registry
            .claimable_blobs(&self.target, &digests)
            .await?;
        let mut blobs = BTreeMap::new();
        for (descriptor, digest) in manifest.blobs().zip(&digests) {
            match (stored.iter()).find(|blob| blob.has_digest(digest) && !blob.is_lost) {
                Some(blob) => {
                    check_size(descriptor, blob.blob().size)?;
                    blobs.insert(descriptor.digest, blob.clone());
                }
                None if descriptor.is_foreign() => {}
                None => return Err(missing(descriptor)),
            }
        }
        Ok(blobs)
    }

    /// Returns the stored and the absent entries of an index. The latter need an owner who allows partial indexes.
    async fn resolve_manifests(
        &self,
        manifest: &Manifest,
    ) -> Result<(Vec<String>, BTreeSet<String>), OciError> {
        let names: Vec<_> = manifest
            .manifests
            .iter()
            .map(|entry| entry.digest.to_string())
            .collect();
        let stored = self
            .context
            .registry
            .find_versions(&self.target, &names)
            .await?;
        let (mut present, mut absent) = (Vec::new(), BTreeSet::new());
        for (descriptor, name) in manifest.manifests.iter().zip(names) {
            match stored.iter().find(|version| version.name == name) {
                Some(version) => {
                    check_size(descriptor, Summary::decode(&version.metadata).size)?;
                    present.push(name);
                }
                None => {
                    absent.insert(name);
                }
            }
        }
        if let Some(name) = absent.first() {
            let policy = self.context.registry.publish_policy(self.target.owner());
            if !policy.await?.allow_partial_indexes || present.is_empty() {
                return Err(RegistryError::MissingContent(name.clone()).into());
            }
        }
        Ok((present, absent))
    }

    /// Reads an image's configuration. The registry does not require it to be valid.
    async fn read_config(&self, blob: &Blob) -> Result<ImageConfig, OciError> {
        if blob.size > MAX_CONFIG_BYTES {
            return Ok(ImageConfig::default());
        }
        let content = self
            .context
            .state
            .forge
            .blobs
            .read_to_bytes(blob, MAX_CONFIG_BYTES)
            .await?;
        Ok(serde_json::from_slice(&content).unwrap_or_default())
    }

    /// Returns the repository that `url` names, if the package can be linked to it.
    async fn source_repository(
        &self,
        url: Option<&String>,
    ) -> Result<Option<Repository>, OciError> {
        let base = self.context.base_url();
        let name = url.and_then(|url| repository_name(url, base.as_str(), &self.image.owner));
        match name.filter(|_| {
            self.target
                .package()
                .ok()
                .is_none_or(|package| package.auto_link)
        }) {
            Some(name) => Ok(self
                .context
                .registry
                .linkable_repository(&self.target, &name)
                .await?),
            None => Ok(None),
        }
    }

    /// `DELETE /v2/{name}/manifests/{reference}`.
    pub(crate) async fn delete_manifest(self, reference: &str) -> Result<Response, OciError> {
        self.target.package()?;
        self.context
            .registry
            .delete_version(self.target, reference, Cascade::No)
            .await?;
        Ok(StatusCode::ACCEPTED.into_response())
    }

    /// `DELETE /v2/{name}/blobs/{digest}`.
    pub(crate) async fn delete_blob(self, digest: &Digest) -> Result<Response, OciError> {
        match self
            .context
            .registry
            .delete_blob(&self.target, &digest.content())
            .await?
        {
            true => Ok(StatusCode::ACCEPTED.into_response()),
            false => Err(unknown_blob(self.image, digest)),
        }
    }
}

/// The response to a stored manifest or blob.
pub(crate) fn created(image: &ImageName, collection: &str, digest: &Digest) -> Response {
    let location = format!("/v2/{image}/{collection}/{digest}");
    (
        StatusCode::CREATED,
        [
            (header::LOCATION, location),
            (CONTENT_DIGEST, digest.to_string()),
        ],
    )
        .into_response()
}

fn missing(descriptor: &Descriptor) -> OciError {
    RegistryError::MissingContent(descriptor.digest.to_string()).into()
}

fn check_size(descriptor: &Descriptor, actual: u64) -> Result<(), OciError> {
    let Descriptor { digest, size, .. } = descriptor;
    if *size != actual {
        return Err(Code::ManifestInvalid.error(format!(
            "invalid manifest: {digest} has {actual} bytes, not {size}"
        )));
    }
    Ok(())
}

/// Returns the name of the repository of `owner` on this server that `url` points at.
fn repository_name(url: &str, base: &str, owner: &str) -> Option<String> {
    let normalize = |url: &str| Some(url.split_once("://")?.1.to_ascii_lowercase());
    let url = normalize(url)?;
    let path = url.strip_prefix(&format!("{}/{owner}/", normalize(base)?))?;
    let name = path.split(['/', '#', '?']).next()?;
    Some(name.strip_suffix(".git").unwrap_or(name).to_owned())
}

#[cfg(test)]
mod tests {
    use super::repository_name;

    #[test]
    fn a_source_url_must_name_this_server_and_the_owner() {
        let cases = [
            ("https://code.example/alice/app", Some("app")),
            ("http://Code.Example/Alice/App.git", Some("app")),
            (
                "https://code.example/alice/app/src/branch/main",
                Some("app"),
            ),
            ("https://code.example/bob/app", None),
            ("https://code.example.org/alice/app", None),
            ("alice/app", None),
        ];
        for (url, name) in cases {
            assert_eq!(
                repository_name(url, "https://code.example", "alice").as_deref(),
                name,
                "{url}"
            );
        }
    }
}

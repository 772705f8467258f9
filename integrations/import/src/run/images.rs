//! Copies a container image: its blobs, then its manifests from the leaves up.

use axum::body::Body;
use http::header;
use integrations_sources::ImageReader;
use integrations_sources::registries::Hashes;
use registry_core::{Migration, PackageKey};
use registry_protocol::encode_segment;
use serde_json::Value;

use super::download::{Outcome, read};
use super::{Result, Stop};
use crate::limits::{IMAGE_MANIFEST_BYTES, IMAGE_MANIFESTS};
use crate::publisher::Publisher;
use crate::upload::{BINARY, Upload, encode_path};

struct Manifest {
    reference: String,
    content_type: String,
    content: Vec<u8>,
}

/// Returns the digests in a manifest's field. A layer with addresses of its own is not in the registry.
fn digests(field: &Value) -> Vec<String> {
    let descriptors = (field.as_array().map(Vec::as_slice)).unwrap_or(std::slice::from_ref(field));
    let own = descriptors.iter().filter(|it| it["urls"][0].is_null());
    own.filter_map(|it| Some(it["digest"].as_str()?.to_owned()))
        .collect()
}

/// Returns whether an index is BuildKit's cache, whose entries are blobs.
fn is_build_cache(manifest: &Value) -> bool {
    let mut entries = manifest["manifests"].as_array().into_iter().flatten();
    entries.any(|it| it["mediaType"] == "application/vnd.buildkit.cacheconfig.v0")
}

/// Returns the digests of the manifests that an index lists.
pub(crate) fn child_manifests(manifest: &Value) -> Vec<String> {
    match is_build_cache(manifest) {
        true => Vec::new(),
        false => digests(&manifest["manifests"]),
    }
}

/// The package that gets an image.
pub(crate) struct Destination<'a> {
    pub(crate) publisher: &'a Publisher,
    pub(crate) key: &'a PackageKey,
    pub(crate) migration: &'a Migration,
}

impl Destination<'_> {
    fn target(&self, rest: &str) -> String {
        format!(
            "/v2/{}/{}/{rest}",
            self.key.owner,
            encode_path(&self.key.name)
        )
    }

    /// Copies a tag or a digest, and gives it further tags. The registry verifies every digest.
    pub(crate) async fn copy(
        &self,
        mut reader: ImageReader<'_>,
        reference: &str,
        tags: &[String],
    ) -> Result {
        let (mut pending, mut manifests) = (vec![reference.to_owned()], Vec::new());
        let mut room = IMAGE_MANIFEST_BYTES;
        while let Some(reference) = pending.pop() {
            if manifests.len() + pending.len() >= IMAGE_MANIFESTS {
                let message = format!("it has more than {IMAGE_MANIFESTS} manifests");
                return Err(Stop::Permanent(message));
            }
            let response = reader.manifest(&reference).await?;
            let content_type = response.headers().get(header::CONTENT_TYPE);
            let content_type = content_type.and_then(|it| it.to_str().ok());
            let content_type = content_type.unwrap_or(BINARY).to_owned();
            let content = read(response, room).await?;
            room -= content.len();
            let json: Value = serde_json::from_slice(&content).unwrap_or_default();
            pending.extend(child_manifests(&json));
            let layers = if is_build_cache(&json) {
                "manifests"
            } else {
                "layers"
            };
            for digest in [digests(&json["config"]), digests(&json[layers])].concat() {
                Box::pin(self.copy_blob(&mut reader, &digest)).await?;
            }
            manifests.push(Manifest {
                reference,
                content_type,
                content,
            });
        }
        let children = manifests.iter().rev().map(|it| (&it.reference, it));
        let mut uploads = Vec::from_iter(children);
        uploads.extend(tags.iter().map(|tag| (tag, &manifests[0])));
        for (reference, manifest) in uploads {
            let upload = Upload {
                method: "PUT",
                target: self.target(&format!("manifests/{}", encode_segment(reference))),
                content_type: manifest.content_type.clone(),
                body: manifest.content.clone().into(),
            };
            self.publisher.send(self.migration, upload).await?;
        }
        Ok(())
    }

    async fn copy_blob(&self, reader: &mut ImageReader<'_>, digest: &str) -> Result {
        let sha256 = digest.strip_prefix("sha256:").unwrap_or_default();
        if self.publisher.has_file(self.key, sha256).await? {
            return Ok(());
        }
        let (outcome, response) = (Outcome::default(), reader.blob(digest).await?);
        let path = format!("blobs/uploads/?digest={}", encode_segment(digest));
        let upload = Upload {
            method: "POST",
            target: self.target(&path),
            content_type: BINARY.to_owned(),
            body: Body::from_stream(outcome.verify(response, Hashes::default())),
        };
        let sent = self.publisher.send(self.migration, upload).await;
        outcome.sha256()?;
        Ok(sent?)
    }
}

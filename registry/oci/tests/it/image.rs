//! Builds images, indexes and artifacts.

use serde_json::{Value, json};
use sha2::{Digest, Sha256, Sha512};

pub(crate) const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
pub(crate) const INDEX: &str = "application/vnd.oci.image.index.v1+json";

pub(crate) fn sha256(content: impl AsRef<[u8]>) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(content)))
}

pub(crate) fn sha512(content: impl AsRef<[u8]>) -> String {
    format!("sha512:{}", hex::encode(Sha512::digest(content)))
}

pub(crate) fn descriptor(media_type: &str, content: impl AsRef<[u8]>) -> Value {
    json!({"mediaType": media_type, "digest": sha256(&content), "size": content.as_ref().len()})
}

/// A manifest with the blobs and manifests that it refers to.
#[derive(Clone)]
pub(crate) struct Image {
    pub(crate) manifest: Value,
    pub(crate) blobs: Vec<Vec<u8>>,
    pub(crate) children: Vec<Image>,
}

impl Image {
    /// A linux/amd64 image with one layer.
    pub(crate) fn new(layer: &str) -> Self {
        Self::with_config(&json!({"os": "linux", "architecture": "amd64"}), &[layer])
    }

    pub(crate) fn with_config(config: &Value, layers: &[impl AsRef<[u8]>]) -> Self {
        let layer = |content| descriptor("application/vnd.oci.image.layer.v1.tar+gzip", content);
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": descriptor("application/vnd.oci.image.config.v1+json", config.to_string()),
            "layers": layers.iter().map(layer).collect::<Vec<_>>(),
        });
        let mut blobs = vec![config.to_string().into_bytes()];
        blobs.extend(layers.iter().map(|content| content.as_ref().to_vec()));
        Self {
            manifest,
            blobs,
            children: Vec::new(),
        }
    }

    /// An index of images for amd64 and then arm64.
    pub(crate) fn index(children: &[&Self]) -> Self {
        let entries = children
            .iter()
            .zip(["amd64", "arm64"])
            .map(|(child, architecture)| {
                let mut entry = child.descriptor();
                entry["platform"] = json!({"os": "linux", "architecture": architecture});
                entry
            });
        Self {
            manifest: json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": entries.collect::<Vec<_>>()}),
            blobs: Vec::new(),
            children: children.iter().copied().cloned().collect(),
        }
    }

    /// An artifact whose subject is this image.
    pub(crate) fn referrer(&self, artifact_type: &str, content: &str) -> Self {
        let artifact = Self::with_config(&json!({}), &[content]);
        artifact
            .with("artifactType", json!(artifact_type))
            .with("subject", self.descriptor())
    }

    pub(crate) fn with(mut self, field: &str, value: Value) -> Self {
        self.manifest[field] = value;
        self
    }

    pub(crate) fn media_type(&self) -> &str {
        self.manifest["mediaType"].as_str().unwrap_or(MANIFEST)
    }

    pub(crate) fn digest(&self) -> String {
        sha256(self.manifest.to_string())
    }

    pub(crate) fn descriptor(&self) -> Value {
        descriptor(self.media_type(), self.manifest.to_string())
    }

    /// The tag under which cosign stores this image's signature.
    pub(crate) fn cosign_tag(&self) -> String {
        format!("{}.sig", self.digest().replace(':', "-"))
    }
}

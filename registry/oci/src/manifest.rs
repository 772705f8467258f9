//! Parsing and validation of image manifests and indexes, in OCI's and Docker's formats.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::error::{Code, OciError, excerpt};
use crate::limits::{MAX_DESCRIPTORS, MAX_MEDIA_TYPE_BYTES, MAX_PLATFORM_CHARS};

pub(crate) const OCI_INDEX: &str = "application/vnd.oci.image.index.v1+json";
const OCI_MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const OCI_CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const DOCKER_LIST: &str = "application/vnd.docker.distribution.manifest.list.v2+json";
pub(crate) const DOCKER_MANIFEST: &str = "application/vnd.docker.distribution.manifest.v2+json";
const DOCKER_CONFIG: &str = "application/vnd.docker.container.image.v1+json";
const BUILD_CACHE_CONFIG: &str = "application/vnd.buildkit.cacheconfig.v0";
const MEDIA_TYPES: [&str; 4] = [OCI_MANIFEST, OCI_INDEX, DOCKER_MANIFEST, DOCKER_LIST];

/// The kinds of the versions that may be runnable images.
pub const IMAGE_CONFIGS: [&str; 2] = [OCI_CONFIG, DOCKER_CONFIG];

/// The annotation or label that holds the URL of the source repository.
pub(crate) const SOURCE_KEY: &str = "org.opencontainers.image.source";

pub(crate) type Annotations = BTreeMap<String, String>;

/// A validated image manifest or index.
#[derive(Debug)]
pub(crate) struct Manifest {
    pub(crate) media_type: &'static str,
    /// The `artifactType`, or else the media type of the configuration.
    pub(crate) artifact_type: Option<String>,
    /// Present in an image manifest, absent from an index.
    pub(crate) config: Option<Descriptor>,
    /// The layers of an image, or the blobs that a build cache's index lists.
    pub(crate) layers: Vec<Descriptor>,
    /// The entries of an index.
    pub(crate) manifests: Vec<Descriptor>,
    pub(crate) subject: Option<Digest>,
    pub(crate) annotations: Annotations,
}

/// A reference to a blob or manifest.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Descriptor {
    #[serde(default)]
    pub(crate) media_type: String,
    pub(crate) digest: Digest,
    pub(crate) size: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) artifact_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) annotations: Option<Annotations>,
    #[serde(skip_serializing)]
    pub(crate) platform: Option<Platform>,
    #[serde(skip_serializing)]
    pub(crate) urls: Option<Vec<String>>,
}

/// The system that an image runs on.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

/// The fields of an image configuration that the registry uses.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct ImageConfig {
    #[serde(flatten)]
    pub(crate) platform: Platform,
    config: Option<RuntimeConfig>,
}

#[derive(Debug, Deserialize)]
struct RuntimeConfig {
    #[serde(rename = "Labels")]
    labels: Option<Annotations>,
}

/// A manifest as sent. Go clients write empty lists and maps as `null`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document {
    schema_version: u32,
    media_type: Option<String>,
    artifact_type: Option<String>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
    manifests: Option<Vec<Descriptor>>,
    subject: Option<Descriptor>,
    annotations: Option<Annotations>,
}

fn invalid(cause: impl std::fmt::Display) -> OciError {
    Code::ManifestInvalid.error(format!("invalid manifest: {cause}"))
}

/// Refuses a field such as `Layers`. Clients written in Go ignore the case of names, so they would pull other
/// content than the gates have checked.
fn check_field_names(content: &[u8]) -> Result<(), OciError> {
    let document: serde_json::Value = serde_json::from_slice(content).map_err(invalid)?;
    let lists = ["layers", "manifests"]
        .into_iter()
        .filter_map(|it| document[it].as_array());
    let objects = lists.flatten().chain([&document, &document["config"]]);
    for name in objects
        .filter_map(|it| it.as_object())
        .flat_map(|it| it.keys())
    {
        let folded = name.to_uppercase();
        for field in [
            "schemaVersion",
            "mediaType",
            "config",
            "layers",
            "manifests",
            "digest",
        ] {
            if name != field && folded.eq_ignore_ascii_case(field) {
                return Err(invalid(format!("the field {name} must be spelled {field}")));
            }
        }
    }
    Ok(())
}

impl Manifest {
    /// Parses a manifest that was sent with the given `Content-Type`.
    pub(crate) fn parse(content: &[u8], content_type: Option<&str>) -> Result<Self, OciError> {
        if !content.trim_ascii_start().starts_with(b"{") {
            return Err(invalid("the body must be a JSON object"));
        }
        let document: Document = serde_json::from_slice(content)
            .map_err(|error| invalid(format!("{:.300}", error.to_string())))?;
        if document.schema_version != 2 {
            return Err(invalid("only schemaVersion 2 is supported"));
        }
        check_field_names(content)?;
        let media_type = document.resolve_media_type(content_type)?;
        // A document that can be read as either kind could show different images to two clients.
        if matches!(media_type, OCI_INDEX | DOCKER_LIST) {
            if document.config.is_some() || document.layers.is_some() {
                return Err(invalid("an index cannot have config or layers"));
            }
        } else if document.config.is_none() || document.manifests.is_some() {
            return Err(invalid(
                "an image manifest needs config and cannot have manifests",
            ));
        }
        let config_type = document
            .config
            .as_ref()
            .map(|config| config.media_type.clone());
        let artifact_type = [document.artifact_type, config_type]
            .into_iter()
            .flatten()
            .find(|name| !name.is_empty());
        if let Some(name) = &artifact_type
            && (name.len() > MAX_MEDIA_TYPE_BYTES || name.contains(char::is_control))
        {
            return Err(invalid(format!("{} is not a media type", excerpt(name))));
        }
        let manifest = Self {
            media_type,
            artifact_type,
            config: document.config,
            layers: document.layers.unwrap_or_default(),
            manifests: document.manifests.unwrap_or_default(),
            subject: document.subject.map(|subject| subject.digest),
            annotations: document.annotations.unwrap_or_default(),
        };
        if manifest.layers.len() + manifest.manifests.len() > MAX_DESCRIPTORS {
            return Err(invalid(format!(
                "the limit is {MAX_DESCRIPTORS} layers or manifests"
            )));
        }
        Ok(manifest.with_cache_blobs())
    }

    /// Recognises BuildKit's cache index, whose entries are layers and a configuration. It lists no
    /// manifest, so no client can run an image from it.
    fn with_cache_blobs(mut self) -> Self {
        let is_config = |entry: &Descriptor| entry.media_type == BUILD_CACHE_CONFIG;
        let is_blob = |entry: &Descriptor| is_config(entry) || entry.media_type.contains(".tar");
        if self.manifests.iter().any(is_config) && self.manifests.iter().all(is_blob) {
            self.layers = std::mem::take(&mut self.manifests);
            self.artifact_type = Some(BUILD_CACHE_CONFIG.to_owned());
        }
        self
    }

    /// The configuration and the layers.
    pub(crate) fn blobs(&self) -> impl Iterator<Item = &Descriptor> {
        self.config.iter().chain(&self.layers)
    }
}

impl Document {
    fn resolve_media_type(&self, content_type: Option<&str>) -> Result<&'static str, OciError> {
        let supported = |name: &str| MEDIA_TYPES.into_iter().find(|known| *known == name);
        // Generic types, such as curl's default, say nothing about the manifest.
        let header = content_type
            .and_then(|value| value.split(';').next())
            .map(str::trim)
            .filter(|name| name.starts_with("application/vnd."));
        let field = self.media_type.as_deref().filter(|name| !name.is_empty());
        let name = match (field, header) {
            (Some(field), Some(header)) if field != header => {
                let (field, header) = (excerpt(field), excerpt(header));
                return Err(invalid(format!(
                    "mediaType is {field} but Content-Type is {header}"
                )));
            }
            (Some(name), _) | (None, Some(name)) => name,
            (None, None) if self.manifests.is_some() => OCI_INDEX,
            (None, None) => OCI_MANIFEST,
        };
        supported(name).ok_or_else(|| invalid(format!("unsupported media type {}", excerpt(name))))
    }
}

/// Whether an artifact type is that of a runnable image.
pub(crate) fn is_image_config(media_type: &str) -> bool {
    IMAGE_CONFIGS.contains(&media_type)
}

impl Descriptor {
    /// Whether this is a non-distributable layer, which clients do not upload.
    pub(crate) fn is_foreign(&self) -> bool {
        self.urls.as_ref().is_some_and(|urls| !urls.is_empty())
            && [".nondistributable.", ".foreign."]
                .iter()
                .any(|marker| self.media_type.contains(marker))
    }
}

impl Platform {
    /// The platform as `os/architecture[/variant]`. BuildKit's attestations have none.
    pub(crate) fn label(&self) -> Option<String> {
        if self.os.is_empty() || self.os == "unknown" {
            return None;
        }
        let variant = self.variant.as_deref().unwrap_or_default();
        let label = format!("{}/{}/{variant}", self.os, self.architecture);
        Some(
            label
                .trim_end_matches('/')
                .chars()
                .take(MAX_PLATFORM_CHARS)
                .collect(),
        )
    }
}

impl ImageConfig {
    pub(crate) fn label(&self, key: &str) -> Option<&String> {
        self.config.as_ref()?.labels.as_ref()?.get(key)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{DOCKER_MANIFEST, Manifest, OCI_CONFIG, OCI_INDEX, OCI_MANIFEST};

    fn config() -> Value {
        json!({"mediaType": OCI_CONFIG, "digest": format!("sha256:{}", "0".repeat(64)), "size": 2})
    }

    fn parse(document: &Value, content_type: Option<&str>) -> Result<Manifest, String> {
        Manifest::parse(document.to_string().as_bytes(), content_type).map_err(|e| e.to_string())
    }

    #[test]
    fn the_media_type_comes_from_the_field_the_header_or_the_shape() {
        let image = json!({"schemaVersion": 2, "config": config(), "layers": null, "extra": 1});
        let with_charset = format!("{DOCKER_MANIFEST}; charset=utf-8");
        assert_eq!(parse(&image, None).unwrap().media_type, OCI_MANIFEST);
        assert_eq!(
            parse(&image, Some(&with_charset)).unwrap().media_type,
            DOCKER_MANIFEST
        );
        let index = json!({"schemaVersion": 2, "manifests": []});
        let index = parse(&index, Some("application/json")).unwrap();
        assert_eq!((index.media_type, index.artifact_type), (OCI_INDEX, None));
    }

    #[test]
    fn invalid_manifests_are_rejected_with_the_cause() {
        let cases = [
            ("schemaVersion", json!(1), "schemaVersion 2"),
            ("mediaType", json!(OCI_INDEX), "but Content-Type is"),
            ("manifests", json!([]), "cannot have manifests"),
            ("config", Value::Null, "needs config"),
            ("Layers", json!([]), "must be spelled layers"),
            (
                "layers",
                json!([{"digest": "sha256:1", "size": 1}]),
                "invalid digest",
            ),
            ("layers", json!(vec![config(); 1001]), "the limit is 1000"),
            ("artifactType", json!("a\u{0}b"), "not a media type"),
            ("annotations", json!({"a": 1}), "expected a string"),
        ];
        for (field, value, cause) in cases {
            let mut document = json!({"schemaVersion": 2, "config": config()});
            document[field] = value;
            let error = parse(&document, Some(OCI_MANIFEST)).unwrap_err();
            assert!(error.contains(cause), "{field}: {error}");
        }
    }
}

//! The mapping of manifests to the registry's versions.
//!
//! A manifest is a version named by its digest. Its files are [`MANIFEST_FILE`] and one per blob,
//! the entries of an index are its parts, its artifact type is its kind, and a [`Summary`] is its
//! metadata.

use serde::{Deserialize, Serialize};

/// The package type of images and artifacts, as in Gitea.
pub(crate) const PACKAGE_TYPE: &str = "container";

/// The file that holds the manifest's exact bytes.
pub(crate) const MANIFEST_FILE: &str = "manifest.json";

/// The fields of a manifest that pulls and listings need without reading it.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Summary {
    pub(crate) media_type: String,
    /// The length of the manifest itself.
    pub(crate) size: u64,
    pub(crate) platforms: Vec<String>,
}

impl Summary {
    pub(crate) fn decode(metadata: &str) -> Self {
        serde_json::from_str(metadata).unwrap_or_default()
    }

    pub(crate) fn encode(&self) -> String {
        serde_json::to_string(self).expect("a summary is plain data")
    }
}

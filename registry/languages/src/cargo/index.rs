//! The index file of a crate, which has one line of JSON per version.

use std::collections::BTreeMap;

use registry_common::parse::{format_time, from_metadata};
use registry_protocol::{Document, Error, Package, Result, Site};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The address by which cargo knows crates.io, whichever protocol or mirror it uses.
pub(super) const CRATES_IO: &str = "https://github.com/rust-lang/crates.io-index";

pub(super) type Features = BTreeMap<String, Vec<String>>;

/// The stored metadata of a version: the fields of its line that come from its manifest.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Metadata {
    pub(super) deps: Vec<IndexDependency>,
    pub(super) features: Features,
    /// The features that use `dep:` or `?/`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) features2: Option<Features>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) links: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) rust_version: Option<String>,
    /// The version of the line's schema. A cargo that does not know it skips the line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) v: Option<u32>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct IndexDependency {
    /// The name by which the dependent's code and features refer to it.
    pub(super) name: String,
    pub(super) req: String,
    pub(super) features: Vec<String>,
    pub(super) optional: bool,
    #[serde(default = "enabled")]
    pub(super) default_features: bool,
    pub(super) target: Option<String>,
    pub(super) kind: Option<String>,
    /// The index that has it. `None` is whichever registry serves the dependent. A registry of this
    /// forge is stored as its path, and any other as its URL.
    ///
    /// A dependency on crates.io keeps that address in a virtual registry too. Cargo then treats it
    /// as the same crate as the user's own dependency on crates.io, and applies the user's source
    /// replacement to both.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) registry: Option<String>,
    /// The crate's real name if the dependency is renamed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) package: Option<String>,
    /// Fields of unstable cargo features, such as `public` and `artifact`.
    #[serde(flatten)]
    pub(super) other: Map<String, Value>,
}

fn enabled() -> bool {
    true
}

/// One line of an index file.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Line {
    pub(super) name: String,
    pub(super) vers: String,
    #[serde(flatten)]
    pub(super) metadata: Metadata,
    pub(super) cksum: String,
    pub(super) yanked: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) pubtime: Option<String>,
}

/// Returns the directory of a valid name's index file, in the name's own case.
pub(super) fn prefix(name: &str) -> String {
    match name.len() {
        1 | 2 => name.len().to_string(),
        3 => format!("3/{}", &name[..1]),
        _ => format!("{}/{}", &name[..2], &name[2..4]),
    }
}

/// Whether cargo's address of an index, such as `sparse+https://host/path/`, is the one at `url`.
pub(super) fn is_index_at(index: &str, url: &str) -> bool {
    (index.strip_prefix("sparse+")).is_some_and(|index| index.trim_end_matches('/') == url)
}

pub(super) fn render(package: &Package, site: &Site) -> Result<Document> {
    let mut body = Vec::new();
    for (release, file) in package.files() {
        let mut metadata: Metadata = from_metadata(&release.metadata);
        for dependency in &mut metadata.deps {
            let index = (dependency.registry.take()).map(|it| match it.starts_with('/') {
                true => format!("sparse+{}{it}", site.base_url),
                false => it,
            });
            dependency.registry = index.filter(|index| !is_index_at(index, &site.url));
        }
        let line = Line {
            name: package.name.clone(),
            vers: release.version.clone(),
            metadata,
            cksum: file.checksums.sha256.clone(),
            yanked: Some(release.is_yanked()),
            pubtime: release.published.and_then(format_time),
        };
        serde_json::to_writer(&mut body, &line).map_err(Error::internal)?;
        body.push(b'\n');
    }
    Ok(Document::text(body))
}

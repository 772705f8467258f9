//! The stored description of an RPM file. It is compressed, since file lists are long.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse::{decompress_to_vec, gzip, to_metadata};
use registry_protocol::Result;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The size to which a part of the metadata may unpack.
const MAX_UNPACKED_BYTES: u64 = 128 << 20;

/// The kinds of relation, as elements of `primary.xml` are named and ordered.
pub(super) const RELATIONS: [&str; 8] = [
    "provides",
    "requires",
    "conflicts",
    "obsoletes",
    "suggests",
    "enhances",
    "recommends",
    "supplements",
];

/// The metadata of a file. `header` and `files` are results of [`pack`].
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Metadata {
    /// A [`Header`].
    pub(super) header: String,
    /// A list of [`FileEntry`].
    pub(super) files: String,
    /// The advisories that an upstream's file is the first to fix.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) fixes: Vec<Fix>,
}

/// An advisory about a package.
#[derive(Serialize, Deserialize)]
pub(super) struct Fix {
    /// Its `update` element up to the list of packages, as a result of [`pack`].
    pub(super) advisory: String,
    /// The version that it names, which the upstream may have replaced with a later one.
    pub(super) version: String,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Header {
    /// Texts such as `summary` and `license`, by the name of their element.
    pub(super) texts: BTreeMap<String, String>,
    pub(super) build_time: u64,
    pub(super) installed_size: u64,
    pub(super) archive_size: u64,
    /// The start and end of the main header in the file.
    pub(super) range: (u64, u64),
    /// Relations by their kind, which is one of [`RELATIONS`].
    pub(super) relations: BTreeMap<String, Vec<Relation>>,
    /// The time, author and text of the last changes, the oldest first.
    pub(super) changelog: Vec<(u64, String, String)>,
}

#[derive(Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Relation {
    pub(super) name: String,
    /// `LT`, `LE`, `EQ`, `GE`, `GT`, or empty for any version.
    pub(super) flags: String,
    pub(super) version: String,
    /// Whether an installation script needs it.
    pub(super) pre: bool,
}

/// A path and its type: `dir`, `ghost`, or empty for a file.
pub(super) type FileEntry = (String, String);

/// Whether `primary.xml` lists a path, because packages commonly depend on such files.
pub(super) fn is_primary(path: &str) -> bool {
    path.starts_with("/etc/") || path.contains("bin/") || path == "/usr/lib/sendmail"
}

/// Encodes a value as JSON, gzip and Base64.
pub(super) fn pack(value: &impl Serialize) -> Result<String> {
    Ok(STANDARD.encode(gzip(to_metadata(value)?.as_bytes())?))
}

/// Decodes the result of [`pack`].
pub(super) fn unpack<T: DeserializeOwned>(text: &str) -> Option<T> {
    let bytes = STANDARD.decode(text).ok()?;
    serde_json::from_slice(&decompress_to_vec("metadata", &bytes, MAX_UNPACKED_BYTES).ok()?).ok()
}

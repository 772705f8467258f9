//! Reading an upstream's `index.yaml`.

use std::collections::{BTreeMap, HashSet};

use registry_common::file_names::is_name;
use registry_common::parse;
use registry_protocol::{
    Checksums, Error, FileSource, OrInvalid, PackageIndex, Release, ReleaseFile, Result,
};
use serde::Deserialize;
use serde_json::Value;
use serde_saphyr::{DuplicateKeyPolicy, NonFiniteFloatPolicy};

use super::metadata::{self, list, text};
use super::{chart, version};

/// The largest index, and the most text in it with aliases expanded.
const MAX_INDEX_BYTES: usize = 128 << 20;

/// The most YAML nodes of an index, with aliases expanded.
const MAX_INDEX_NODES: usize = 10_000_000;

#[derive(Deserialize)]
struct Index {
    entries: Option<BTreeMap<String, Entries>>,
    #[serde(rename = "apiVersion")]
    _api_version: String,
}

/// The well-formed entries of one chart. They are converted as they are read, to save memory.
#[derive(Deserialize)]
#[serde(from = "Value")]
struct Entries(Vec<Release>);

impl From<Value> for Entries {
    fn from(value: Value) -> Self {
        match value {
            Value::Array(entries) => Self(entries.into_iter().filter_map(parse_entry).collect()),
            _ => Self(Vec::new()),
        }
    }
}

/// Whether a URL is relative or uses HTTP.
fn is_fetchable(location: &str) -> bool {
    match url::Url::parse(location) {
        Ok(url) => matches!(url.scheme(), "http" | "https"),
        Err(error) => error == url::ParseError::RelativeUrlWithoutBase && !location.is_empty(),
    }
}

/// Returns the location of a layer of a chart in a container registry.
fn layer_location(address: &str, version: &str, kind: &str, sha256: &str) -> Option<String> {
    let mut url = url::Url::parse(address).ok().filter(url::Url::has_host)?;
    let path = match url.path() {
        path if path.contains(':') => path.to_owned(),
        path => format!("{path}:{version}"),
    };
    // A tag cannot contain a plus sign.
    url.set_path(&path.replace('+', "_"));
    url.query_pairs_mut()
        .clear()
        .append_pair("layer", &format!("application/vnd.cncf.helm.chart.{kind}"))
        .extend_pairs((!sha256.is_empty()).then_some(("sha256", sha256)));
    Some(url.into())
}

/// Whether a file is an archive with a digest neither in its entry nor in its address.
pub(super) fn is_replaceable(file: &ReleaseFile) -> bool {
    let is_pinned = matches!(&file.source, FileSource::Upstream(url) if url.starts_with("oci://") && url.contains("sha256"));
    file.name.ends_with(".tgz") && file.checksums.sha256.is_empty() && !is_pinned
}

fn parse_entry(entry: Value) -> Option<Release> {
    let Value::Object(entry) = entry else {
        return None;
    };
    let mut urls = list(&entry, "urls").iter().filter_map(Value::as_str);
    let location = urls.clone().find(|it| is_fetchable(it));
    let location = location
        .or_else(|| urls.find(|it| it.starts_with("oci://")))?
        .to_owned();
    let sha256 = text(&entry, "digest")
        .trim_start_matches("sha256:")
        .to_ascii_lowercase();
    let is_digest =
        matches!(sha256.len(), 0 | 64) && sha256.bytes().all(|it| it.is_ascii_hexdigit());
    let published = parse::parse_time(text(&entry, "created"));
    let is_removed = entry.get("removed") == Some(&Value::Bool(true));
    let chart = metadata::clean(entry).ok()?;
    let version = text(&chart, "version");
    if !version::is_valid(version) || !is_digest || is_removed {
        return None;
    }
    let archive = chart::file_name(text(&chart, "name"), version);
    let file = |extension: &str, location, sha256| ReleaseFile {
        name: format!("{archive}{extension}"),
        checksums: Checksums {
            sha256,
            ..Checksums::default()
        },
        source: FileSource::Upstream(location),
        ..ReleaseFile::default()
    };
    let layer = |kind| layer_location(&location, version, kind, &sha256);
    let (content, provenance, sha256) = match is_fetchable(&location) {
        true => (location.clone(), format!("{location}.prov"), sha256.clone()),
        // Its digest may be the manifest's, which a client would find wrong for the archive.
        false => (
            layer("content.v1.tar+gzip")?,
            layer("provenance.v1.prov")?,
            String::new(),
        ),
    };
    Some(Release {
        version: version.to_owned(),
        metadata: parse::to_metadata(&chart).ok()?,
        published,
        // An index does not say which charts are signed.
        files: vec![
            file("", content, sha256),
            file(".prov", provenance, String::new()),
        ],
        ..Release::default()
    })
}

fn parse_yaml(bytes: &[u8]) -> Result<Index> {
    let mut options = serde_saphyr::options! { with_snippet: false, strict_booleans: true };
    options.duplicate_keys = DuplicateKeyPolicy::FirstWins;
    options.non_finite_float_policy = NonFiniteFloatPolicy::AsString;
    if let Some(budget) = &mut options.budget {
        budget.max_nodes = MAX_INDEX_NODES;
        budget.max_events = 2 * MAX_INDEX_NODES;
        budget.max_total_scalar_bytes = MAX_INDEX_BYTES;
    }
    serde_saphyr::from_str_with_options(&parse::decode("its index.yaml", bytes)?, options)
        .or_invalid("its index.yaml is invalid")
}

/// Parses an index in YAML or JSON.
pub(super) fn parse_index(bytes: &[u8]) -> Result<Vec<PackageIndex>> {
    if bytes.len() > MAX_INDEX_BYTES {
        return Err(Error::too_large("its index.yaml", MAX_INDEX_BYTES as u64));
    }
    let index: Index = serde_json::from_slice(bytes).or_else(|_| parse_yaml(bytes))?;
    let charts = index
        .entries
        .into_iter()
        .flatten()
        .filter(|(name, _)| is_name(name));
    let package = |(name, Entries(mut releases)): (String, Entries)| {
        let mut seen = HashSet::new();
        // An entry that is listed under another chart's name has no such file.
        releases.retain(|it| {
            it.file(&chart::file_name(&name, &it.version)).is_some()
                && seen.insert(it.version.clone())
        });
        PackageIndex {
            name,
            releases,
            ..PackageIndex::default()
        }
    };
    Ok(charts.map(package).collect())
}

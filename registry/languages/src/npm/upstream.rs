//! Reading an upstream's packument. The full form is needed, since only it has times of publishing.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse::parse_time;
use registry_protocol::{
    Checksums, Fetch, FileSource, OrInvalid, PackageIndex, Release, ReleaseFile, Result, Upstream,
    VersionState, encode_segment,
};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::json::Object;
use super::names::file_name;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Packument<'a> {
    #[serde(rename = "dist-tags")]
    tags: Option<Object>,
    time: Option<Object>,
    #[serde(borrow)]
    versions: Option<BTreeMap<String, &'a RawValue>>,
}

/// The part of a version's manifest that is parsed.
#[derive(Deserialize)]
struct Manifest {
    dist: Object,
    #[serde(default)]
    deprecated: Value,
}

/// Returns the request for a packument.
pub(super) fn request(name: &str) -> Fetch {
    Fetch::index(encode_segment(name)).accept("application/json")
}

pub(super) async fn fetch(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let Some(bytes) = upstream.get(request(name)).await? else {
        return Ok(None);
    };
    let name = name.to_owned();
    upstream
        .blocking(move || parse(name, &bytes).map(Some))
        .await
}

fn parse(name: String, bytes: &[u8]) -> Result<PackageIndex> {
    let packument: Packument<'_> =
        serde_json::from_slice(bytes).or_invalid("its packument is invalid")?;
    let times = packument.time.unwrap_or_default();
    let versions = packument.versions.unwrap_or_default().into_iter();
    let releases = versions.filter_map(|(version, raw)| release(&name, version, raw, &times));
    let mut index = PackageIndex {
        releases: releases.collect(),
        name,
        aliases: BTreeMap::new(),
    };
    let tags = packument.tags.unwrap_or_default();
    for tag in tags.0.keys() {
        let version = tags.text(tag);
        if index.release(&version).is_some() {
            index.aliases.insert(tag.clone(), version);
        }
    }
    Ok(index)
}

/// Converts a version, unless it is malformed. Old ones need not be strictly semantic.
fn release(name: &str, version: String, raw: &RawValue, times: &Object) -> Option<Release> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ".+-".contains(c);
    if !version.starts_with(|c: char| c.is_ascii_digit()) || !version.chars().all(is_plain) {
        return None;
    }
    let Manifest { dist, deprecated } = serde_json::from_str(raw.get()).ok()?;
    let (state, reason) = match deprecated {
        Value::String(reason) if !reason.is_empty() => (VersionState::Deprecated, reason),
        Value::Bool(true) => (VersionState::Deprecated, String::new()),
        _ => (VersionState::Active, String::new()),
    };
    let file = ReleaseFile {
        name: file_name(name, &version, "tgz"),
        checksums: checksums(&dist)?,
        source: FileSource::Upstream(dist.get::<Option<String>>("tarball")?),
        ..ReleaseFile::default()
    };
    Some(Release {
        published: parse_time(&times.text(&version)),
        version,
        state,
        reason,
        metadata: raw.get().to_owned(),
        files: vec![file],
    })
}

/// Returns the hashes that a `dist` object announces, or `None` if one is malformed.
pub(super) fn checksums(dist: &Object) -> Option<Checksums> {
    let mut checksums = Checksums {
        sha1: dist.text("shasum").to_ascii_lowercase(),
        ..Checksums::default()
    };
    for entry in dist.text("integrity").split_whitespace() {
        let (algorithm, hash) = entry.split('?').next()?.split_once('-')?;
        let hash = hex::encode(STANDARD.decode(hash).ok()?);
        match algorithm {
            "sha512" => checksums.sha512 = hash,
            "sha256" => checksums.sha256 = hash,
            "sha1" if checksums.sha1.is_empty() => checksums.sha1 = hash,
            _ => {}
        }
    }
    Some(checksums)
}

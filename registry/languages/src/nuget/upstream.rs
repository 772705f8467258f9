//! Reading a package from the registrations of a V3 feed.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse::{self, decompress_to_vec, parse_time, to_metadata};
use registry_protocol::{
    Checksums, Fetch, FileSource, OrInvalid, PackageIndex, Release, ReleaseFile, Result, Upstream,
    VersionState,
};
use serde::Deserialize;
use serde_json::Value;

use super::manifest::Manifest;
use super::names::{self, Version};

/// The largest document of an upstream, decompressed.
const MAX_DOCUMENT_BYTES: u64 = 64 << 20;

/// The types of registration resources, most complete first.
const REGISTRATIONS: [&str; 5] = [
    "RegistrationsBaseUrl/3.6.0",
    "RegistrationsBaseUrl/3.4.0",
    "RegistrationsBaseUrl/3.0.0-rc",
    "RegistrationsBaseUrl/3.0.0-beta",
    "RegistrationsBaseUrl",
];

/// Reads JSON, which nuget.org sends gzipped whatever the request accepts.
pub(super) async fn get(upstream: &Upstream, url: &str) -> Result<Option<Value>> {
    read(upstream, Fetch::index(url)).await
}

async fn read(upstream: &Upstream, fetch: Fetch) -> Result<Option<Value>> {
    let Some(bytes) = upstream.get(fetch).await? else {
        return Ok(None);
    };
    let work = move || {
        parse::json(
            "a document of the feed",
            &decompress_to_vec("a document of the feed", &bytes, MAX_DOCUMENT_BYTES)?,
        )
    };
    upstream.blocking(work).await.map(Some)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the address of a resource of the service index, without a trailing slash.
pub(super) fn resource(index: &Value, kind: &str) -> Option<String> {
    let is_kind =
        |it: &&Value| it["@type"] == kind || list(&it["@type"]).iter().any(|it| it == kind);
    let url = list(&index["resources"]).iter().find(is_kind)?["@id"].as_str()?;
    Some(url.trim_end_matches('/').to_owned())
}

pub(super) async fn service_index(upstream: &Upstream) -> Result<Value> {
    let url = if upstream.url().ends_with(".json") {
        upstream.url()
    } else {
        "index.json"
    };
    read(upstream, upstream.root_index(url))
        .await?
        .or_invalid("it has no V3 service index")
}

pub(super) async fn fetch_package(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let services = service_index(upstream).await?;
    let registrations = REGISTRATIONS
        .iter()
        .find_map(|kind| resource(&services, kind));
    let registrations =
        registrations.or_invalid("its service index has no RegistrationsBaseUrl")?;
    let content = resource(&services, "PackageBaseAddress/3.0.0")
        .or_invalid("its service index has no PackageBaseAddress")?;
    let id = name.to_lowercase();
    let Some(mut index) = get(upstream, &format!("{registrations}/{id}/index.json")).await? else {
        return Ok(None);
    };
    let mut pages = index
        .get_mut("items")
        .and_then(Value::as_array_mut)
        .map(std::mem::take)
        .unwrap_or_default();
    for page in &mut pages {
        if let (None, Some(url)) = (page["items"].as_array(), page["@id"].as_str()) {
            *page = get(upstream, url)
                .await?
                .or_invalid("a page of its registration is missing")?;
        }
    }
    let work = move || {
        let entries = pages
            .iter()
            .flat_map(|page| list(&page["items"]))
            .map(|leaf| &leaf["catalogEntry"]);
        let (mut name, mut releases) = (id.clone(), BTreeMap::new());
        for entry in entries {
            if let Some(spelled) = entry["id"]
                .as_str()
                .filter(|it| it.eq_ignore_ascii_case(&id))
                && let Some(release) = release(entry, &id, &content)
            {
                spelled.clone_into(&mut name);
                releases.insert(release.version.to_lowercase(), release);
            }
        }
        Ok(Some(PackageIndex {
            name,
            releases: releases.into_values().collect(),
            ..PackageIndex::default()
        }))
    };
    upstream.blocking(work).await
}

/// Converts a catalog entry. Its files are addressed by id and version, whatever it says itself.
fn release(entry: &Value, id: &str, content: &str) -> Option<Release> {
    let manifest = Manifest::deserialize(entry).ok()?;
    let version = Version::parse(&manifest.version)?.to_string();
    let time = entry["published"].as_str().unwrap_or_default();
    let published = parse_time(time);
    let deprecation = &entry["deprecation"];
    let (state, reason) = match entry["listed"]
        .as_bool()
        .unwrap_or(!time.starts_with("1900-"))
    {
        false => (VersionState::Yanked, ""),
        true if deprecation.is_object() => (
            VersionState::Deprecated,
            deprecation["message"].as_str().unwrap_or_default(),
        ),
        true => (VersionState::Active, ""),
    };
    let hash = entry["packageHash"]
        .as_str()
        .filter(|_| entry["packageHashAlgorithm"] == "SHA512");
    let sha512 = hash
        .and_then(|it| STANDARD.decode(it).ok())
        .map(hex::encode)
        .unwrap_or_default();
    let file = |name: String, checksums| ReleaseFile {
        source: FileSource::Upstream(format!("{content}/{id}/{}/{name}", version.to_lowercase())),
        name,
        checksums,
        ..ReleaseFile::default()
    };
    let files = vec![
        file(
            names::package_file(id, &version),
            Checksums {
                sha512,
                ..Checksums::default()
            },
        ),
        file(names::manifest_file(id), Checksums::default()),
    ];
    Some(Release {
        version,
        state,
        reason: reason.to_owned(),
        metadata: to_metadata(&manifest).ok()?,
        published,
        files,
    })
}

//! The catalogue of a box: rendering it, and reading an upstream's.

use std::collections::HashSet;

use registry_common::parse;
use registry_protocol::{
    Checksums, Document, FileSource, OrInvalid, Package, PackageIndex, Release, ReleaseFile,
    Result, Site,
};
use serde_json::{Value, json};

use super::file::{self, Target, UNKNOWN};
use super::version;

fn providers(release: &Release, url: &str) -> Vec<Value> {
    let (mut files, mut seen) = (Vec::from_iter(&release.files), HashSet::new());
    files.sort_by_key(|file| file.published);
    let mut entries = Vec::from_iter(files.into_iter().map(|file| {
        let (target, sums) = (Target::of(file), &file.checksums);
        let sums = [
            ("sha512", &sums.sha512),
            ("sha256", &sums.sha256),
            ("sha1", &sums.sha1),
            ("md5", &sums.md5),
        ];
        let sum = sums.into_iter().find(|(_, hash)| !hash.is_empty());
        json!({
            "name": target.provider,
            "architecture": target.architecture,
            "default_architecture": seen.insert(target.provider),
            "url": format!("{url}/{}/{}", release.version, file.name),
            "checksum_type": sum.map(|it| it.0),
            "checksum": sum.map(|it| it.1),
        })
    }));
    // Vagrant before 2.4 ignores architectures and takes a provider's last entry.
    entries.reverse();
    entries
}

pub(super) fn render(package: &Package, site: &Site) -> Result<Document> {
    let url = format!("{}/{}", site.url, package.name);
    let offered = || package.releases.iter().filter(|it| !it.is_yanked());
    let versions = offered().map(|release| {
        json!({
            "version": release.version,
            "status": "active",
            "created_at": release.published.and_then(parse::format_time),
            "providers": providers(release, &url),
        })
    });
    let newest = offered().next_back().map_or("", |it| &it.metadata);
    Document::json(&json!({
        "name": package.name,
        "description": parse::from_metadata::<String>(newest),
        "versions": Vec::from_iter(versions),
    }))
}

fn parse_provider(entry: &Value) -> Option<ReleaseFile> {
    let architecture = entry["architecture"].as_str().filter(|it| !it.is_empty());
    let target = Target {
        provider: entry["name"].as_str()?,
        architecture: architecture.unwrap_or(UNKNOWN),
    };
    let url = entry["url"].as_str().filter(|it| it.starts_with("http"))?;
    let text = |key: &str| entry[key].as_str().unwrap_or_default().to_ascii_lowercase();
    let sum = |kind| (text("checksum_type") == kind).then_some(text("checksum"));
    let [sha512, sha256, sha1, md5] =
        ["sha512", "sha256", "sha1", "md5"].map(|kind| sum(kind).unwrap_or_default());
    Some(ReleaseFile {
        name: target.file_name()?,
        checksums: Checksums {
            sha256,
            sha512,
            sha1,
            md5,
        },
        source: FileSource::Upstream(url.to_owned()),
        ..ReleaseFile::default()
    })
}

fn parse_version(entry: &Value) -> Option<Release> {
    let version = entry["version"]
        .as_str()
        .filter(|it| version::is_valid(it))?;
    let (mut providers, mut seen) = (
        Vec::from_iter(entry["providers"].as_array()?),
        HashSet::new(),
    );
    // The first file of a provider is its default.
    providers.sort_by_key(|it| it["default_architecture"] != true);
    let files = providers.into_iter().filter_map(parse_provider);
    let files = Vec::from_iter(files.filter(|it| seen.insert(it.name.clone())));
    let is_offered = entry["status"].as_str().is_none_or(|it| it == "active");
    (is_offered && !files.is_empty()).then(|| Release {
        version: version.to_owned(),
        published: entry["created_at"].as_str().and_then(parse::parse_time),
        files,
        ..Release::default()
    })
}

/// Reads an upstream's catalogue, without its malformed entries.
pub(super) fn parse(name: String, bytes: &[u8]) -> Result<PackageIndex> {
    let catalog: Value = parse::json_listing("its catalogue", bytes)?;
    let versions = (catalog["versions"].as_array()).or_invalid("its catalogue has no versions")?;
    let metadata = file::metadata(catalog["description"].as_str().unwrap_or_default())?;
    let (releases, mut seen) = (versions.iter().filter_map(parse_version), HashSet::new());
    let releases = releases.filter(|it| seen.insert(version::key(&it.version)));
    let releases = releases.map(|it| Release {
        metadata: metadata.clone(),
        ..it
    });
    Ok(PackageIndex {
        name,
        releases: releases.collect(),
        ..PackageIndex::default()
    })
}

//! Reading a provider from an upstream's registry protocol.

use std::collections::BTreeMap;

use registry_common::parse::{self, from_metadata, to_metadata};
use registry_protocol::{
    Error, Fetch, PackageIndex, Release, ReleaseFile, Result, Upstream, UpstreamVersion,
};
use serde::Deserialize;
use serde_json::Value;
use url::Url;

use super::{Metadata, Platform};
use crate::terraform::location::upstream_file;
use crate::terraform::module::parse_version;
use crate::terraform::upstream::discover;

pub(super) const ARCHIVE_URL: &str = "download_url";
pub(super) const SUMS_URL: &str = "shasums_url";
pub(super) const SIGNATURE_URL: &str = "shasums_signature_url";

/// The most platforms of a version that are read.
const MAX_PLATFORMS: usize = 128;

/// The largest file of checksums, or signature.
const MAX_SUMS_BYTES: u64 = 1 << 20;

#[derive(Deserialize)]
struct VersionList {
    versions: Vec<Value>,
}

pub(crate) async fn fetch_provider(
    upstream: &Upstream,
    name: &str,
) -> Result<Option<PackageIndex>> {
    let Some(url) = discover(upstream, "providers.v1", name).await? else {
        return Ok(None);
    };
    let list = Fetch::index(format!("{url}/versions"));
    let (Some(list), name) = (upstream.get(list).await?, name.to_owned()) else {
        return Ok(None);
    };
    let read = move || {
        let list: VersionList = parse::json_listing("its list of versions", &list)?;
        let releases = list
            .versions
            .iter()
            .filter_map(|it| release(&name, &url, it));
        let releases = BTreeMap::from_iter(releases.map(|it| (it.version.clone(), it)));
        Ok(Some(PackageIndex {
            name,
            releases: releases.into_values().collect(),
            ..PackageIndex::default()
        }))
    };
    upstream.blocking(read).await
}

fn release(name: &str, url: &Url, listed: &Value) -> Option<Release> {
    let version = parse_version(listed["version"].as_str()?).ok()?.to_string();
    let metadata = Metadata {
        protocols: Vec::deserialize(&listed["protocols"]).unwrap_or_default(),
        url: format!("{url}/{version}"),
    };
    let platforms = listed["platforms"].as_array().into_iter().flatten();
    let files = platforms.take(MAX_PLATFORMS).filter_map(|it| {
        let platform = Platform::new(it["os"].as_str()?, it["arch"].as_str()?)?;
        Some(upstream_file(
            &platform.file_name(name, &version),
            download_url(&metadata, platform),
        ))
    });
    let mut files = Vec::from_iter(files);
    files.sort_by(|a, b| a.name.cmp(&b.name));
    Some(Release {
        files,
        version,
        metadata: to_metadata(&metadata).ok()?,
        ..Release::default()
    })
}

fn download_url(metadata: &Metadata, platform: Platform<'_>) -> String {
    format!(
        "{}/download/{}/{}",
        metadata.url, platform.os, platform.arch
    )
}

fn is_sha256(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|it| it.is_ascii_hexdigit())
}

/// An upstream's description of one platform's archive.
pub(super) struct Download<'a> {
    upstream: &'a UpstreamVersion<'a>,
    url: String,
    /// A JSON object.
    pub(super) fields: Value,
}

impl<'a> Download<'a> {
    pub(super) async fn read(
        upstream: &'a UpstreamVersion<'a>,
        release: &Release,
        platform: Platform<'_>,
    ) -> Result<Self> {
        let url = download_url(&from_metadata(&release.metadata), platform);
        let Platform { os, arch } = platform;
        let missing = || Error::not_found(format!("the upstream has no build for {os}_{arch}"));
        let fields = Value::Object(upstream.json(&url).await?.ok_or_else(missing)?);
        Ok(Self {
            upstream,
            url,
            fields,
        })
    }

    /// Reads the platform that is most likely cached. An upstream need not list its platforms.
    pub(super) async fn read_any(
        upstream: &'a UpstreamVersion<'a>,
        release: &Release,
    ) -> Result<Self> {
        let usual = Platform {
            os: "linux",
            arch: "amd64",
        };
        let listed = release
            .files
            .iter()
            .filter_map(|it| Platform::of_file(&it.name));
        let platform = listed.min_by_key(|it| (it.os != usual.os, it.arch != usual.arch));
        Self::read(upstream, release, platform.unwrap_or(usual)).await
    }

    fn link(&self, field: &str) -> Result<String> {
        let link = self.fields[field].as_str().filter(|it| !it.is_empty());
        let url = link.and_then(|it| Url::parse(&self.url).ok()?.join(it).ok());
        url.map(String::from)
            .ok_or_else(|| self.upstream.failed(&format!("it sent no valid {field}")))
    }

    pub(super) fn archive(&self, file_name: &str) -> Result<ReleaseFile> {
        let sum = self.fields["shasum"].as_str().filter(|it| is_sha256(it));
        let sum = sum.ok_or_else(|| self.upstream.failed("it sent no valid shasum"))?;
        let mut file = upstream_file(file_name, self.link(ARCHIVE_URL)?);
        file.checksums.sha256 = sum.to_ascii_lowercase();
        Ok(file)
    }

    /// Returns the small file at a field's address, which an upstream may sign again each time.
    pub(super) async fn linked(&self, field: &str) -> Result<Vec<u8>> {
        let fetch = Fetch {
            key: format!("{} {field}", self.url),
            ..Fetch::index(self.link(field)?)
        };
        let found = self.upstream.read(fetch, MAX_SUMS_BYTES).await?;
        found.map(Vec::from).ok_or_else(|| {
            self.upstream
                .failed(&format!("it has no file at its {field}"))
        })
    }

    /// Returns the SHA-256 of each file of the version.
    pub(super) async fn sums(&self) -> Result<BTreeMap<String, String>> {
        let bytes = self.linked(SUMS_URL).await?;
        let text = String::from_utf8_lossy(&bytes);
        let sums = text
            .trim_start_matches('\u{feff}')
            .lines()
            .filter_map(|line| {
                let (sum, name) = line.split_once(' ').filter(|(sum, _)| is_sha256(sum))?;
                Some((
                    name.trim_matches([' ', '*']).to_owned(),
                    sum.to_ascii_lowercase(),
                ))
            });
        Ok(sums.take(MAX_PLATFORMS).collect())
    }
}

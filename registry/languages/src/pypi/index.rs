//! The simple index as HTML and as JSON, and the JSON API.

use std::collections::BTreeMap;

use maud::{DOCTYPE, Markup, html};
use registry_common::parse::{format_time, from_metadata};
use registry_protocol::{
    Catalog, Checksums, Document, Package, Release, ReleaseFile, Result, Site, encode_segment,
};
use serde::Serialize;
use serde_json::{Value, json};

use super::metadata::{FileInfo, Info};
use super::names::{METADATA_SUFFIX, PROVENANCE_SUFFIX, SIGNATURE_SUFFIX, distribution_of};

pub(super) const JSON: &str = "application/vnd.pypi.simple.v1+json";
const HTML: &str = "application/vnd.pypi.simple.v1+html";
const TEXT_HTML: &str = "text/html; charset=utf-8";

/// Chooses the media type of a simple index for an `Accept` header (PEP 691).
pub(super) fn negotiate(accept: &str) -> Option<&'static str> {
    let accept = accept.to_ascii_lowercase();
    let offers = accept.split(',').filter_map(|range| {
        let mut parts = range.split(';').map(str::trim);
        let (preference, media_type) = match parts.next()? {
            JSON | "application/vnd.pypi.simple.latest+json" => (4, JSON),
            HTML | "application/vnd.pypi.simple.latest+html" => (3, HTML),
            "text/html" => (2, TEXT_HTML),
            "application/*" => (1, JSON),
            "text/*" | "*/*" | "" => (0, TEXT_HTML),
            _ => return None,
        };
        let weight = parts.find_map(|it| it.strip_prefix("q=")?.parse::<f32>().ok());
        let thousandths = (weight.unwrap_or(1.0) * 1000.0) as u32;
        (thousandths > 0).then_some((thousandths, preference, media_type))
    });
    offers.max().map(|(.., media_type)| media_type)
}

/// A distribution, with the fields of the JSON index.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct Link<'a> {
    filename: &'a str,
    url: String,
    hashes: BTreeMap<&'static str, &'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    requires_python: Option<String>,
    /// `false`, `true` or the SHA-256 of the file's metadata.
    core_metadata: Value,
    /// `false`, `true` or a reason.
    yanked: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    size: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    upload_time: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    provenance: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gpg_sig: Option<bool>,
}

/// Returns the name and value of the best known hash.
fn best_hash(sums: &Checksums) -> Option<(&'static str, &str)> {
    let all = [
        ("sha256", &sums.sha256),
        ("sha512", &sums.sha512),
        ("sha1", &sums.sha1),
        ("md5", &sums.md5),
    ];
    let mut all = all.into_iter().map(|(name, hex)| (name, hex.as_str()));
    all.find(|(_, hex)| !hex.is_empty())
}

fn distributions(release: &Release) -> impl Iterator<Item = &ReleaseFile> {
    (release.files.iter()).filter(|file| distribution_of(&file.name).is_none())
}

impl<'a> Link<'a> {
    fn new(site: &Site, package: &Package, release: &Release, file: &'a ReleaseFile) -> Self {
        let info: FileInfo = from_metadata(&file.metadata);
        let path = [&package.name, &release.version, &file.name].map(|it| encode_segment(it));
        let sibling = |suffix: &str| {
            let name = format!("{}{suffix}", file.name);
            release
                .files
                .binary_search_by(|it| it.name.cmp(&name))
                .ok()
                .map(|at| &release.files[at])
        };
        let (metadata, url) = (
            sibling(METADATA_SUFFIX),
            format!("{}/files/{}", site.url, path.join("/")),
        );
        let yanked = (info.yanked).or_else(|| release.is_yanked().then(|| release.reason.clone()));
        Self {
            filename: &file.name,
            provenance: sibling(PROVENANCE_SUFFIX).map(|_| format!("{url}{PROVENANCE_SUFFIX}")),
            gpg_sig: sibling(SIGNATURE_SUFFIX).map(|_| true),
            url,
            hashes: BTreeMap::from_iter(best_hash(&file.checksums)),
            requires_python: info.requires_python,
            core_metadata: match metadata.map(|it| &it.checksums.sha256) {
                Some(sha256) if !sha256.is_empty() => json!({"sha256": sha256}),
                known => json!(known.is_some()),
            },
            yanked: match yanked {
                Some(reason) if !reason.is_empty() => json!(reason),
                yanked => json!(yanked.is_some()),
            },
            size: Some(file.size).filter(|size| *size > 0),
            upload_time: file.published.and_then(format_time),
        }
    }

    fn to_html(&self) -> Markup {
        let hash = self.hashes.first_key_value();
        let fragment = hash.map(|(name, hex)| format!("#{name}={hex}"));
        let metadata = match self.core_metadata["sha256"].as_str() {
            Some(sha256) => Some(format!("sha256={sha256}")),
            None => (self.core_metadata == true).then(|| "true".to_owned()),
        };
        let yanked = (self.yanked != false).then(|| self.yanked.as_str().unwrap_or_default());
        html! {
            a href={ (self.url) (fragment.unwrap_or_default()) }
                data-requires-python=[self.requires_python.as_deref()]
                data-core-metadata=[metadata.as_deref()]
                data-dist-info-metadata=[metadata.as_deref()]
                data-provenance=[self.provenance.as_deref()]
                data-gpg-sig=[self.gpg_sig]
                data-yanked=[yanked] { (self.filename) }
        }
    }
}

fn page(
    media_type: &'static str,
    api_version: &str,
    title: &str,
    links: impl Iterator<Item = Markup>,
) -> Document {
    let page = html! {
        (DOCTYPE)
        html {
            head {
                meta charset="utf-8";
                meta name="pypi:repository-version" content=(api_version);
                title { (title) }
            }
            body { h1 { (title) } "\n" @for link in links { (link) br; "\n" } }
        }
    };
    Document::new(media_type, page.into_string())
}

/// Renders the list of projects.
pub(super) fn root(catalog: &Catalog, site: &Site, media_type: &'static str) -> Result<Document> {
    let names = catalog.packages.iter().map(|package| &package.name);
    if media_type == JSON {
        let projects = Vec::from_iter(names.map(|name| json!({"name": name})));
        let body = json!({"meta": {"api-version": "1.1"}, "projects": projects});
        return Ok(Document::json(&body)?.content_type(JSON));
    }
    let link = |name: &String| html! { a href={ (site.url) "/simple/" (encode_segment(name)) "/" } { (name) } };
    Ok(page(media_type, "1.1", "Simple index", names.map(link)))
}

/// Renders the list of a project's files.
pub(super) fn project(
    package: &Package,
    site: &Site,
    media_type: &'static str,
) -> Result<Document> {
    #[derive(Serialize)]
    struct Project<'a> {
        meta: Value,
        name: &'a str,
        versions: Vec<&'a str>,
        files: Vec<Link<'a>>,
    }
    let files = Vec::from_iter(package.releases.iter().flat_map(|release| {
        distributions(release).map(move |file| Link::new(site, package, release, file))
    }));
    // Version 1.1 promises sizes, which an upstream's HTML does not have.
    let has_sizes = files.iter().all(|link| link.size.is_some());
    let api_version = match has_sizes {
        true if files.iter().any(|it| it.provenance.is_some()) => "1.3",
        true => "1.1",
        false => "1.0",
    };
    if media_type != JSON {
        let title = format!("Links for {}", package.name);
        return Ok(page(
            media_type,
            api_version,
            &title,
            files.iter().map(Link::to_html),
        ));
    }
    let body = Project {
        meta: json!({"api-version": api_version}),
        name: &package.name,
        versions: Vec::from_iter(package.releases.iter().map(|it| it.version.as_str())),
        files,
    };
    Ok(Document::json(&body)?.content_type(JSON))
}

/// Renders the JSON API's description of one version, and the files of all if `lists_releases`.
pub(super) fn api(
    package: &Package,
    site: &Site,
    release: &Release,
    lists_releases: bool,
    vulnerabilities: Option<Vec<Value>>,
) -> Result<Document> {
    let files = |release: &Release| {
        let describe = |file: &ReleaseFile| {
            let link = Link::new(site, package, release, file);
            let python = (file.name.strip_suffix(".whl")).and_then(|it| it.rsplit('-').nth(2));
            let mut digests = link.hashes;
            digests
                .extend(Some(("md5", file.checksums.md5.as_str())).filter(|it| !it.1.is_empty()));
            json!({
                "filename": link.filename, "url": link.url, "digests": digests, "size": link.size,
                "packagetype": if python.is_some() { "bdist_wheel" } else { "sdist" },
                "python_version": python.unwrap_or("source"),
                "requires_python": link.requires_python,
                "upload_time": link.upload_time.as_deref().map(|it| it.trim_end_matches('Z')),
                "upload_time_iso_8601": link.upload_time,
                "yanked": link.yanked != false, "yanked_reason": link.yanked.as_str(),
            })
        };
        Value::from_iter(distributions(release).map(describe))
    };
    let (mut info, urls) = (
        json!(from_metadata::<Info>(&release.metadata)),
        files(release),
    );
    info["name"] = json!(package.name);
    info["version"] = json!(release.version);
    info["requires_python"] = urls[0]["requires_python"].clone();
    info["yanked"] = json!(release.is_yanked());
    info["yanked_reason"] = json!(
        urls[0]["yanked_reason"]
            .as_str()
            .filter(|_| release.is_yanked())
    );
    let mut body = json!({"info": info, "urls": urls});
    if let Some(known) = vulnerabilities {
        body["vulnerabilities"] = Value::Array(known);
    }
    if lists_releases {
        let releases = package.releases.iter();
        body["releases"] =
            Value::Object(releases.map(|it| (it.version.clone(), files(it))).collect());
    }
    Document::json(&body)
}

//! Reading a package from another Composer 2 repository, such as Packagist.

use std::collections::{BTreeMap, HashSet};

use registry_common::parse;
use registry_protocol::{
    Checksums, Error, Fetch, FileSource, OrInvalid, PackageIndex, Release, ReleaseFile, Result,
    Upstream,
};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::index::{MINIFIED, UNSET};
use super::package::{Fields, file_name, is_served, text};
use super::version;

/// The largest metadata of one package, as it is sent and with every version expanded.
const MAX_METADATA_BYTES: usize = 64 << 20;

/// The most versions in one document.
const MAX_VERSIONS: usize = 50_000;

/// The time at which Packagist received a version. Other repositories may copy it from the publisher's `composer.json`.
const PUBLISHED_TIME: &str = "published-time";

fn is_packagist(url: &str) -> bool {
    let url = url.to_ascii_lowercase();
    matches!(
        url.as_str(),
        "https://packagist.org" | "https://repo.packagist.org"
    )
}

/// Whether a version lacks a date that Packagist has set for its content. A branch moves, so it always does.
pub(super) fn has_claimed_date(release: &Release) -> bool {
    version::is_dev(&release.version)
        || !parse::from_metadata::<Fields>(&release.metadata).contains_key(PUBLISHED_TIME)
}

/// Returns the repository and the commit of a version without an archive.
pub(super) fn source_reference(release: &Release) -> String {
    let source = parse::from_metadata::<Fields>(&release.metadata).remove("source");
    source.map(|it| it.get().to_owned()).unwrap_or_default()
}

#[derive(Deserialize)]
struct Root {
    #[serde(rename = "metadata-url")]
    metadata_url: Option<String>,
}

#[derive(Deserialize)]
struct Metadata {
    minified: Option<String>,
    packages: Box<RawValue>,
}

#[derive(Deserialize)]
struct Dist {
    #[serde(rename = "type")]
    kind: String,
    url: String,
    reference: Option<String>,
    shasum: Option<String>,
}

pub(super) async fn fetch(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let root = upstream.get(upstream.root_index("packages.json")).await?;
    let root = root.or_invalid("it has no packages.json")?;
    let root: Root = upstream
        .blocking(move || parse::json("its packages.json", &root))
        .await?;
    let template = (root.metadata_url)
        .or_invalid("its packages.json has no metadata-url, which Composer 2 repositories have")?;
    let (mut releases, is_packagist) = (Vec::new(), is_packagist(upstream.url()));
    for file in [name.to_owned(), format!("{name}~dev")] {
        let location = template.replacen("%package%", &file, 1);
        if let Some(bytes) = upstream.get(Fetch::index(location)).await? {
            let name = name.to_owned();
            releases.extend(
                upstream
                    .blocking(move || parse_metadata(&name, &bytes, is_packagist))
                    .await?,
            );
        }
    }
    let mut seen = HashSet::new();
    releases.retain(|it: &Release| seen.insert(it.version.clone()));
    Ok(Some(PackageIndex {
        name: name.to_owned(),
        releases,
        ..PackageIndex::default()
    }))
}

fn parse_metadata(name: &str, bytes: &[u8], is_packagist: bool) -> Result<Vec<Release>> {
    const WHAT: &str = "its metadata";
    let too_large = || Error::too_large(WHAT, MAX_METADATA_BYTES as u64);
    let mut left = MAX_METADATA_BYTES
        .checked_sub(bytes.len())
        .ok_or_else(too_large)?;
    let metadata: Metadata = parse::json(WHAT, bytes)?;
    // PHP writes an empty object as a list.
    let packages = Some(metadata.packages.get()).filter(|it| *it != "[]");
    let packages =
        serde_json::from_str::<BTreeMap<String, Vec<&RawValue>>>(packages.unwrap_or("{}"));
    let versions = packages
        .or_invalid("its metadata is invalid")?
        .remove(name)
        .unwrap_or_default();
    if versions.len() > MAX_VERSIONS {
        return Err(Error::invalid(format!(
            "{name} has more than {MAX_VERSIONS} versions"
        )));
    }
    let (mut releases, mut fields) = (Vec::new(), Fields::new());
    for changes in versions {
        if metadata.minified.as_deref() != Some(MINIFIED) {
            fields.clear();
        }
        fields.append(&mut parse::json(WHAT, changes.get().as_bytes())?);
        fields.retain(|field, value| {
            let is_read = matches!(
                field.as_str(),
                "version" | "time" | PUBLISHED_TIME | "dist" | "source"
            );
            (is_read || is_served(field)) && value.get().trim_matches('"') != UNSET
        });
        left = left
            .checked_sub(fields.values().map(|it| it.get().len()).sum())
            .ok_or_else(too_large)?;
        releases.extend(to_release(name, fields.clone(), is_packagist));
    }
    Ok(releases)
}

/// Converts an expanded version, unless it is malformed.
fn to_release(name: &str, mut fields: Fields, is_packagist: bool) -> Option<Release> {
    let time = |field| parse::parse_time(&text(&fields, field));
    let published = time(PUBLISHED_TIME).max(time("time"));
    let is_vouched = is_packagist && time(PUBLISHED_TIME).is_some();
    let version = text(&fields, "version");
    version::normalize(&version)?;
    let dist = fields
        .remove("dist")
        .map(|it| serde_json::from_str::<Option<Dist>>(it.get()));
    let file = match dist.transpose().ok()?.flatten() {
        Some(dist) => Some(to_file(name, &version, dist)?),
        None => None,
    };
    // With a source, Composer would go around the registry whenever it refuses an archive.
    fields.retain(|field, _| {
        is_served(field)
            || field == "source" && file.is_none()
            || field == PUBLISHED_TIME && is_vouched
    });
    Some(Release {
        metadata: parse::to_metadata(&fields).ok()?,
        files: Vec::from_iter(file),
        version,
        published,
        ..Release::default()
    })
}

/// Whether an archive has neither a checksum nor an address that names its commit.
pub(super) fn is_replaceable(file: &ReleaseFile) -> bool {
    let commit: String = parse::from_metadata(&file.metadata);
    let is_pinned = commit.len() >= 40
        && matches!(&file.source, FileSource::Upstream(url) if url.contains(&commit));
    file.checksums.sha1.is_empty() && !is_pinned
}

fn to_file(name: &str, version: &str, dist: Dist) -> Option<ReleaseFile> {
    let (sha1, reference) = (
        dist.shasum.unwrap_or_default(),
        dist.reference.unwrap_or_default(),
    );
    let is_valid = matches!(dist.kind.as_str(), "zip" | "tar")
        && ["http://", "https://", "/"]
            .iter()
            .any(|it| dist.url.starts_with(it))
        && hex::decode(&sha1).is_ok_and(|it| matches!(it.len(), 0 | 20));
    // Clients cache by URL, so an archive gets a new one when its branch or tag moves.
    let id = [&reference, &sha1].map(|it| it.chars().filter(char::is_ascii_alphanumeric).take(12));
    let extension = match version::is_dev(version) || sha1.is_empty() {
        true => format!(
            "{}.{}",
            String::from_iter(id.into_iter().flatten()),
            dist.kind
        ),
        false => dist.kind,
    };
    is_valid.then_some(ReleaseFile {
        name: file_name(name, version, &extension),
        checksums: Checksums {
            sha1: sha1.to_ascii_lowercase(),
            ..Checksums::default()
        },
        metadata: parse::to_metadata(&reference).ok()?,
        source: FileSource::Upstream(dist.url),
        ..ReleaseFile::default()
    })
}

//! Reading an upstream's compact index.
//!
//! The public `/versions` lists millions of versions, so the catalog holds no record for each. A
//! [`Release`] there stands for a line: `version` is its position, and `metadata` its text after the
//! name. Real versions come from `/info/NAME`, one gem at a time.

use std::collections::{BTreeMap, HashSet};

use registry_common::file_names::is_name;
use registry_common::parse;
use registry_protocol::{
    Checksums, Error, FileSource, Package, PackageIndex, Release, ReleaseFile, Result,
};
use runtime::Timestamp;

use super::spec::{GemDependency, Spec};
use super::version;

fn is_hex(text: &str, length: usize) -> bool {
    text.len() == length && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns the lines after the header. It fails for a text that is no index, such as a sign-in page.
fn body(text: &str) -> Result<std::str::Lines<'_>> {
    let mut lines = text.lines();
    match lines.any(|line| line == "---") {
        true => Ok(lines),
        false => Err(Error::invalid("its compact index has no `---` line")),
    }
}

/// Returns the name of a line of `/versions`, and the rest without malformed versions.
fn parse_versions_line(line: &str) -> Option<(&str, String)> {
    let (name, rest) = line.split_once(' ')?;
    let (changes, checksum) = rest.split_once(' ')?;
    let is_valid = |it: &&str| version::is_valid(it.strip_prefix('-').unwrap_or(it));
    let changes = Vec::from_iter(changes.split(',').filter(is_valid)).join(",");
    (is_name(name) && is_hex(checksum, 32) && !changes.is_empty())
        .then(|| (name, [&changes, " ", checksum].concat()))
}

/// Parses `/versions`.
pub(super) fn parse_versions(bytes: &[u8]) -> Result<Vec<PackageIndex>> {
    let text = String::from_utf8_lossy(bytes);
    let mut gems: BTreeMap<&str, Vec<Release>> = BTreeMap::new();
    for (position, (name, metadata)) in body(&text)?.filter_map(parse_versions_line).enumerate() {
        let lines = gems.entry(name).or_insert_with(|| Vec::with_capacity(1));
        lines.push(Release {
            version: position.to_string(),
            metadata,
            // A minimum age applies to the versions in `/info`, and must not hide the whole gem.
            published: Some(Timestamp(0)),
            ..Release::default()
        });
    }
    let package = |(name, releases): (&str, _)| PackageIndex {
        name: name.to_owned(),
        releases,
        ..PackageIndex::default()
    };
    Ok(gems.into_iter().map(package).collect())
}

/// Returns the positions and texts of the lines that [`parse_versions`] has kept for a gem.
pub(super) fn lines(package: &Package) -> impl Iterator<Item = (usize, &str)> {
    (package.releases.iter())
        .filter(|it| !package.is_local(it))
        .map(|it| (it.version.parse().unwrap_or_default(), it.metadata.as_str()))
}

fn parse_info_line(name: &str, position: usize, line: &str) -> Option<Release> {
    let (stored, rest) = line.split_once(' ')?;
    let (dependencies, fields) = rest.split_once('|').unwrap_or((rest, ""));
    let list =
        |text: &str| Vec::from_iter(text.split_terminator('&').map(|it| it.trim().to_owned()));
    let field = |key: &str| {
        let mut pairs = fields.split(',').filter_map(|it| it.split_once(':'));
        pairs
            .find(|(found, _)| *found == key)
            .map_or("", |(_, value)| value)
    };
    let dependency = |text: &str| {
        let (name, constraints) = text.split_once(':').unwrap_or((text, ""));
        GemDependency {
            name: name.to_owned(),
            constraints: list(constraints),
            is_development: false,
        }
    };
    let spec = Spec {
        dependencies: dependencies.split_terminator(',').map(dependency).collect(),
        ruby: list(field("ruby")),
        rubygems: list(field("rubygems")),
        position,
        ..Spec::default()
    };
    let sha256 = field("checksum").to_ascii_lowercase();
    if !version::is_valid(stored)
        || spec.check().is_err()
        || !(sha256.is_empty() || is_hex(&sha256, 64))
    {
        return None;
    }
    let published = parse::parse_time(field("created_at"));
    let file = |directory: &str, extension: &str, sha256| ReleaseFile {
        name: format!("{name}-{stored}{extension}"),
        checksums: Checksums {
            sha256,
            ..Checksums::default()
        },
        published,
        source: FileSource::Upstream(format!("{directory}/{name}-{stored}{extension}")),
        ..ReleaseFile::default()
    };
    Some(Release {
        version: stored.to_owned(),
        metadata: parse::to_metadata(&spec).ok()?,
        published,
        files: vec![
            file("gems", ".gem", sha256),
            file("quick/Marshal.4.8", ".gemspec.rz", String::new()),
        ],
        ..Release::default()
    })
}

/// Parses `/info/NAME`.
pub(super) fn parse_info(name: String, bytes: &[u8]) -> Result<PackageIndex> {
    let (text, mut seen) = (String::from_utf8_lossy(bytes), HashSet::new());
    let releases = (body(&text)?.enumerate())
        .filter_map(|(position, line)| parse_info_line(&name, position, line))
        .filter(|release| seen.insert(release.version.clone()))
        .collect();
    Ok(PackageIndex {
        name,
        releases,
        ..PackageIndex::default()
    })
}

//! The compact index: `/versions`, `/names` and `/info/NAME`.
//!
//! Clients request only the bytes after their cached copy. They verify the joined file, against the
//! `ETag` as its MD5 up to Bundler 2.4 and against `Repr-Digest` since, and request all of it if it
//! differs. Any change is therefore safe, and one that appends is cheap.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::Md5;
use registry_common::file_names::is_name;
use registry_common::parse;
use registry_protocol::{Catalog, Document, Package, Release};
use sha2::{Digest, Sha256};

use super::spec::{ANY_VERSION, Spec};
use super::{upstream, version};

/// The line that ends a file's header.
pub(super) const SEPARATOR: &str = "---\n";

/// Wraps a file of the index with the headers by which clients verify it.
pub(super) fn document(text: String) -> Document {
    let (md5, sha256) = (Md5::digest(&text), STANDARD.encode(Sha256::digest(&text)));
    Document::text(text)
        .etag(hex::encode(md5))
        .header("repr-digest", &format!("sha-256=:{sha256}:"))
}

/// Returns a version's position and its line of `/info`, unless it is yanked or malformed.
fn info_line(name: &str, release: &Release) -> Option<(usize, String)> {
    let spec: Spec = parse::from_metadata(&release.metadata);
    let file = release.file(&format!("{name}-{}.gem", release.version))?;
    if release.is_yanked() || !version::is_valid(&release.version) || spec.check().is_err() {
        return None;
    }
    let runtime = spec.dependencies.iter().filter(|it| !it.is_development);
    let dependencies = runtime.map(|it| match it.constraints.is_empty() {
        true => format!("{}:{ANY_VERSION}", it.name),
        false => format!("{}:{}", it.name, it.constraints.join("&")),
    });
    let fields = [
        ("checksum", file.checksums.sha256.clone()),
        ("ruby", spec.ruby.join("&")),
        ("rubygems", spec.rubygems.join("&")),
        (
            "created_at",
            file.published
                .and_then(parse::format_time)
                .unwrap_or_default(),
        ),
    ];
    let fields = fields
        .iter()
        .filter(|(_, value)| !value.is_empty() && value != ANY_VERSION);
    let fields = Vec::from_iter(fields.map(|(key, value)| format!("{key}:{value}"))).join(",");
    let dependencies = Vec::from_iter(dependencies).join(",");
    Some((
        spec.position,
        format!("{} {dependencies}|{fields}\n", release.version),
    ))
}

/// Renders `/info/NAME` in the order of publishing. An upstream's file comes out as it came in, so
/// that it matches the upstream's checksum in `/versions`.
pub(super) fn info(package: &Package) -> String {
    let mut lines = Vec::from_iter(package.releases.iter().filter_map(|release| {
        let (position, line) = info_line(&package.name, release)?;
        Some((position, release.published, line))
    }));
    lines.sort();
    (lines.iter()).fold(SEPARATOR.to_owned(), |text, (.., line)| text + line)
}

/// Returns the well-formed versions of a local package.
fn well_formed(package: &Package) -> impl Iterator<Item = &Release> {
    (package.releases.iter()).filter(|it| {
        package.is_local(it) && is_name(&package.name) && version::is_valid(&it.version)
    })
}

/// Returns the versions of a catalog's package that are not yanked.
pub(super) fn offered(package: &Package) -> Vec<&str> {
    let local = well_formed(package).filter(|it| !it.is_yanked());
    local
        .map(|it| it.version.as_str())
        .chain(upstream_versions(package))
        .collect()
}

/// Returns the versions that upstreams offer and that are not local.
fn upstream_versions(package: &Package) -> BTreeSet<&str> {
    let mut versions = BTreeSet::new();
    for (_, line) in upstream::lines(package) {
        let (changes, _checksum) = line.split_once(' ').unwrap_or_default();
        for change in changes.split(',') {
            match change.strip_prefix('-') {
                Some(yanked) => versions.remove(yanked),
                None => versions.insert(change),
            };
        }
    }
    let key = |it: &str| version::key(version::split(it).0);
    let local = BTreeSet::from_iter(well_formed(package).map(|it| key(&it.version)));
    versions.retain(|it| local.is_empty() || !local.contains(&key(it)));
    versions
}

/// Renders `/versions`: a line for each local gem, and then the upstreams' lines in their order.
/// Lines that the largest upstream appends to its file are thus appended to this one.
pub(super) fn versions(catalog: &Catalog) -> String {
    let (local, remote): (Vec<_>, Vec<_>) =
        catalog.packages.iter().partition(|it| it.head().is_some());
    let times = local
        .iter()
        .flat_map(|it| &it.releases)
        .filter_map(|it| it.published);
    let created = parse::format_time(times.min().unwrap_or_default()).unwrap_or_default();
    let mut text = format!("created_at: {created}\n{SEPARATOR}");
    for package in local {
        // A gem whose versions are all yanked is listed too, or clients would keep their old `/info`.
        let mut changes = Vec::from_iter(well_formed(package).map(|it| match it.is_yanked() {
            true => format!("-{}", it.version),
            false => it.version.clone(),
        }));
        changes.extend(upstream_versions(package).into_iter().map(str::to_owned));
        if !changes.is_empty() {
            // A merged gem's `/info` is not known here. Clients revalidate it as its checksum differs.
            let mut content = info(package);
            content.extend(upstream::lines(package).map(|(_, line)| line));
            let checksum = hex::encode(Md5::digest(content));
            text += &format!("{} {} {checksum}\n", package.name, changes.join(","));
        }
    }
    let mut lines = Vec::new();
    for package in remote {
        let name = package.name.as_str();
        lines.extend(upstream::lines(package).map(|(position, line)| (position, name, line)));
    }
    lines.sort_unstable();
    for (_, name, line) in lines {
        text.extend([name, " ", line, "\n"]);
    }
    text
}

/// Renders `/names`.
pub(super) fn names(catalog: &Catalog) -> String {
    let packages = catalog.packages.iter().filter(|it| !offered(it).is_empty());
    packages.fold(SEPARATOR.to_owned(), |text, package| {
        text + &package.name + "\n"
    })
}

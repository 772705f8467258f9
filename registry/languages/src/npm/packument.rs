//! Rendering packuments, single versions and search results.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse::from_metadata;
use registry_protocol::{
    Document, Error, Package, Release, ReleaseFile, Result, SearchResults, Site, VersionState,
    encode_segment,
};
use serde_json::value::to_raw_value;
use serde_json::{Value, json};

use super::Npm;
use super::json::{Object, Ordered, format_time};

/// The media type of an abbreviated packument.
pub(super) const ABBREVIATED: &str = "application/vnd.npm.install-v1+json";

/// The fields of a version that an installer needs.
const INSTALL_FIELDS: &str = "name version deprecated dist dependencies optionalDependencies \
    devDependencies peerDependencies peerDependenciesMeta acceptDependencies bundleDependencies \
    bin directories engines os cpu libc funding hasInstallScript _hasShrinkwrap";

/// The fields of the latest version that a full packument repeats.
const SUMMARY_FIELDS: [&str; 7] = [
    "description",
    "keywords",
    "license",
    "author",
    "homepage",
    "repository",
    "bugs",
];

/// The form of a packument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Abbreviated,
    Full,
    /// For a client that sends it back changed. It has yanked versions too, because npm deletes
    /// the package when it unpublishes the only version that it sees.
    Editable,
}

/// Returns the dist-tags. `latest` is the highest version if its own target is not offered.
pub(super) fn tags(package: &Package) -> BTreeMap<&str, &str> {
    let offered = (package.aliases.iter())
        .filter(|(_, version)| package.release(version).is_some_and(|it| !it.is_yanked()));
    let mut tags = BTreeMap::from_iter(offered.map(|(tag, it)| (tag.as_str(), it.as_str())));
    if let Some(highest) = package.latest(&Npm) {
        tags.entry("latest").or_insert(&highest.version);
    }
    tags
}

/// Returns the `_rev` of a local package, which changes whenever the package does.
pub(super) fn revision(package: &Package) -> Option<String> {
    let head = package.head()?;
    Some(format!("{}-{:010x}", package.releases.len(), head.revision))
}

/// Returns a version's `deprecated` message, which is empty for an active one.
pub(super) fn deprecation(release: &Release) -> &str {
    match (release.state, release.reason.as_str()) {
        (VersionState::Active, _) => "",
        (VersionState::Yanked, "") => "This version was yanked.",
        (_, "") => "This version is deprecated.",
        (_, reason) => reason,
    }
}

fn tarball(release: &Release) -> Option<&ReleaseFile> {
    release.files.iter().find(|it| it.name.ends_with(".tgz"))
}

/// Returns a version's manifest. Its identity and its download never come from the metadata.
pub(super) fn version(name: &str, release: &Release, site: &Site) -> Result<Object> {
    let mut manifest: Object = from_metadata(&release.metadata);
    let mut dist: Object = manifest.get("dist");
    (dist.0).retain(|key, _| !["tarball", "shasum", "integrity"].contains(&key.as_str()));
    if let Some(file) = tarball(release) {
        let url = format!("{}/{name}/-/{}", site.url, encode_segment(&file.name));
        dist.set("tarball", url)?;
        if !file.checksums.sha1.is_empty() {
            dist.set("shasum", &file.checksums.sha1)?;
        }
        if let Ok(hash) = hex::decode(&file.checksums.sha512)
            && !hash.is_empty()
        {
            dist.set("integrity", format!("sha512-{}", STANDARD.encode(hash)))?;
        }
    }
    if let Some(value) = super::signatures::announce(name, release, site, dist.get("attestations"))
    {
        dist.set("attestations", value)?;
    }
    manifest.set("dist", dist)?;
    manifest.set("name", name)?;
    manifest.set("version", &release.version)?;
    manifest.set("_id", format!("{name}@{}", release.version))?;
    match deprecation(release) {
        "" => drop(manifest.0.remove("deprecated")),
        message => manifest.set("deprecated", message)?,
    }
    let scripts: Object = manifest.get("scripts");
    if (["preinstall", "install", "postinstall"].iter()).any(|name| scripts.has(name)) {
        manifest.set("hasInstallScript", true)?;
    }
    Ok(manifest)
}

/// Returns the upstream versions that the registry refuses, in the form from which npm prints why.
fn restrictions(package: &Package) -> Option<Value> {
    let refused = || (package.releases.iter()).filter(|it| it.is_yanked() && !package.is_local(it));
    let manifest = |it: &Release| json!({"name": package.name, "version": it.version});
    let versions = BTreeMap::from_iter(refused().map(|it| (&it.version, manifest(it))));
    let mut reasons = Vec::from_iter(refused().map(deprecation));
    reasons.dedup();
    let message = reasons.join("\n");
    (!versions.is_empty()).then(|| json!({"message": message, "versions": versions}))
}

/// Renders the document that lists a package's versions.
pub(super) fn render(package: &Package, site: &Site, form: Form) -> Result<Document> {
    let install_fields = Vec::from_iter(INSTALL_FIELDS.split(' '));
    let (mut versions, mut times) = (Vec::new(), Vec::new());
    let releases = package.releases.iter();
    for release in releases.filter(|it| form == Form::Editable || !it.is_yanked()) {
        let mut manifest = version(&package.name, release, site)?;
        if form == Form::Abbreviated {
            (manifest.0).retain(|key, _| install_fields.contains(&key.as_str()));
        }
        let number = release.version.as_str();
        versions.push((number, to_raw_value(&manifest).map_err(Error::internal)?));
        times.extend(release.published.map(|time| (number, time)));
    }
    let created = times.iter().map(|(_, time)| *time).min();
    let modified = times.iter().map(|(_, time)| *time).max();
    let (mut document, tags) = (Object::default(), tags(package));
    document.set("name", &package.name)?;
    document.set("dist-tags", &tags)?;
    document.set("versions", Ordered(versions))?;
    if let Some(restrictions) = restrictions(package) {
        document.set("policyRestrictions", restrictions)?;
    }
    if form == Form::Abbreviated {
        if let Some(modified) = modified {
            document.set("modified", format_time(modified))?;
        }
        return Ok(Document::json(&document)?.content_type(ABBREVIATED));
    }
    let ends = [("created", created), ("modified", modified)].into_iter();
    let times = ends.filter_map(|(key, it)| Some((key, it?))).chain(times);
    let times = times.map(|(key, time)| (key, format_time(time)));
    document.set("time", Ordered(times.collect()))?;
    document.set("_id", &package.name)?;
    if let Some(revision) = revision(package) {
        document.set("_rev", revision)?;
    }
    if let Some(latest) = tags.get("latest").and_then(|it| package.release(it)) {
        document.copy(&from_metadata(&latest.metadata), &SUMMARY_FIELDS);
    }
    Document::json(&document)
}

/// Renders one page of a search.
pub(super) fn search_entries(results: &SearchResults) -> Vec<Value> {
    let entry = |package: &Package| -> Option<Value> {
        let release = package.release(tags(package).get("latest")?)?;
        let manifest: Object = from_metadata(&release.metadata);
        let homepage = manifest.get::<Option<String>>("homepage");
        Some(json!({"package": {
            "name": package.name,
            "version": release.version,
            "description": manifest.text("description"),
            "keywords": manifest.get::<Vec<String>>("keywords"),
            "date": release.published.map(format_time),
            "links": BTreeMap::from_iter(homepage.map(|url| ("homepage", url))),
            "publisher": {"username": manifest.get::<Object>("_npmUser").text("name")},
            "maintainers": [{"username": package.head()?.owner}],
        }}))
    };
    results.packages.iter().filter_map(entry).collect()
}

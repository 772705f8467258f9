//! `maven-metadata.xml` at its three levels: rendering it, and reading an upstream's.

use std::collections::{BTreeMap, BTreeSet};

use registry_common::parse::tree::{elements, text_at, text_of};
use registry_common::parse::{self, escape_xml, from_metadata, to_metadata};
use registry_protocol::{Error, PackageIndex, Release, ReleaseFile, Result};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::builds;
use super::layout::{FileName, FilePath, METADATA_FILE, is_segment};
use super::version::is_snapshot;

/// The stored metadata of a version.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct VersionMetadata {
    /// The POM's packaging.
    pub(super) packaging: String,
    /// An upstream's `lastUpdated`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) updated: String,
}

/// A plugin of a group. It is also the stored metadata of the plugin's jar.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Plugin {
    pub(super) name: String,
    pub(super) prefix: String,
    #[serde(skip)]
    pub(super) artifact: String,
}

impl Plugin {
    /// Returns the plugin that a package is, by its highest version with a plugin descriptor.
    pub(super) fn of(package: &PackageIndex) -> Option<Self> {
        let files = package
            .files()
            .rev()
            .filter(|(release, _)| !release.is_yanked());
        let mut plugins = files.map(|(_, file)| from_metadata::<Self>(&file.metadata));
        let plugin = plugins.find(|plugin| !plugin.prefix.is_empty())?;
        Some(Self {
            artifact: package.name.split_once(':')?.1.to_owned(),
            ..plugin
        })
    }
}

/// Renders one line for each element that has text.
fn lines(depth: usize, elements: &[(&str, &str)]) -> String {
    let indent = "  ".repeat(depth);
    let line =
        |(name, text): &(&str, &str)| format!("{indent}<{name}>{}</{name}>\n", escape_xml(text));
    elements
        .iter()
        .filter(|(_, text)| !text.is_empty())
        .map(line)
        .collect()
}

/// Renders an element around lines, unless there are none.
fn block(depth: usize, name: &str, content: &str) -> String {
    let indent = "  ".repeat(depth);
    match content {
        "" => String::new(),
        _ => format!("{indent}<{name}>\n{content}{indent}</{name}>\n"),
    }
}

fn document(content: &str) -> String {
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<metadata modelVersion=\"1.1.0\">\n{content}</metadata>\n"
    )
}

/// Formats a time as `20260102030405`.
fn format_time(time: Option<Timestamp>) -> String {
    let text = time.and_then(parse::format_time).unwrap_or_default();
    text.matches(char::is_numeric).collect()
}

/// Renders the versions of an artifact and the plugins of the group in the same directory.
pub(super) fn render_directory(package: Option<&PackageIndex>, plugins: &[Plugin]) -> String {
    let plugin = |it: &Plugin| {
        let fields = [
            ("name", &*it.name),
            ("prefix", &it.prefix),
            ("artifactId", &it.artifact),
        ];
        block(2, "plugin", &lines(3, &fields))
    };
    let plugins = block(1, "plugins", &String::from_iter(plugins.iter().map(plugin)));
    document(&(package.map(render_versions).unwrap_or_default() + &plugins))
}

fn render_versions(package: &PackageIndex) -> String {
    let (group, artifact) = package.name.split_once(':').unwrap_or_default();
    let offered = package
        .releases
        .iter()
        .filter(|it| !it.is_yanked() && is_segment(&it.version));
    let versions = Vec::from_iter(offered.map(|release| ("version", release.version.as_str())));
    let highest = |alias: &str, snapshots: bool| {
        let mut versions = versions.iter().map(|(_, version)| *version);
        let highest = versions.rfind(|version| snapshots || !is_snapshot(version));
        package
            .aliases
            .get(alias)
            .map(String::as_str)
            .or(highest)
            .unwrap_or_default()
    };
    let local = format_time(package.files().filter_map(|(_, file)| file.published).max());
    let updated = (package.releases.iter())
        .map(|it| from_metadata::<VersionMetadata>(&it.metadata).updated)
        .fold(local, Ord::max);
    let versioning = [
        lines(
            2,
            &[
                ("latest", highest("latest", true)),
                ("release", highest("release", false)),
            ],
        ),
        block(2, "versions", &lines(3, &versions)),
        lines(2, &[("lastUpdated", &updated)]),
    ];
    lines(1, &[("groupId", group), ("artifactId", artifact)])
        + &block(1, "versioning", &versioning.concat())
}

/// Returns a snapshot's timestamped builds, oldest first.
fn builds_of<'a>(path: &FilePath, release: &'a Release) -> Vec<builds::Files<'a>> {
    let files = release.files.iter();
    let files = files.map(|it| (it.name.as_str(), it.published.unwrap_or_default()));
    builds::ordered(path, &Vec::from_iter(files))
}

/// Returns a snapshot's current file for each classifier and extension: that of the newest build,
/// or the one without a timestamp if it was uploaded later.
pub(super) fn current_files<'a>(
    path: &FilePath,
    release: &'a Release,
) -> Vec<(FileName<'a>, &'a ReleaseFile)> {
    let mut current = BTreeMap::<_, (FileName<'a>, &'a ReleaseFile)>::new();
    for (at, name) in builds_of(path, release).into_iter().flatten() {
        current.insert(
            (name.classifier, name.extension),
            (name, &release.files[at]),
        );
    }
    for file in &release.files {
        if let Some(name) = path.split(&file.name).filter(|it| it.build.is_none()) {
            let key = (name.classifier, name.extension);
            if (current.get(&key)).is_none_or(|(_, other)| other.published <= file.published) {
                current.insert(key, (name, file));
            }
        }
    }
    current.into_values().collect()
}

/// Returns the name of the stored build that a snapshot's metadata names, unless that is the newest.
pub(super) fn outranked_build(
    path: &FilePath,
    release: &Release,
    metadata: &[u8],
) -> Option<String> {
    let named = read(metadata, |root| {
        Ok(["buildNumber", "timestamp"]
            .map(|it| text_at(root, &format!("versioning/snapshot/{it}"))))
    });
    let [number, time] = named.ok()?;
    let build: (u32, &str) = (number.parse().ok()?, time.as_str());
    let older = builds_of(path, release).into_iter().rev().skip(1);
    let (_, name) = older.flatten().find(|(_, it)| it.build == Some(build))?;
    Some(name.version.to_owned())
}

/// Renders the current files of a snapshot, and its newest build, from which a client numbers the next.
pub(super) fn render_snapshot(path: &FilePath, release: &Release) -> String {
    let last = builds_of(path, release)
        .pop()
        .and_then(|files| files[0].1.build);
    let snapshot = last.map(|(number, time)| {
        lines(
            3,
            &[("timestamp", time), ("buildNumber", &number.to_string())],
        )
    });
    let entry = |(name, file): (FileName<'_>, &ReleaseFile)| {
        let updated = format_time(file.published);
        let fields = [
            ("classifier", name.classifier),
            ("extension", name.extension),
            ("value", name.version),
            ("updated", &updated),
        ];
        block(3, "snapshotVersion", &lines(4, &fields))
    };
    let updated = format_time(release.files.iter().filter_map(|file| file.published).max());
    let versioning = [
        block(2, "snapshot", &snapshot.unwrap_or_default()),
        lines(2, &[("lastUpdated", &updated)]),
        block(
            2,
            "snapshotVersions",
            &String::from_iter(current_files(path, release).into_iter().map(entry)),
        ),
    ];
    let coordinates = [
        ("groupId", &*path.group),
        ("artifactId", &path.artifact),
        ("version", &path.version),
    ];
    document(&(lines(1, &coordinates) + &block(1, "versioning", &versioning.concat())))
}

fn read<T>(bytes: &[u8], extract: impl FnOnce(roxmltree::Node<'_, '_>) -> Result<T>) -> Result<T> {
    let text = parse::decode(METADATA_FILE, bytes)?;
    let tree = parse::xml(METADATA_FILE, &text)?;
    match tree.root_element().tag_name().name() {
        "metadata" => extract(tree.root_element()),
        _ => Err(Error::invalid(format!(
            "{METADATA_FILE} has no metadata element"
        ))),
    }
}

/// Reads an upstream's versions of an artifact. It lists neither their files nor their times.
pub(super) fn parse_versions(name: String, bytes: &[u8]) -> Result<PackageIndex> {
    read(bytes, |root| {
        let listed = elements(root, "versioning/versions/version")
            .into_iter()
            .map(text_of);
        let versions = BTreeSet::from_iter(listed.filter(|version| is_segment(version)));
        let updated = Some(text_at(root, "versioning/lastUpdated"))
            .filter(|it| it.len() == 14)
            .unwrap_or_default();
        let metadata = to_metadata(&VersionMetadata {
            updated,
            ..VersionMetadata::default()
        })?;
        let aliases = ["latest", "release"]
            .map(|it| (it.to_owned(), text_at(root, &format!("versioning/{it}"))));
        let aliases = aliases
            .into_iter()
            .filter(|(_, version)| versions.contains(version))
            .collect();
        let release = |version| Release {
            version,
            metadata: metadata.clone(),
            ..Release::default()
        };
        Ok(PackageIndex {
            name,
            aliases,
            releases: versions.into_iter().map(release).collect(),
        })
    })
}

/// Reads an upstream's plugins of a group.
pub(super) fn parse_plugins(bytes: &[u8]) -> Result<Vec<Plugin>> {
    read(bytes, |root| {
        let plugins = elements(root, "plugins/plugin")
            .into_iter()
            .map(|it| Plugin {
                name: text_at(it, "name"),
                prefix: text_at(it, "prefix"),
                artifact: text_at(it, "artifactId"),
            });
        Ok(plugins
            .filter(|it| is_segment(&it.artifact) && !it.prefix.is_empty())
            .collect())
    })
}

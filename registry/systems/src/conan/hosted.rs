//! Reading and removing the revisions of local packages.

use std::collections::BTreeMap;

use registry_common::parse::from_metadata;
use registry_protocol::{Context, PackageIndex, Release, ReleaseFile, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::reference::{MANIFEST, Reference, Revision};

/// The directory of a stored version's binaries.
const BINARIES: &str = "packages/";

/// The most files that one batch removes.
const REMOVED_FILES: usize = 100;

/// The metadata of a stored file.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct FileMetadata {
    /// The text of a `conaninfo.txt`.
    pub(super) info: String,
    /// The SHA-256 of a manifest's entries, without its time.
    pub(super) entries: String,
}

/// Returns the stored versions of a recipe with their revisions, complete or not.
fn releases<'a>(package: &'a PackageIndex, version: &str) -> Vec<(&'a str, &'a Release)> {
    let with_revision =
        |it: &'a Release| Some((it.version.strip_prefix(version)?.strip_prefix('#')?, it));
    let current = package.releases.iter().filter(|it| !is_replaced(it));
    current.filter_map(with_revision).collect()
}

/// Whether a revision was restored as `REVISION~deleted-ID`, which no client can ask for.
pub(super) fn is_replaced(release: &Release) -> bool {
    release.version.contains('~')
}

pub(super) fn has_version(package: &PackageIndex, version: &str) -> bool {
    !releases(package, version).is_empty()
}

/// Returns the package ID, the revision and the manifest of each complete binary.
fn binaries(release: &Release) -> impl Iterator<Item = (&str, &str, &ReleaseFile)> {
    release.files.iter().filter_map(|file| {
        let (id, rest) = file.name.strip_prefix(BINARIES)?.split_once('/')?;
        let (revision, name) = rest.split_once('/')?;
        (name == MANIFEST).then_some((id, revision, file))
    })
}

/// Returns the complete revisions, newest first.
pub(super) fn revisions(package: &PackageIndex, reference: &Reference<'_>) -> Vec<Revision> {
    let revision = |id: &str, manifest: &ReleaseFile, is_withdrawn| Revision {
        id: id.to_owned(),
        time: manifest.published.unwrap_or_default(),
        is_withdrawn,
    };
    let mut found = Vec::new();
    for (id, release) in releases(package, reference.version) {
        match (reference.binary, release.file(MANIFEST)) {
            (None, Some(manifest)) => found.push(revision(id, manifest, release.is_yanked())),
            (Some((recipe, binary)), Some(_)) if recipe == id => {
                let own = binaries(release).filter(|it| it.0 == binary);
                found.extend(own.map(|(_, id, manifest)| revision(id, manifest, false)));
            }
            _ => {}
        }
    }
    found.sort_by_key(|it| it.time);
    found.reverse();
    found
}

/// Records the use of the recipe revision that a request names, or else of the latest one.
pub(super) fn note_use(
    context: &Context,
    package: &PackageIndex,
    reference: &Reference<'_>,
    path: &[&str],
) {
    let revision = match (reference.binary, path) {
        (Some((recipe, _)), _) => Some(recipe.to_owned()),
        (None, ["revisions", revision, ..]) => Some((*revision).to_owned()),
        (None, _) => (revisions(package, reference).into_iter())
            .find(|it| !it.is_withdrawn)
            .map(|it| it.id),
    };
    if let Some(release) = revision.and_then(|it| package.release(&reference.stored_version(&it))) {
        context.note_use(release);
    }
}

/// The files of a revision by the names that the client uses.
pub(super) type Files<'a> = BTreeMap<&'a str, &'a ReleaseFile>;

/// Returns the files of a revision, complete or not.
pub(super) fn files<'a>(
    package: &'a PackageIndex,
    reference: &Reference<'_>,
    revision: &str,
) -> Files<'a> {
    let directory = reference.stored_file(revision, "");
    let release = package.release(&reference.stored_version(revision));
    (release.into_iter().flat_map(|it| &it.files))
        .filter_map(|file| Some((file.name.strip_prefix(&directory)?, file)))
        .filter(|(name, _)| !name.starts_with(BINARIES))
        .collect()
}

/// Returns the configuration of each binary of a recipe revision, by package ID.
pub(super) fn configurations(release: &Release) -> Value {
    Value::from_iter(binaries(release).map(|(id, revision, _)| {
        let file = release.file(&format!("{BINARIES}{id}/{revision}/conaninfo.txt"));
        let metadata: FileMetadata = from_metadata(file.map_or("", |it| &it.metadata));
        (id, json!({"content": metadata.info}))
    }))
}

/// Removes one revision, or all.
pub(super) async fn remove(
    context: &Context,
    reference: &Reference<'_>,
    revision: Option<&str>,
) -> Result<()> {
    if let Some((recipe, id)) = reference.binary {
        let directory = revision.map_or(format!("{id}/"), |it| format!("{id}/{it}/"));
        return remove_binaries(context, reference, recipe, &directory).await;
    }
    let package = context.writable_package(&reference.name).await?;
    let package = package.ok_or_else(|| reference.not_found())?;
    let mut found = releases(&package, reference.version);
    found.retain(|(id, _)| revision.is_none_or(|it| it == *id));
    if found.is_empty() {
        return Err(reference.not_found());
    }
    for (_, release) in found {
        context
            .delete_version(&reference.name, &release.version)
            .await?;
    }
    Ok(())
}

/// Removes the binaries of a recipe revision that are in a directory. An empty one means all.
pub(super) async fn remove_binaries(
    context: &Context,
    reference: &Reference<'_>,
    revision: &str,
    directory: &str,
) -> Result<()> {
    let package = context.writable_package(&reference.name).await?;
    let release = (package.as_ref()).and_then(|it| it.release(&reference.stored_version(revision)));
    let release = release.ok_or_else(|| reference.not_found())?;
    let start = format!("{BINARIES}{directory}");
    let names = file_names(release, |name| name.starts_with(&start));
    if names.is_empty() && !directory.is_empty() {
        return Err(reference.not_found());
    }
    remove_files(context, &reference.name, &release.version, names).await
}

fn file_names(release: &Release, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
    let files = release.files.iter().filter(|file| is_wanted(&file.name));
    files.map(|file| file.name.clone()).collect()
}

/// Removes manifests first, so that no revision is offered without its files.
pub(super) async fn remove_files(
    context: &Context,
    name: &str,
    version: &str,
    mut files: Vec<String>,
) -> Result<()> {
    files.sort_by_key(|file| !file.ends_with(MANIFEST));
    for group in files.chunks(REMOVED_FILES) {
        context.delete_files(name, version, group).await?;
    }
    Ok(())
}

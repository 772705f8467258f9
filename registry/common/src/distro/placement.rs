//! Files in places, which are apt's `suite/component` and RPM's groups.
//!
//! The first content of a file is stored under its own name, and shared by all places that get the
//! same bytes. Another build is stored as `FILE for /PLACE`. A small marker file named `FILE in /PLACE`
//! lists a file in a place, and becomes `FILE ex /PLACE` when it is taken out, so that an address never
//! serves two contents. An upstream's file has no marker and carries a marker's name itself.

use std::cmp::Ordering;

use http::StatusCode;
use registry_protocol::{
    Context, Dependency, Details, Error, FileSource, Publication, PublishedFile, Release,
    ReleaseFile, Result, Upload,
};

const SEPARATOR: &str = " in /";

/// The most dependencies that are recorded for pages. Indexes have all of them.
const MAX_DEPENDENCIES: usize = 1000;

/// An uploaded package.
pub struct Parsed {
    /// The package's name.
    pub name: String,
    /// Its version.
    pub version: String,
    /// Its description for pages and search.
    pub details: Details,
    /// The packages that it depends on.
    pub dependencies: Vec<Dependency>,
    /// The file that indexes list.
    pub main: PublishedFile,
    /// The files that it refers to.
    pub others: Vec<PublishedFile>,
}

/// A file in a place.
pub struct Placed<'a> {
    /// The file's name without its place.
    pub name: &'a str,
    /// The place, such as a suite and component.
    pub place: &'a str,
    /// The stored file.
    pub file: &'a ReleaseFile,
}

/// Returns the name under which a version lists `file` in `place`.
pub fn placed_name(file: &str, place: &str) -> String {
    format!("{file}{SEPARATOR}{place}")
}

/// Returns the name of a place's own build of a file.
fn build_name(file: &str, place: &str) -> String {
    format!("{file} for /{place}")
}

/// Returns the name of the marker of a file that was taken out of a place.
fn tombstone_name(file: &str, place: &str) -> String {
    format!("{file} ex /{place}")
}

/// Returns the content that a file name stands for in a place.
pub fn content_in<'a>(release: &'a Release, file: &str, place: &str) -> Option<&'a ReleaseFile> {
    (release.file(&build_name(file, place))).or_else(|| release.file(file))
}

/// Returns a version's files, once for each place that they are in.
pub fn placed(release: &Release) -> impl Iterator<Item = Placed<'_>> {
    release.files.iter().filter_map(|entry| {
        let (name, place) = entry.name.split_once(SEPARATOR)?;
        let file = match entry.source {
            FileSource::Upstream(_) => entry,
            FileSource::Stored(..) => content_in(release, name, place)?,
        };
        Some(Placed { name, place, file })
    })
}

/// Returns the place and the architecture for which a marker lists a file.
pub fn placed_target(marker: &str, architecture_of: fn(&str) -> Option<&str>) -> Option<String> {
    let (file, place) = marker.split_once(SEPARATOR)?;
    Some(format!("{place} {}", architecture_of(file)?))
}

/// Publishes a package in a place. `order` tells which spellings are the same version.
#[boxed::future]
pub async fn publish(
    context: &Context,
    package: &Parsed,
    place: &str,
    order: fn(&str, &str) -> Ordering,
) -> Result<()> {
    let mut may_retry = true;
    loop {
        let existing = context.writable_package(&package.name).await?;
        let releases = existing.as_ref().map_or(&[][..], |it| &it.releases[..]);
        let release = (releases.iter()).find(|it| order(&it.version, &package.version).is_eq());
        match context.publish(plan(package, place, release)?).await {
            // A concurrent request may have stored the same file for another place.
            Err(error) if error.status == StatusCode::CONFLICT && may_retry => may_retry = false,
            result => return result,
        }
    }
}

fn plan(package: &Parsed, place: &str, existing: Option<&Release>) -> Result<Publication> {
    let (version, main) = (&package.version, &package.main.name);
    if let Some(other) = existing.filter(|it| it.version != *version) {
        return Err(Error::conflict(format!(
            "version {version} already exists as {}",
            other.version
        )));
    }
    let markers = [placed_name(main, place), tombstone_name(main, place)];
    let was_placed = existing.is_some_and(|it| markers.iter().any(|name| it.file(name).is_some()));
    let (mut files, mut stored_name) = (Vec::new(), String::new());
    for file in package.others.iter().chain([&package.main]) {
        stored_name = match existing.and_then(|release| content_in(release, &file.name, place)) {
            None => file.name.clone(),
            Some(stored) if stored.checksums.sha256 == file.upload.checksums().sha256 => {
                stored_name.clone_from(&stored.name);
                continue;
            }
            Some(_) if !was_placed => build_name(&file.name, place),
            Some(_) => {
                return Err(Error::conflict(format!(
                    "{} already exists with other content in /{place}; publish a new version",
                    file.name
                )));
            }
        };
        let new = PublishedFile::new(&stored_name, file.upload.clone());
        files.push(new.metadata(file.metadata.clone()));
    }
    // The marker names the main file's content, so an import cannot merge two builds into one place.
    let marker = Upload::from_bytes(format!("{stored_name}\n"));
    files.push(PublishedFile::new(placed_name(main, place), marker));
    let dependencies = package.dependencies.iter().take(MAX_DEPENDENCIES);
    Ok(Publication {
        name: package.name.clone(),
        version: version.clone(),
        extends: true,
        details: Some(package.details.clone()),
        dependencies: dependencies.cloned().collect(),
        files,
        ..Publication::default()
    })
}

/// Takes a file out of a place, and deletes the version if nothing else of it is in any place.
/// Until then the content stays, so that its name cannot be given to other content.
#[boxed::future]
pub async fn remove(
    context: &Context,
    (name, version): (&str, &str),
    file: &str,
    place: &str,
) -> Result<()> {
    let (package, marker) = (
        context.writable_package(name).await?,
        placed_name(file, place),
    );
    let release = package.as_ref().and_then(|it| it.release(version));
    let tombstone = tombstone_name(file, place);
    match release.filter(|it| it.file(&marker).is_some()) {
        None => Err(Error::not_found(format!("there is no file {marker}"))),
        Some(release) if placed(release).count() == 1 => {
            context.delete_version(name, version).await
        }
        Some(release) if release.file(&tombstone).is_none() => {
            context
                .retire_file(name, version, &marker, &tombstone)
                .await
        }
        Some(_) => context.delete_files(name, version, &[marker]).await,
    }
}

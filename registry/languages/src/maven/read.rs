//! Serving files, metadata, and the checksums of both.

use axum::response::Response;
use http::{HeaderValue, StatusCode};
use registry_common::parse::{MAX_MANIFEST_BYTES, from_metadata};
use registry_protocol::{
    Context, Document, Error, Freshness, Package, Release, ReleaseFile, Result, Upload,
};

use super::layout::{ALGORITHMS, Algorithm, Directory, FilePath, METADATA_FILE};
use super::metadata::{self, Plugin, VersionMetadata};

fn release<'a>(package: &'a Package, path: &FilePath) -> Result<&'a Release> {
    let missing = || Error::not_found(format!("{} has no version {}", package.name, path.version));
    package.release(&path.version).ok_or_else(missing)
}

/// Serves a file of a version. A snapshot's plain file name stands for its current build.
pub(super) async fn file(
    context: &Context,
    path: &FilePath,
    checksum: Option<Algorithm>,
) -> Result<Response> {
    let freshness = if path.is_mutable() {
        Freshness::Revalidate
    } else {
        Freshness::Immutable
    };
    let Some(package) = context.local_package(&path.name()).await? else {
        let (package, file) = context
            .upstream_file(&path.name(), &path.file, freshness)
            .await?;
        return send(
            context,
            (&package, &file),
            freshness,
            checksum,
            is_main(path, ""),
        )
        .await;
    };
    let release = release(&package, path)?;
    context.note_use(release);
    let current = || {
        let wanted = path.split(&path.file).filter(|_| path.is_mutable())?;
        let mut files = metadata::current_files(path, release).into_iter();
        let found = files
            .find(|(it, _)| (it.classifier, it.extension) == (wanted.classifier, wanted.extension));
        found.map(|(_, file)| file)
    };
    let file = current().or_else(|| release.file(&path.file));
    let file =
        file.ok_or_else(|| Error::not_found(format!("the version has no file {}", path.file)))?;
    let packaging = from_metadata::<VersionMetadata>(&release.metadata).packaging;
    send(
        context,
        (&package, file),
        freshness,
        checksum,
        is_main(path, &packaging),
    )
    .await
}

/// Whether fetching a file counts as a download of its version.
fn is_main(path: &FilePath, packaging: &str) -> bool {
    !path.is_mutable()
        && path
            .main_extension()
            .is_some_and(|extension| match extension {
                "pom" => packaging == "pom",
                extension => extension != "module" && !extension.ends_with(".asc"),
            })
}

async fn send(
    context: &Context,
    (package, file): (&Package, &ReleaseFile),
    freshness: Freshness,
    checksum: Option<Algorithm>,
    is_main: bool,
) -> Result<Response> {
    let mut response = match checksum {
        Some(algorithm) => {
            let checksums = match algorithm.of(&file.checksums).is_empty() {
                true => context.checksums_of(package, file, freshness).await?,
                false => file.checksums.clone(),
            };
            return context
                .respond(Document::text(algorithm.of(&checksums)))
                .await;
        }
        None if is_main => context.download(package, file).await?,
        None => context.serve_file(package, file, freshness).await?,
    };
    // These spare Maven and Gradle the request for a checksum file.
    for algorithm in ALGORITHMS {
        let value =
            HeaderValue::try_from(algorithm.of(&file.checksums)).map_err(Error::internal)?;
        if !value.is_empty() {
            response.headers_mut().insert(algorithm.header, value);
        }
    }
    Ok(response)
}

/// Returns metadata as a document, or its checksum.
fn document(xml: String, checksum: Option<Algorithm>) -> Document {
    match checksum {
        Some(algorithm) => Document::text(algorithm.of(&Upload::from_bytes(xml).checksums())),
        None => Document::new("text/xml", xml),
    }
}

/// Serves the metadata of a snapshot version.
pub(super) async fn snapshot(
    context: &Context,
    path: &FilePath,
    checksum: Option<Algorithm>,
) -> Result<Response> {
    let Some(package) = context.local_package(&path.name()).await? else {
        let (package, file) = context
            .upstream_file(&path.name(), METADATA_FILE, Freshness::Revalidate)
            .await?;
        return send(
            context,
            (&package, &file),
            Freshness::Revalidate,
            checksum,
            false,
        )
        .await;
    };
    context.note_use(release(&package, path)?);
    let (variant, path) = (context.path().join("/"), path.clone());
    let render = move |package: &Package, _: &_| {
        Ok(document(
            metadata::render_snapshot(&path, release(package, &path)?),
            checksum,
        ))
    };
    context.document(&package, &variant, render).await
}

/// Returns the local plugins of a group that the viewer sees, ordered by artifact.
pub(super) async fn local_plugins(context: &Context, group: &str) -> Result<Vec<Plugin>> {
    let prefix = format!("{group}:");
    let packages = context.search_all(&prefix).await?;
    let members = packages
        .iter()
        .filter(|package| package.name.starts_with(&prefix));
    let mut plugins = Vec::from_iter(members.filter_map(|package| Plugin::of(package)));
    plugins.sort_by(|a, b| a.artifact.cmp(&b.artifact));
    Ok(plugins)
}

fn is_absent(error: &Error) -> bool {
    matches!(error.status, StatusCode::NOT_FOUND | StatusCode::FORBIDDEN)
}

/// Adds the upstreams' plugins of a group, except those whose prefix is taken.
async fn add_upstream_plugins(
    context: &Context,
    group: &str,
    plugins: &mut Vec<Plugin>,
) -> Result<()> {
    // A virtual registry's patterns for the whole group match this name.
    let name = format!("{group}:{METADATA_FILE}");
    let indexes = match context
        .upstream_indexes(&name, METADATA_FILE, MAX_MANIFEST_BYTES)
        .await
    {
        Err(error) if is_absent(&error) => return Ok(()),
        indexes => indexes?,
    };
    for bytes in indexes {
        let parsed = context
            .blocking(move || metadata::parse_plugins(&bytes))
            .await;
        let failed = |error| {
            Error::new(
                StatusCode::BAD_GATEWAY,
                format!("an upstream failed: {error}"),
            )
        };
        let taken = std::collections::HashSet::<String>::from_iter(
            plugins.iter().map(|it| it.prefix.clone()),
        );
        plugins.extend(
            parsed
                .map_err(failed)?
                .into_iter()
                .filter(|it| !taken.contains(&it.prefix)),
        );
    }
    Ok(())
}

/// Serves the versions of an artifact together with the plugins of the group of the same path.
pub(super) async fn directory(
    context: &Context,
    directory: &Directory,
    checksum: Option<Algorithm>,
) -> Result<Response> {
    let (package, is_foreign) = match &directory.artifact {
        None => (Err(context.unknown_route()), true),
        Some(name) if context.merges(name) => (context.package(name).await, true),
        Some(name) => match context.local_package(name).await {
            Ok(Some(package)) => (Ok(package), false),
            Ok(None) => (context.package(name).await, true),
            Err(error) => (Err(error.clone()), !error.is_not_found()),
        },
    };
    let is_merged = directory
        .artifact
        .as_ref()
        .is_some_and(|it| context.merges(it));
    let package = match package {
        Err(error) if !is_absent(&error) && !is_merged => return Err(error),
        package => package,
    };
    let mut plugins = Vec::new();
    if let Some(group) = &directory.group {
        plugins = local_plugins(context, group).await?;
        // Upstreams do not learn the names of local packages.
        if is_foreign {
            match add_upstream_plugins(context, group, &mut plugins).await {
                Err(_) if is_merged && package.is_ok() => {}
                added => added?,
            }
        }
    }
    match package {
        Ok(package) => {
            let variant = format!("{:?} {plugins:?}", checksum.map(|it| it.extension));
            let render = move |package: &Package, _: &_| {
                Ok(document(
                    metadata::render_directory(Some(package), &plugins),
                    checksum,
                ))
            };
            context.document(&package, &variant, render).await
        }
        Err(error) if plugins.is_empty() => Err(error),
        Err(_) => {
            context
                .respond(document(
                    metadata::render_directory(None, &plugins),
                    checksum,
                ))
                .await
        }
    }
}

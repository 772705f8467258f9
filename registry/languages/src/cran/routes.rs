//! The routes of a CRAN-like repository.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::distro;
use registry_common::file_names::is_unavailable;
use registry_protocol::{Checksums, Context, Error, Freshness, Result};

use super::names::{self, SOURCES};
use super::{description, index};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let result = match (context.method(), &context.path()[..]) {
        ("PUT", [kind @ ("src" | "bin")]) => return Box::pin(upload(context, kind)).await,
        ("GET", ["src", "contrib", file]) => serve(context, SOURCES, file).await,
        ("GET", ["src", "contrib", "Archive", name, file]) => archived(context, name, file).await,
        ("GET", ["bin", platform @ .., "contrib", r_version, file]) => {
            let directory = names::binary_directory(&platform.join("/"), r_version)?;
            serve(context, &directory, file).await
        }
        ("GET", _) => Err(context.unknown_route()),
        _ => return Err(context.unknown_route()),
    };
    match result {
        // A remote also has the upstream's indexes and the files that they do not list.
        Err(error) if error.is_not_found() && context.is_mirror() => {
            (context.mirror(Freshness::Revalidate, Checksums::default())).await
        }
        result => result,
    }
}

async fn serve(context: &Context, directory: &str, file: &str) -> Result<Response> {
    if matches!(file, "PACKAGES" | "PACKAGES.gz" | "PACKAGES.rds") {
        if context.is_mirror() {
            // The upstream's own index also lists what is not cached.
            let copy = context
                .mirror(Freshness::Revalidate, Checksums::default())
                .await;
            if !context.is_mirror_in_outage().await {
                return copy;
            }
        }
        let own = directory.to_owned();
        let render = context.catalog_file((directory, ""), file, move |catalog, _| {
            index::render(catalog, &own)
        });
        return render.await;
    }
    let stem = file.strip_suffix(names::extension(directory));
    let (name, version) =
        (stem.and_then(|it| it.split_once('_'))).ok_or_else(|| context.unknown_route())?;
    let package = context.catalog_package(directory, name).await?;
    let stored = names::stored_name(directory, name, version);
    let found = package.release(version).and_then(|it| it.file(&stored));
    let found =
        found.ok_or_else(|| Error::not_found(format!("there is no {file} in {directory}")))?;
    context.download(&package, found).await
}

/// Serves any version of a source package. An upstream's index does not list its archived ones.
async fn archived(context: &Context, name: &str, file: &str) -> Result<Response> {
    if file.split_once('_').is_none_or(|(start, _)| start != name) {
        return Err(context.unknown_route());
    }
    match serve(context, SOURCES, file).await {
        Err(error) if is_unavailable(&error) => {
            let found = context.find_upstream_file(name, file, Freshness::Immutable, false);
            let (package, file) = Box::pin(found).await?;
            context.download(&package, &file).await
        }
        result => result,
    }
}

async fn upload(context: &Context, kind: &str) -> Result<Response> {
    let upload = distro::single(distro::receive(context).await?)?;
    let query = |name| context.query(name).unwrap_or_default();
    let directory = match kind {
        "bin" => names::binary_directory(&query("platform"), &query("rversion"))?,
        _ => SOURCES.to_owned(),
    };
    let publication = context
        .blocking(move || description::read(upload, &directory))
        .await?;
    let (version, key) = (
        &publication.version,
        names::parse_version(&publication.version),
    );
    let existing = context.writable_package(&publication.name).await?;
    let mut versions = existing
        .iter()
        .flat_map(|it| &it.releases)
        .map(|it| &it.version);
    if let Some(other) = versions.find(|it| *it != version && names::parse_version(it) == key) {
        return Err(Error::conflict(format!(
            "version {version} already exists as {other}"
        )));
    }
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}

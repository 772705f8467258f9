//! The routes of uploads, indexes and files.

use axum::response::{IntoResponse, Response};
use http::{StatusCode, header};
use registry_protocol::{
    Context, Error, Freshness, IndexFiles, Package, ReleaseFile, Result, Site,
};

use super::names::{FileName, PROVENANCE_SUFFIX, distribution_of, parse_version, project_of};
use super::{PyPi, audit, index, upload};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("POST", [] | ["legacy"]) => publish(context).await,
        ("GET", ["simple"]) => root(context).await,
        ("GET", ["simple", name]) => {
            let (media_type, package) = (media_type(context)?, context.package(name).await?);
            let render =
                move |package: &Package, site: &Site| index::project(package, site, media_type);
            context.document(&package, media_type, render).await
        }
        ("GET", ["files", name, version, file]) => by_version(context, name, version, file).await,
        ("GET", ["integrity", name, version, file, "provenance"]) => {
            by_version(
                context,
                name,
                version,
                &format!("{file}{PROVENANCE_SUFFIX}"),
            )
            .await
        }
        ("GET", ["packages", sha256, file]) => by_hash(context, sha256, file).await,
        ("GET", ["pypi", name, "json"]) => api(context, name, None).await,
        ("GET", ["pypi", name, version, "json"]) => api(context, name, Some(version)).await,
        _ => Err(context.unknown_route()),
    }
}

async fn publish(context: &Context) -> Result<Response> {
    let form = context.multipart().await?;
    let mut publication = context.blocking(move || upload::parse_form(&form)).await?;
    // A second spelling of a file's name would replace its content for installers.
    let parse = |file: &str| FileName::parse(&publication.name, file);
    let new = parse(&publication.files[0].name);
    if let Some(package) = context.writable_package(&publication.name).await?
        && let Ok(at) = find_release(&package, &publication.version)
        && let Some(file) = (package.releases[at].files.iter()).find(|it| parse(&it.name) == new)
    {
        let sent = &publication.files[0];
        if sent.name != file.name || sent.upload.checksums().sha256 != file.checksums.sha256 {
            return Err(Error::conflict(format!(
                "the file {} already exists; a version has one source distribution, and one wheel for \
                 each set of tags",
                file.name
            )));
        }
        // As on PyPI, the same file can be sent again, so that a failed release can be repeated.
        let release = &package.releases[at];
        publication
            .files
            .retain(|it| release.file(&it.name).is_none());
        if publication.files.is_empty() {
            return Ok(StatusCode::OK.into_response());
        }
    }
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}

fn media_type(context: &Context) -> Result<&'static str> {
    // An unescaped `+` in a query is a space.
    let format = context.query("format").map(|it| it.replace(' ', "+"));
    let accept = format.as_deref().or(context.header(header::ACCEPT));
    index::negotiate(accept.unwrap_or_default()).ok_or_else(|| {
        let message = format!("the index is served as text/html or {}", index::JSON);
        Error::new(StatusCode::NOT_ACCEPTABLE, message)
    })
}

async fn root(context: &Context) -> Result<Response> {
    const PATH: &str = "simple";
    let media_type = media_type(context)?;
    let response = context.catalog_file(("", media_type), PATH, move |catalog, site| {
        let document = index::root(catalog, site, media_type)?;
        Ok(IndexFiles::from([(PATH.to_owned(), document)]))
    });
    response.await
}

/// Returns the position of a version in any spelling.
fn find_release(package: &Package, version: &str) -> Result<usize> {
    let releases = || package.releases.iter();
    let equal = || {
        let wanted = parse_version(version).ok()?;
        releases().position(|it| parse_version(&it.version).is_ok_and(|it| it == wanted))
    };
    (releases()
        .position(|it| it.version == version)
        .or_else(equal))
    .ok_or_else(|| Error::not_found(format!("{} has no version {version}", package.name)))
}

async fn send(
    context: &Context,
    package: &Package,
    file: Option<&ReleaseFile>,
) -> Result<Response> {
    let file = file.ok_or_else(|| Error::not_found("file not found"))?;
    match distribution_of(&file.name).is_some() {
        true => {
            context
                .serve_file(package, file, Freshness::Immutable)
                .await
        }
        false => context.download(package, file).await,
    }
}

/// Serves a distribution, or its metadata, by the distribution's SHA-256.
async fn by_hash(context: &Context, sha256: &str, file: &str) -> Result<Response> {
    let distribution = distribution_of(file).unwrap_or(file);
    let project = project_of(distribution).ok_or_else(|| context.unknown_route())?;
    let package = context.package(&project).await?;
    let found = (package.file(distribution))
        .filter(|(_, it)| it.checksums.sha256.eq_ignore_ascii_case(sha256))
        .and_then(|(release, _)| release.file(file));
    send(context, &package, found).await
}

async fn api(context: &Context, name: &str, version: Option<&str>) -> Result<Response> {
    let package = context.package(name).await?;
    let wanted = version.map(|it| find_release(&package, it)).transpose()?;
    let release = match wanted {
        Some(at) => package.releases.get(at),
        None => package.latest(&PyPi).or(package.releases.last()),
    };
    let release = release
        .ok_or_else(|| Error::not_found("the project has no versions"))?
        .clone();
    context.note_use(&release);
    let found = Box::pin(audit::vulnerabilities(context, &package, &release)).await?;
    let variant = format!("api {wanted:?} {found:?}");
    let response = context.document(&package, &variant, move |package, site| {
        index::api(package, site, &release, wanted.is_none(), found)
    });
    response.await
}

async fn by_version(context: &Context, name: &str, version: &str, file: &str) -> Result<Response> {
    let package = context.package(name).await?;
    let release = &package.releases[find_release(&package, version)?];
    send(context, &package, release.file(file)).await
}

/// Returns the path of a file by its name alone, since other servers keep it in directories of their own.
pub(super) fn translate(path: &[&str]) -> Option<Vec<String>> {
    let file = path.last().filter(|_| path[0] != "files")?;
    let distribution = distribution_of(file).unwrap_or(file);
    let project = project_of(distribution)?;
    let version = FileName::parse(&project, distribution)?.version.to_string();
    Some(vec![
        "files".to_owned(),
        project,
        version,
        (*file).to_owned(),
    ])
}

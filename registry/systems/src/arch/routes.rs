//! The routes of a pacman repository. Each starts with a repository of any number of segments.

use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::{StatusCode, header};
use registry_common::distro::{self, checksum, is_word, placed};
use registry_common::parse::from_metadata;
use registry_protocol::{
    Checksums, Context, Document, Error, FileSource, Freshness, Package, ReleaseFile, Result,
    encode_segment,
};

use super::database::{Database, SIGNATURE_TYPE};
use super::entry::Entry;
use super::names::{self, FileName};
use super::package;

const CUT_WARNING: &str =
    "warning: the list of files is too long, so pacman -F does not find them\n";

/// A first segment that makes a request need credentials. pacman sends them only after a challenge,
/// so without it a database of public and private packages would list only the public ones.
pub(super) const PRIVATE: &str = "_private";

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let path = context.path();
    let [PRIVATE, rest @ ..] = &path[..] else {
        return route(context, &path).await;
    };
    context.user_name()?;
    if context.method() == "GET" && context.is_mirror() {
        // A remote passes the whole path on. A relative address keeps the client's credentials.
        let segments = Vec::from_iter(rest.iter().map(|it| encode_segment(it)));
        let location = "../".repeat(rest.len()) + &segments.join("/");
        return Ok((StatusCode::FOUND, [(header::LOCATION, location)]).into_response());
    }
    route(context, rest).await
}

async fn route(context: &Context, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", ["repository.key"]) => distro::repository_key(context).await,
        ("GET", [.., file]) if context.is_mirror() => {
            let freshness = match file.contains(".pkg.tar") {
                true => Freshness::Immutable,
                false => Freshness::Revalidate,
            };
            context.mirror(freshness, Checksums::default()).await
        }
        ("GET", [repository @ .., architecture, file]) if is_word(architecture, "_") => {
            let database = Database {
                repository: names::check_repository(repository)?,
                architecture: (*architecture).to_owned(),
                kind: "db".to_owned(),
            };
            match FileName::parse(file.strip_suffix(".sig").unwrap_or(file)) {
                Some(name) => download(context, &database, name, file.ends_with(".sig")).await,
                None => serve_database(context, database, file).await,
            }
        }
        ("PUT", repository) => Box::pin(upload(context, repository)).await,
        ("DELETE", [repository @ .., name, version, architecture]) => {
            let (repository, build) = (repository.join("/"), (*name, *version, *architecture));
            let file = find_build(context, &repository, build).await?;
            let file =
                file.ok_or_else(|| Error::not_found("the repository has no such package"))?;
            distro::remove(context, (name, version), &file, &repository).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

/// Serves `NAME.KIND[.tar.gz][.sig]`, in which the client's configuration chooses the name.
async fn serve_database(context: &Context, mut database: Database, file: &str) -> Result<Response> {
    let (rest, suffix) = file
        .strip_suffix(".sig")
        .map_or((file, ""), |it| (it, ".sig"));
    let rest = rest.strip_suffix(".tar.gz").unwrap_or(rest);
    let Some((name, kind @ ("db" | "files"))) = rest.rsplit_once('.') else {
        return Err(context.unknown_route());
    };
    let path = match checksum(name) {
        Some(_) => format!("{name}.{kind}{suffix}"),
        None => format!("{kind}{suffix}"),
    };
    kind.clone_into(&mut database.kind);
    let (signer, section) = (context.signer().await?, database.section());
    let key = signer.fingerprint();
    let response = context.catalog_file((&section, &key), &path, move |catalog, _| {
        database.render(catalog, &signer)
    });
    let response = response.await?;
    // pacman asks for the signature beside the address that it was redirected to.
    let is_pacman =
        (context.header(header::USER_AGENT)).is_some_and(|it| it.starts_with("pacman/"));
    Ok(
        match response.headers().get(header::CONTENT_LOCATION).cloned() {
            Some(lasting) if is_pacman => {
                (StatusCode::FOUND, [(header::LOCATION, lasting)]).into_response()
            }
            _ => response,
        },
    )
}

async fn download(
    context: &Context,
    database: &Database,
    name: FileName<'_>,
    is_signature: bool,
) -> Result<Response> {
    let package = context
        .catalog_package(&database.section(), name.name)
        .await?;
    let (text, release) = (name.text()?, package.release(name.version));
    let mut files = release
        .filter(|_| database.covers(name))
        .into_iter()
        .flat_map(placed);
    let found = files.find(|it| it.place == database.repository && it.name == text);
    let file = found
        .ok_or_else(|| Error::not_found(format!("the repository has no {text}")))?
        .file;
    match is_signature {
        true => Box::pin(signature(context, &package, file)).await,
        false => context.download(&package, file).await,
    }
}

async fn signature(context: &Context, package: &Package, file: &ReleaseFile) -> Result<Response> {
    let entry: Entry = from_metadata(&file.metadata);
    let is_usable = entry.is_signed_for(&context.signer().await?.fingerprint());
    let stored = STANDARD.decode(entry.get("PGPSIG")).ok();
    match (
        stored.filter(|it| is_usable && !it.is_empty()),
        &file.source,
    ) {
        (Some(bytes), _) => context.respond(Document::new(SIGNATURE_TYPE, bytes)).await,
        (None, FileSource::Stored(..)) => context.file_signature(file).await,
        (None, FileSource::Upstream(location)) => {
            let file = ReleaseFile {
                name: format!("{location}.sig"),
                source: FileSource::Upstream(format!("{location}.sig")),
                ..ReleaseFile::default()
            };
            context
                .serve_file(package, &file, Freshness::Immutable)
                .await
        }
    }
}

/// Returns the name of a repository's file for a name, version and architecture, in any compression.
async fn find_build(
    context: &Context,
    repository: &str,
    build: (&str, &str, &str),
) -> Result<Option<String>> {
    let (name, version, architecture) = build;
    let package = context.writable_package(name).await?;
    let mut files = package
        .iter()
        .filter_map(|it| it.release(version))
        .flat_map(placed);
    let is_build = |name| FileName::parse(name).is_some_and(|it| it.architecture == architecture);
    let found = files.find(|it| it.place == repository && is_build(it.name));
    Ok(found.map(|it| it.name.to_owned()))
}

async fn upload(context: &Context, repository: &[&str]) -> Result<Response> {
    let upload = distro::single(distro::receive(context).await?)?;
    let repository = names::check_repository(repository)?;
    // An owner that the viewer cannot see has no key for the viewer, who may not write there either.
    let signer = context
        .signer()
        .await
        .map_err(|error| match error.is_not_found() {
            true => Error::forbidden("you may not write packages here"),
            false => error,
        })?;
    let now = context.now();
    let (parsed, is_cut) = context
        .blocking(move || package::read(upload, &signer, now))
        .await?;
    if let Some(it) = FileName::parse(&parsed.main.name)
        && let Some(other) =
            find_build(context, &repository, (it.name, it.version, it.architecture)).await?
    {
        return Err(Error::conflict(format!(
            "{other} already exists in this repository"
        )));
    }
    distro::publish(context, &parsed, &repository, names::compare).await?;
    Ok((StatusCode::CREATED, if is_cut { CUT_WARNING } else { "" }).into_response())
}

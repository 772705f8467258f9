//! The routes of apk repositories, which are below `BRANCH/REPOSITORY/ARCHITECTURE`.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::distro;
use registry_protocol::{Context, Document, Error, Freshness, OrInvalid, Result};

use super::index::{self, Section};
use super::{is_architecture, is_name, package, streams, version};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("GET", ["key"]) => key(context).await,
        ("GET", [.., file]) if context.is_mirror() => {
            let freshness = match file.ends_with(".apk") {
                true => Freshness::Immutable,
                false => Freshness::Revalidate,
            };
            context.mirror(freshness, <_>::default()).await
        }
        ("PUT", [branch, repository]) => {
            let upload = distro::single(distro::receive(context).await?)?;
            let (place, branch) = (place(branch, repository)?, (*branch).to_owned());
            let parsed = context
                .blocking(move || package::read(upload, &branch))
                .await?;
            distro::publish(context, &parsed, &place, version::compare).await?;
            Ok(StatusCode::CREATED.into_response())
        }
        (method @ ("GET" | "DELETE"), [branch, repository, architecture, file])
            if is_architecture(architecture) =>
        {
            let path = format!("{}/{architecture}", place(branch, repository)?);
            match (method, *file) {
                ("GET", index::FILE) => get_index(context, path).await,
                ("GET", _) => download(context, &path, file).await,
                _ => {
                    let (section, package) = (Section::of(&path), split_file_name(file)?);
                    let file = section.stored_name(package, architecture);
                    distro::remove(context, package, &file, section.place).await?;
                    Ok(StatusCode::NO_CONTENT.into_response())
                }
            }
        }
        _ => Err(context.unknown_route()),
    }
}

fn place(branch: &str, repository: &str) -> Result<String> {
    let place = (is_name(branch) && is_name(repository)).then(|| format!("{branch}/{repository}"));
    place.or_invalid("invalid branch or repository: use letters, digits and '+-._'")
}

fn missing(file: &str) -> Error {
    Error::not_found(format!("there is no file {file} here"))
}

/// Returns the name and version in `NAME-VERSION.apk`. A version has at most one hyphen.
fn split_file_name(file: &str) -> Result<(&str, &str)> {
    let stem = file.strip_suffix(".apk").unwrap_or_default();
    let splits = stem.rmatch_indices('-').take(2);
    let mut readings = splits.map(|(at, _)| (&stem[..at], &stem[at + 1..]));
    (readings.find(|(_, it)| version::is_valid(it))).ok_or_else(|| missing(file))
}

async fn key(context: &Context) -> Result<Response> {
    if context.is_mirror() {
        return Err(Error::not_found(
            "a remote serves its upstream's signatures, so install the upstream's own key",
        ));
    }
    let signer = context.rsa_signer().await?;
    // During a rotation both keys sign, so a client needs only the newer one.
    let signer = signer.next_key().unwrap_or(&signer);
    let disposition = format!("attachment; filename=\"{}\"", streams::key_name(signer));
    let key = Document::new("application/x-pem-file", signer.public_key());
    (context.respond(key.header("content-disposition", &disposition))).await
}

async fn get_index(context: &Context, path: String) -> Result<Response> {
    let (signer, section) = (context.rsa_signer().await?, path.clone());
    let next = signer.next_key().map(|key| key.fingerprint());
    let keys = signer.fingerprint() + &next.unwrap_or_default();
    context
        .catalog_file((&section, &keys), index::FILE, move |catalog, _| {
            index::render(catalog, &path, &signer)
        })
        .await
}

async fn download(context: &Context, path: &str, file: &str) -> Result<Response> {
    let (name, version) = split_file_name(file)?;
    let package = context.catalog_package(path, name).await?;
    let found = (package.release(version)).and_then(|it| Section::of(path).find(name, it));
    (context.download(&package, found.ok_or_else(|| missing(file))?.file)).await
}

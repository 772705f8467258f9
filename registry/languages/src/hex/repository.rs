//! The files from which clients install.

use std::sync::Arc;

use axum::response::Response;
use registry_protocol::{Context, Document, Error, Freshness, Result, RsaSigner};

use super::{index, repository_name};

/// The list of Hex's own releases. Mix requests it from `hexpm` without a token, and reports an
/// error if it is missing.
pub(super) const UPDATE_CHECK: &[&str] = &["installs", "hex-1.x.csv"];

/// Splits `keys/FINGERPRINT` off a path. An index has one signature and a client one key, so during a
/// rotation each key needs an address of its own.
pub(super) fn split_key<'a>(path: &'a [&'a str]) -> (Option<&'a str>, &'a [&'a str]) {
    match path {
        ["keys", fingerprint, rest @ ..] => (Some(*fingerprint), rest),
        path => (None, path),
    }
}

/// Returns the key that the address names, or else the current one.
async fn signer(context: &Context, pinned: Option<&str>) -> Result<Arc<RsaSigner>> {
    let current = context.rsa_signer().await?;
    let next = current.next_key().cloned();
    let mut keys = [current].into_iter().chain(next);
    let found = keys.find(|key| pinned.is_none_or(|it| it == key.fingerprint()));
    found.ok_or_else(|| {
        Error::not_found("the key in this address is not in use; set up the repository again")
    })
}

pub(super) async fn get(context: &Context, path: &[&str]) -> Result<Response> {
    let (pinned, path) = split_key(path);
    let repository = repository_name(&context.site().url, &context.site().label);
    match (path, context.mirror_key()) {
        (UPDATE_CHECK, _) => context.respond(Document::text("")).await,
        (["public_key"], Some(key)) => context.respond(Document::text(key.to_owned())).await,
        (["tarballs", file], _) => download(context, file).await,
        _ if context.is_mirror() => (context.mirror(Freshness::Revalidate, <_>::default())).await,
        (["public_key"], _) => {
            let key = signer(context, pinned).await?.public_key();
            context.respond(Document::text(key)).await
        }
        ([file @ ("names" | "versions")], _) => {
            let signer = signer(context, pinned).await?;
            context
                .catalog_file(("", &signer.fingerprint()), file, move |catalog, _| {
                    index::render_lists(catalog, repository, &signer)
                })
                .await
        }
        (["packages", name], _) => {
            let (package, signer) = (context.package(name).await?, signer(context, pinned).await?);
            context
                .document(&package, &signer.fingerprint(), move |package, _| {
                    index::render_package(package, repository, &signer)
                })
                .await
        }
        (["docs", file], _) if file.ends_with(".tar.gz") => {
            let package = context.package(package_of(file)).await?;
            let (_, file) = package.file(file).ok_or_else(|| missing(file))?;
            (context.serve_file(&package, file, Freshness::Revalidate)).await
        }
        _ => Err(context.unknown_route()),
    }
}

/// Returns the name in `NAME-VERSION`. A name has no hyphen.
fn package_of(file: &str) -> &str {
    file.split('-').next().unwrap_or_default()
}

fn missing(file: &str) -> Error {
    Error::not_found(format!("there is no file {file}"))
}

async fn download(context: &Context, file: &str) -> Result<Response> {
    let package = match context.package(package_of(file)).await {
        // A remote also serves an upstream whose index only the client can verify.
        Err(_) if context.is_mirror() => {
            return context.mirror(Freshness::Revalidate, <_>::default()).await;
        }
        found => found?,
    };
    let found = package.file(file).filter(|_| file.ends_with(".tar"));
    let (_, file) = found.ok_or_else(|| missing(file))?;
    context.download(&package, file).await
}

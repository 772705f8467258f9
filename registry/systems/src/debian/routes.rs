//! The routes of an apt repository.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::distro::{self, content_in, placed};
use registry_common::parse::from_metadata;
use registry_protocol::{Checksums, Context, Error, Freshness, OrInvalid, Result};

use super::control::Metadata;
use super::names::{self, SOURCE};
use super::upstream::{DEFAULT_ARCHITECTURES, Section};
use super::{index, package};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let full_path = context.path();
    let (architectures, path) = match &full_path[..] {
        ["arch", list, rest @ ..] => (*list, rest),
        path => (DEFAULT_ARCHITECTURES, path),
    };
    let section = |suite: &str| Section::new(suite, architectures);
    match (context.method(), path) {
        ("GET", ["repository.key"]) => distro::repository_key(context).await,
        ("GET", [_, ..]) if context.is_mirror() => mirror(context, &full_path).await,
        ("GET", ["dists", suite, .., "by-hash", "SHA256", hash]) => {
            index_file(context, section(suite)?, &format!("by-hash/{hash}")).await
        }
        ("GET", ["dists", suite, rest @ ..]) => {
            index_file(context, section(suite)?, &rest.join("/")).await
        }
        ("GET", ["pool", suite, component, file]) => {
            let mut parts = file.split('_');
            let package = (parts.next().unwrap_or(file), parts.next().unwrap_or(file));
            download(context, &section(suite)?, component, package, file).await
        }
        ("GET", ["pool", suite, component, name, version, SOURCE, file]) => {
            download(context, &section(suite)?, component, (name, version), file).await
        }
        ("PUT", ["pool", suite, component, "upload"]) => upload(context, suite, component).await,
        ("DELETE", ["pool", suite, component, name, version, architecture]) => {
            let file = names::file_name(name, version, architecture);
            let place = format!("{suite}/{component}");
            distro::remove(context, (name, version), &file, &place).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

async fn index_file(context: &Context, section: Section, path: &str) -> Result<Response> {
    let (signer, key) = (context.signer().await?, section.key());
    context
        .catalog_file((&key, &signer.fingerprint()), path, move |catalog, site| {
            index::render(catalog, &section, &site.label, &signer)
        })
        .await
}

async fn download(
    context: &Context,
    section: &Section,
    component: &str,
    (name, version): (&str, &str),
    file: &str,
) -> Result<Response> {
    let package = context.catalog_package(&section.key(), name).await?;
    let place = format!("{}/{component}", section.suite);
    let missing = || Error::not_found(format!("there is no file {file} in {place}"));
    let release = package.release(version).ok_or_else(missing)?;
    let main = match names::architecture_of(file) {
        Some(_) => file.to_owned(),
        None => names::file_name(name, version, SOURCE),
    };
    let entry = placed(release).find(|it| it.place == place && it.name == main);
    let entry = entry.ok_or_else(missing)?;
    if main == file {
        return context.download(&package, entry.file).await;
    }
    let listed = from_metadata::<Metadata>(&entry.file.metadata).files;
    let part = content_in(release, file, &place).filter(|_| listed.iter().any(|it| it == file));
    let part = part.ok_or_else(missing)?;
    (context.serve_file(&package, part, Freshness::Immutable)).await
}

async fn upload(context: &Context, suite: &str, component: &str) -> Result<Response> {
    let files = distro::receive(context).await?;
    if !names::is_segment(suite) || !names::is_segment(component) {
        return Err(Error::invalid(
            "invalid distribution or component: use letters, digits and '+-._~'",
        ));
    }
    let parsed = context.blocking(|| package::read(files)).await?;
    let place = format!("{suite}/{component}");
    distro::publish(context, &parsed, &place, names::compare).await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Serves a remote's path. Packages and files that are named by their hash never change.
async fn mirror(context: &Context, path: &[&str]) -> Result<Response> {
    let mut expected = Checksums::default();
    let is_immutable = match path {
        [.., "by-hash", algorithm, hash] => {
            let field = match *algorithm {
                "MD5Sum" => Some(&mut expected.md5),
                "SHA1" => Some(&mut expected.sha1),
                "SHA256" => Some(&mut expected.sha256),
                "SHA512" => Some(&mut expected.sha512),
                _ => None,
            };
            *field.or_invalid("unknown hash algorithm")? = (*hash).to_owned();
            true
        }
        _ => path.contains(&"pool") && !path.contains(&"dists"),
    };
    let freshness = match is_immutable {
        true => Freshness::Immutable,
        false => Freshness::Revalidate,
    };
    context.mirror(freshness, expected).await
}

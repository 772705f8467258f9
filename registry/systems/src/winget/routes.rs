//! The routes of a REST source, its installers, and publishing.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::parse::from_metadata;
use registry_protocol::{Context, Document, Error, Package, Release, Result, encode_segment};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::manifest::{sha256, text};
use super::{CUSTOM_HEADER, names, publish, search};

/// The versions of the protocol. Each adds fields, which older clients skip.
const CONTRACTS: [&str; 9] = [
    "1.0.0", "1.1.0", "1.4.0", "1.5.0", "1.6.0", "1.7.0", "1.9.0", "1.10.0", "1.12.0",
];

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match (context.method(), &context.path()[..]) {
        ("GET", ["information"]) => {
            let hash = hex::encode(Sha256::digest(&context.site().url));
            let information = json!({"Data": {
                "SourceIdentifier": format!("DevFlow.{hash:.32}"),
                "ServerSupportedVersions": CONTRACTS,
                "UnsupportedPackageMatchFields": ["Market"],
                "UnsupportedQueryParameters": ["Market"],
            }});
            context.respond(Document::json(&information)?).await
        }
        ("POST", ["manifestSearch"]) => Box::pin(search::handle(context)).await,
        ("GET", ["packageManifests", id]) => Box::pin(manifests(context, id)).await,
        ("GET", ["installers", id, version, hash, _]) => {
            let package = context.package(id).await?;
            let mut files = package
                .release(version)
                .into_iter()
                .flat_map(|it| &it.files);
            let file = files.find(|file| file.checksums.sha256 == *hash);
            context
                .download(
                    &package,
                    file.ok_or_else(|| Error::not_found("installer not found"))?,
                )
                .await
        }
        ("POST", ["upload"]) => Box::pin(upload(context)).await,
        ("DELETE", ["packageManifests" | "packages", id]) => {
            context.delete_package(id).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        ("DELETE", ["packages", id, "versions", version]) => {
            context.delete_version(id, version).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

async fn upload(context: &Context) -> Result<Response> {
    let publication = if context.is_multipart() {
        let form = context.multipart().await?;
        context.blocking(|| publish::from_form(form)).await?
    } else {
        let upload = context.upload_at_most(publish::MAX_MANIFEST_BYTES).await?;
        context
            .blocking(|| publish::from_manifests(vec![upload]))
            .await?
    };
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Returns a version's entry, which points to this registry for the installers that it serves.
async fn entry(context: &Context, package: &Package, release: &Release) -> Result<Value> {
    let mut version: Value = from_metadata(&release.metadata);
    for installer in version
        .get_mut("Installers")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let hash = sha256(installer);
        if !release
            .files
            .iter()
            .any(|file| file.checksums.sha256 == hash)
        {
            continue;
        }
        // winget names a portable program after the end of its address.
        let original = text(&installer["InstallerUrl"]).split(['?', '#']).next();
        let name = original
            .and_then(|url| url.rsplit('/').next())
            .unwrap_or_default();
        let name = percent_encoding::percent_decode_str(name).decode_utf8_lossy();
        let name = if name.contains(char::is_alphanumeric) {
            &name
        } else {
            "installer"
        };
        let path = ["installers", &package.name, &release.version, &hash, name];
        // winget sends its custom header to the source, but not with a download.
        let url = match context.header(CUSTOM_HEADER) {
            Some(_) => context.signed_url(&path).await?,
            None => format!(
                "{}/{}",
                context.site().url,
                path.map(encode_segment).join("/")
            ),
        };
        installer["InstallerUrl"] = url.into();
    }
    Ok(version)
}

/// Lists a package's versions. A missing package has null `Data`, as winget takes a 404 for a failure.
async fn manifests(context: &Context, id: &str) -> Result<Response> {
    if context.query("Market").is_some() {
        return Err(Error::invalid("the parameter Market is not supported"));
    }
    let package = match context.package(id).await {
        Err(error) if !error.is_not_found() => return Err(error),
        Err(error) if context.is_anonymous() && context.has_private_packages().await? => {
            return Err(error);
        }
        found => found.ok(),
    };
    let (wanted, mut data) = (context.query("Version"), Value::Null);
    if let Some(package) =
        package.filter(|_| context.query("Channel").is_none_or(|it| it.is_empty()))
    {
        let mut releases = Vec::from_iter(search::offered(&package));
        releases.retain(|it| {
            wanted
                .as_ref()
                .is_none_or(|wanted| names::compare(wanted, &it.version).is_eq())
        });
        let mut versions = Vec::new();
        for release in releases {
            if wanted.is_some() {
                context.note_use(release);
            }
            versions.push(entry(context, &package, release).await?);
        }
        if !versions.is_empty() {
            data = json!({"PackageIdentifier": package.name, "Versions": versions});
        }
    }
    context
        .respond(
            context
                .blocking(move || Document::json(&json!({"Data": data})))
                .await?,
        )
        .await
}

//! Service discovery, the module registry protocol, and publishing.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_protocol::{Context, Document, Error, Package, Result};
use serde_json::json;

use super::location::{HEADER, Location};
use super::{module, provider};

pub(super) async fn handle(context: &Context) -> Result<Response> {
    match &context.path()[..] {
        [".well-known", "terraform.json"] if context.method() == "GET" => {
            let site = context.site();
            let root = match site.owner.is_empty() {
                true => format!("{}/api/terraform", site.base_url),
                false => site.url.clone(),
            };
            let root = without_origin(&root);
            let services = Document::json(&json!({
                "modules.v1": format!("{root}/modules/"),
                "providers.v1": format!("{root}/providers/"),
            }))?;
            context.respond(services).await
        }
        ["modules", path @ ..] | ["api", "terraform", "modules", path @ ..] if path.len() > 3 => {
            Box::pin(handle_module(context, &path[..3].join("/"), &path[3..])).await
        }
        ["providers", path @ ..] | ["api", "terraform", "providers", path @ ..]
            if path.len() > 2 =>
        {
            let name = provider::name(path[0], path[1])?;
            Box::pin(provider::registry::handle(context, &name, &path[2..])).await
        }
        ["mirror", _, namespace, provider_type, path @ ..] => {
            let name = provider::name(namespace, provider_type)?;
            Box::pin(provider::mirror::handle(context, &name, path)).await
        }
        // Gitea keeps state files here. A client would take status 404 for an empty state.
        ["state", ..] => Err(Error::invalid(
            "this registry stores Terraform modules and providers, and no state files",
        )),
        _ => Err(context.unknown_route()),
    }
}

/// Returns a URL's path and query. Clients resolve it against the address that they used, so it is
/// right behind any proxy.
pub(super) fn without_origin(url: &str) -> &str {
    let third_slash = url.match_indices('/').nth(2);
    third_slash.map_or(url, |(at, _)| &url[at..])
}

async fn handle_module(context: &Context, name: &str, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", ["versions"]) => {
            let package = context.package(name).await?;
            let render = |package: &Package, _: &_| {
                let offered = package.releases.iter().filter(|it| !it.is_yanked());
                let versions = Vec::from_iter(offered.map(|it| json!({"version": it.version})));
                Document::json(
                    &json!({"modules": [{"source": package.name, "versions": versions}]}),
                )
            };
            context.document(&package, "versions", render).await
        }
        ("GET", [version, "download"]) => {
            let (
                package,
                Location {
                    archive,
                    mut address,
                },
            ) = locate(context, name, version).await?;
            if let Some(archive) = archive
                && let Some(directory) = archive.directory(context, &package).await?
            {
                let path = ["modules"].into_iter().chain(name.split('/'));
                let path = Vec::from_iter(path.chain([*version, archive.file.name.as_str()]));
                address = without_origin(&context.signed_url(&path).await?).to_owned();
                address.insert_str(address.find('?').unwrap_or(address.len()), &directory);
            } else {
                context.check_direct_download(&package.name)?;
            }
            Ok((StatusCode::NO_CONTENT, [(HEADER, address)]).into_response())
        }
        ("GET", [version, file_name]) => {
            let (package, location) = locate(context, name, version).await?;
            let archive = location.archive.filter(|it| it.file.name == *file_name);
            let missing = || Error::not_found(format!("{name} has no file {file_name}"));
            context
                .download_signed(&package, version, &archive.ok_or_else(missing)?.file)
                .await
        }
        ("PUT", [version]) => {
            context.check_write(name).await?;
            let (name, version) = (name.to_owned(), module::parse_version(version)?);
            let upload = context.upload().await?;
            let read = move || module::read(name, &version, upload);
            context.publish(context.blocking(read).await?).await?;
            Ok(StatusCode::CREATED.into_response())
        }
        ("DELETE", [version]) => {
            let version = version.strip_prefix('v').unwrap_or(version);
            context.delete_version(name, version).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

async fn locate(context: &Context, name: &str, version: &str) -> Result<(Package, Location)> {
    let package = context.package(name).await?;
    let release = package.release(version).inspect(|it| context.note_use(it));
    let file = release.and_then(|it| it.files.first());
    let file = file.ok_or_else(|| Error::not_found(format!("{name} has no version {version}")))?;
    let location = Location::of(context, &package, file).await?;
    Ok((package, location))
}

//! The network mirror protocol, with which a configuration keeps its providers' own addresses.

use std::collections::BTreeMap;

use axum::response::Response;
use registry_protocol::{Context, Document, Package, Release, Result, Site};
use serde_json::{Value, json};
use url::Url;

use super::upstream::Download;
use super::{Platform, archive};
use crate::terraform::routes::without_origin;

/// The hosts that clients assume for a provider without one. Both have the same namespaces.
const PUBLIC_HOSTS: [&str; 2] = ["registry.opentofu.org", "registry.terraform.io"];

/// Whether the upstream at `url`, one of `all`, is asked for the providers of `host`. A provider of
/// a private host must not be replaced by a public one of the same name.
pub(crate) fn is_upstream_of(host: &str, url: &str, all: &[&str]) -> bool {
    let has_host =
        |url: &str| Url::parse(url).is_ok_and(|it| it.authority().eq_ignore_ascii_case(host));
    has_host(url) || PUBLIC_HOSTS.contains(&host) && !all.iter().any(|it| has_host(it))
}

pub(crate) async fn handle(context: &Context, name: &str, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", ["index.json"]) => {
            let package = context.package(name).await?;
            context.document(&package, "mirror", render_versions).await
        }
        ("GET", [file]) => {
            let version = file
                .strip_suffix(".json")
                .ok_or_else(|| context.unknown_route())?;
            let package = context.package(name).await?;
            let archives =
                archives(context, &package, archive::release(&package, version)?).await?;
            context
                .respond(Document::json(&json!({"archives": archives}))?)
                .await
        }
        ("GET", [version, file]) => archive::serve(context, name, version, file).await,
        _ => Err(context.unknown_route()),
    }
}

fn render_versions(package: &Package, _: &Site) -> Result<Document> {
    let offered = package.releases.iter().filter(|it| !it.is_yanked());
    let versions = Value::from_iter(offered.map(|it| (it.version.as_str(), json!({}))));
    Document::json(&json!({"versions": versions}))
}

async fn archives(context: &Context, package: &Package, release: &Release) -> Result<Value> {
    context.note_use(release);
    let sums = match context.upstream_version(package, &release.version) {
        Some(upstream) => Download::read_any(&upstream, release).await?.sums().await?,
        None => {
            let files = release.files.iter();
            BTreeMap::from_iter(files.map(|it| (it.name.clone(), it.checksums.sha256.clone())))
        }
    };
    let (mut archives, mut directory) = (json!({}), context.path());
    directory.pop();
    let listed = Vec::from_iter(release.files.iter().map(|it| &it.name).chain(sums.keys()));
    for name in listed {
        let Some(platform) = Platform::of_file(name) else {
            continue;
        };
        let file = platform.file_name(&package.name, &release.version);
        let path = [&directory[..], &[release.version.as_str(), file.as_str()]].concat();
        let url = context.signed_url(&path).await?;
        let hashes = Vec::from_iter(sums.get(name).map(|sum| format!("zh:{sum}")));
        archives[format!("{}_{}", platform.os, platform.arch)] =
            json!({"url": without_origin(&url), "hashes": hashes});
    }
    Ok(archives)
}

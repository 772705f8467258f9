//! Reading the versions of an upstream's module.

use std::collections::BTreeSet;

use registry_common::parse;
use registry_protocol::{Fetch, OrInvalid, PackageIndex, Release, Result, Upstream};
use serde_json::Value;
use url::Url;

use super::location::upstream_file;
use super::module::parse_version;

/// Returns a package's address in one of an upstream's services, unless it only has the other.
pub(super) async fn discover(
    upstream: &Upstream,
    service: &str,
    name: &str,
) -> Result<Option<Url>> {
    let discovery = format!("{}/.well-known/terraform.json", upstream.url());
    let services = upstream.get(upstream.root_index(&discovery)).await?;
    let services = services.or_invalid("it has no .well-known/terraform.json")?;
    let read = move || parse::json_listing::<Value>("its terraform.json", &services);
    let services = upstream.blocking(read).await?;
    let Some(root) = services[service].as_str() else {
        let other = services["modules.v1"]
            .as_str()
            .or(services["providers.v1"].as_str());
        return other
            .map(|_| None)
            .or_invalid("it serves no modules or providers");
    };
    let package = format!("{}/{name}", root.trim_end_matches('/'));
    let package = Url::parse(&discovery).and_then(|url| url.join(&package));
    package
        .map(Some)
        .or_invalid(&format!("its address for {service} is invalid"))
}

pub(super) async fn fetch_module(upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
    let Some(module) = discover(upstream, "modules.v1", name).await? else {
        return Ok(None);
    };
    let list = Fetch::index(format!("{module}/versions"));
    let (Some(list), name) = (upstream.get(list).await?, name.to_owned()) else {
        return Ok(None);
    };
    let read = move || {
        let list: Value = parse::json_listing("its list of versions", &list)?;
        let versions = list["modules"][0]["versions"].as_array().into_iter();
        let versions = versions.flatten().filter_map(|it| it["version"].as_str());
        let versions = BTreeSet::from_iter(versions.filter_map(|it| parse_version(it).ok()));
        let releases = versions.iter().map(|version| Release {
            version: version.to_string(),
            files: vec![upstream_file(
                "download",
                format!("{module}/{version}/download"),
            )],
            ..Release::default()
        });
        Ok(Some(PackageIndex {
            name,
            releases: releases.collect(),
            ..PackageIndex::default()
        }))
    };
    upstream.blocking(read).await
}

//! Vulnerability data: the list that a restore downloads, and the entries of registrations.
//!
//! Clients match the list themselves, so no upstream learns a name.

use std::collections::{BTreeMap, HashSet};
use std::ops::Bound::{self, Excluded, Included, Unbounded};

use async_trait::async_trait;
use axum::response::Response;
use registry_common::parse::{format_time, from_metadata};
use registry_protocol::{
    Advisory, Context, Document, Inspector, OrInvalid, RequestedVersion, Result, Upstream,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::NuGet;
use super::manifest::Manifest;
use super::upstream::{get, resource, service_index};

pub(super) const RESOURCE: &str = "VulnerabilityInfo/6.7.0";

/// The most pages of an upstream's list, as in the protocol.
const MAX_PAGES: usize = 16;

#[derive(Serialize, Deserialize)]
struct Entry {
    url: String,
    severity: u8,
    versions: String,
}

#[async_trait]
impl Inspector for NuGet {
    fn ecosystem(&self) -> &'static str {
        "NuGet"
    }

    fn is_metadata(&self, file_name: &str) -> bool {
        // A version can end like this too, and is the last segment of V2's downloads.
        file_name.ends_with(".nuspec") && super::names::Version::parse(file_name).is_none()
    }

    fn lists_licenses(&self) -> bool {
        true
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        let manifest: Manifest = from_metadata(version.metadata());
        let stated = [manifest.license_expression, manifest.license_url];
        Ok(Vec::from_iter(stated.into_iter().find(|it| !it.is_empty())))
    }
}

fn severity(advisory: &Advisory) -> u8 {
    match advisory.severity {
        "critical" => 3,
        "high" => 2,
        "medium" => 1,
        _ => 0,
    }
}

fn range((lower, upper): &(Bound<String>, Bound<String>)) -> String {
    let start = match (lower, upper) {
        (Included(at), _) => format!("[{at}"),
        (Excluded(at), _) => format!("({at}"),
        (Unbounded, Unbounded) => "[0.0.0-0".to_owned(),
        (Unbounded, _) => "(".to_owned(),
    };
    match upper {
        Included(at) => format!("{start}, {at}]"),
        Excluded(at) => format!("{start}, {at})"),
        Unbounded => format!("{start}, )"),
    }
}

/// Whether clients can read an interval. One that they cannot would make them drop the whole list.
fn is_valid((lower, upper): &(Bound<String>, Bound<String>)) -> bool {
    [lower, upper].into_iter().all(|bound| match bound {
        Included(at) | Excluded(at) => super::names::Version::parse(at).is_some(),
        Unbounded => true,
    })
}

async fn address(upstream: &Upstream) -> Result<Option<String>> {
    Ok(resource(&service_index(upstream).await?, RESOURCE))
}

/// Whether the service index lists the resource. It does if an upstream cannot be asked, so that
/// the client warns of the missing audit.
pub(super) async fn is_offered(context: &Context) -> Result<bool> {
    if context.advisory_revision().await?.is_some() {
        return Ok(true);
    }
    for upstream in context.upstreams_before_sign_in().await? {
        if upstream.briefly(address(&upstream)).await != Ok(None) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn relayed(upstream: &Upstream) -> Result<Option<Vec<(String, Vec<Entry>)>>> {
    const INVALID: &str = "its vulnerability data is missing or invalid";
    let Some(url) = address(upstream).await? else {
        return Ok(None);
    };
    let index = get(upstream, &url).await?.unwrap_or_default();
    let pages = (index.as_array()).filter(|it| (1..=MAX_PAGES).contains(&it.len()));
    let mut all = Vec::new();
    for page in pages.or_invalid(INVALID)? {
        let page = get(upstream, page["@id"].as_str().or_invalid(INVALID)?).await?;
        if page != Some(json!([])) {
            let page = BTreeMap::<String, Vec<Entry>>::deserialize(page.unwrap_or_default());
            all.extend(page.or_invalid(INVALID)?);
        }
    }
    Ok(Some(all))
}

async fn render(context: &Context) -> Result<Document> {
    let own = context.advisories(None).await?;
    let (mut is_known, mut lists) = (own.is_some(), Vec::new());
    for upstream in context.upstreams() {
        let found = match own {
            Some(_) => upstream.briefly(relayed(&upstream)).await.ok().flatten(),
            None => (relayed(&upstream).await).map_err(|error| upstream.blame(error))?,
        };
        is_known |= found.is_some();
        lists.extend(found.into_iter().flatten());
    }
    if !is_known {
        return Err(context.no_advisories());
    }
    let merge = move || {
        let (mut page, mut seen) = (BTreeMap::<String, Vec<Entry>>::new(), HashSet::new());
        for (name, entries) in lists {
            seen.extend((entries.iter()).map(|it| (name.to_lowercase(), it.url.clone())));
            page.entry(name.to_lowercase()).or_default().extend(entries);
        }
        let own = own.iter().flatten();
        for advisory in own.filter(|it| !seen.contains(&(it.package.clone(), it.url()))) {
            let intervals = advisory.intervals.iter().filter(|it| is_valid(it));
            let entries = intervals.map(|interval| Entry {
                url: advisory.url(),
                severity: severity(advisory),
                versions: range(interval),
            });
            (page.entry(advisory.package.clone()).or_default()).extend(entries);
        }
        Document::json(&page)
    };
    context.blocking(merge).await
}

/// Serves a file below `/vulnerabilities`.
pub(super) async fn handle(context: &Context, file: &str) -> Result<Response> {
    match file {
        "index.json" => {
            let url = format!("{}/vulnerabilities/all.json", context.site().url);
            let page = json!({"@name": "all", "@id": url, "@updated": format_time(context.now())});
            context.respond(Document::json(&[page])?).await
        }
        "all.json" => context.advisory_list(Box::pin(render(context))).await,
        _ => Err(context.unknown_route()),
    }
}

/// Adds this server's advisories to the catalog entry of a version.
pub(super) fn annotate(entry: &mut Value, version: &str, advisories: &[Advisory]) {
    let mut listed = (entry["vulnerabilities"].as_array().cloned()).unwrap_or_default();
    for advisory in advisories {
        let url = advisory.url();
        if advisory.affects(platform_versions::nuget::compare, version)
            && !listed.iter().any(|it| it["advisoryUrl"] == url)
        {
            listed.push(json!({"advisoryUrl": url, "severity": severity(advisory).to_string()}));
        }
    }
    if !listed.is_empty() {
        entry["vulnerabilities"] = json!(listed);
    }
}

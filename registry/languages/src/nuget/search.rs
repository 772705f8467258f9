//! V3 search and autocomplete.

use axum::response::Response;
use registry_protocol::{Context, Document, Package, Release, Result, Site};
use serde_json::{Value, json};

use super::manifest::Manifest;
use super::v3::{compact, registration_url, releases};
use super::{challenge_if_empty, names, parameter};

const DEFAULT_RESULTS: usize = 20;
const MAX_RESULTS: usize = 1000;

/// The kinds of version that a client accepts.
#[derive(Clone, Copy)]
pub(super) struct Accepted {
    prerelease: bool,
    semver2: bool,
}

impl Accepted {
    pub(super) fn of(context: &Context, prerelease: bool) -> Self {
        let level = context.query("semVerLevel").unwrap_or_default();
        Self {
            prerelease,
            semver2: names::compare(&level, "2.0.0").is_ge(),
        }
    }

    /// Returns the accepted versions, listed or not, lowest first.
    pub(super) fn releases(self, package: &Package) -> Vec<&Release> {
        let mut releases = releases(package);
        releases.retain(|it| {
            (self.prerelease || !names::is_prerelease(&it.version))
                && (self.semver2 || !Manifest::of(it).is_semver2())
        });
        releases
    }

    fn listed(self, package: &Package) -> Vec<&Release> {
        self.releases(package)
            .into_iter()
            .filter(|it| !it.is_yanked())
            .collect()
    }
}

fn accepted(context: &Context) -> Result<Accepted> {
    Ok(Accepted::of(
        context,
        parameter(context, "prerelease")?.unwrap_or(false),
    ))
}

/// Responds with one page of the matches for which `is_match` holds, given the text of the search.
async fn respond(
    context: &Context,
    is_match: fn(&Package, &str) -> bool,
    render: fn(&Site, &Package, &[&Release], &Manifest) -> Value,
) -> Result<Response> {
    let (accepted, site) = (accepted(context)?, context.site().clone());
    let skip: usize = parameter(context, "skip")?.unwrap_or(0);
    let take = parameter(context, "take")?
        .unwrap_or(DEFAULT_RESULTS)
        .min(MAX_RESULTS);
    let [text, package_type] =
        ["q", "packageType"].map(|name| context.query(name).unwrap_or_default().to_lowercase());
    // Clients ask for one package in this way.
    let exact = text
        .strip_prefix("packageid:")
        .map(|id| id.trim().to_owned());
    let packages = context.search_all(exact.as_ref().unwrap_or(&text)).await?;
    challenge_if_empty(context, packages.is_empty()).await?;
    let work = move || {
        let is_named = |it: &&Package| {
            exact.as_ref().map_or_else(
                || is_match(it, &text),
                |id| it.name.eq_ignore_ascii_case(id),
            )
        };
        let matches = Vec::from_iter(packages.iter().filter(is_named).filter_map(|package| {
            let releases = accepted.listed(package);
            let latest = Manifest::of(releases.last()?);
            (package_type.is_empty() || latest.has_type(&package_type))
                .then_some((package, releases, latest))
        }));
        let page = matches.iter().skip(skip).take(take);
        let data = Vec::from_iter(
            page.map(|(package, releases, latest)| render(&site, package, releases, latest)),
        );
        Document::json(&json!({"totalHits": matches.len(), "data": data}))
    };
    context.respond(context.blocking(work).await?).await
}

fn result(site: &Site, package: &Package, releases: &[&Release], latest: &Manifest) -> Value {
    let version = |it: &&Release| json!({"@id": registration_url(site, package, &it.version), "version": it.version});
    let registration = registration_url(site, package, "index");
    compact(json!({
        "@id": registration,
        "registration": registration,
        "id": package.name,
        "version": latest.version,
        "versions": Vec::from_iter(releases.iter().map(version)),
        "title": latest.title,
        "description": latest.description,
        "summary": latest.summary,
        "authors": Vec::from_iter(latest.authors.split(',').map(str::trim).filter(|it| !it.is_empty())),
        "owners": Vec::from_iter(package.head().map(|head| &head.owner)),
        "tags": latest.tag_list(),
        "iconUrl": latest.icon_url,
        "licenseUrl": latest.license_url,
        "projectUrl": latest.project_url,
        "totalDownloads": package.head().map(|head| head.downloads),
        "packageTypes": Vec::from_iter(latest.type_names().iter().map(|name| json!({"name": name}))),
    }))
}

/// Finds local packages by their id or description.
pub(super) async fn query(context: &Context) -> Result<Response> {
    respond(context, |_, _| true, result).await
}

/// Completes an id, or lists the versions of the package `id`.
pub(super) async fn autocomplete(context: &Context) -> Result<Response> {
    let Some(id) = context.query("id") else {
        let is_match =
            |package: &Package, text: &str| package.name.to_lowercase().contains(text.trim());
        return respond(context, is_match, |_, package, _, _| json!(package.name)).await;
    };
    let (accepted, package) = (accepted(context)?, package_or_none(context, &id).await?);
    let work = move || {
        let listed = package.iter().flat_map(|package| accepted.listed(package));
        Document::json(&json!({"data": Vec::from_iter(listed.map(|it| &it.version))}))
    };
    context.respond(context.blocking(work).await?).await
}

/// Finds a package for a request to which an unknown id gives an empty list.
pub(super) async fn package_or_none(context: &Context, id: &str) -> Result<Option<Package>> {
    match context.package(id).await {
        Err(error) if error.is_not_found() => {
            challenge_if_empty(context, true).await.map(|()| None)
        }
        found => found.map(Some),
    }
}

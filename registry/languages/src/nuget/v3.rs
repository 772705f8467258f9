//! The V3 service index, the flat container's list of versions, and registrations.

use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse::format_time;
use registry_protocol::{
    Advisory, Context, Document, Error, Package, Release, Result, Site, VersionState,
    encode_segment,
};
use serde_json::{Value, json};

use super::manifest::{Manifest, download_url};
use super::names::{self, Version};
use super::{audit, find_release};

/// The versions of one registration page.
const PAGE_VERSIONS: usize = 64;

/// The most versions of a registration index that holds its pages itself.
const MAX_INLINED_VERSIONS: usize = 128;

/// The path of each resource, its type, and the versions of that type.
const RESOURCES: [(&str, &str, &[&str]); 6] = [
    (
        "/query",
        "SearchQueryService",
        &["", "/3.0.0-beta", "/3.0.0-rc", "/3.5.0"],
    ),
    (
        "/autocomplete",
        "SearchAutocompleteService",
        &["", "/3.0.0-beta", "/3.0.0-rc", "/3.5.0"],
    ),
    (
        "/registration/",
        "RegistrationsBaseUrl",
        &["", "/3.0.0-beta", "/3.0.0-rc", "/3.4.0", "/3.6.0"],
    ),
    ("/package/", "PackageBaseAddress", &["/3.0.0"]),
    ("", "PackagePublish", &["/2.0.0"]),
    ("/symbolpackage", "SymbolPackagePublish", &["/4.9.0"]),
];

pub(super) fn service_index(site: &Site, has_audits: bool) -> Result<Document> {
    let resources = RESOURCES.iter().flat_map(|(path, kind, versions)| {
        let url = format!("{}{path}", site.url);
        versions
            .iter()
            .map(move |version| json!({"@id": url, "@type": format!("{kind}{version}")}))
    });
    let url = format!("{}/vulnerabilities/index.json", site.url);
    let resources =
        resources.chain(has_audits.then(|| json!({"@id": url, "@type": audit::RESOURCE})));
    Document::json(&json!({"version": "3.0.0", "resources": Vec::from_iter(resources)}))
}

/// Returns the versions that clients can parse, lowest first.
pub(super) fn releases(package: &Package) -> Vec<&Release> {
    package
        .releases
        .iter()
        .filter(|it| Version::parse(&it.version).is_some())
        .collect()
}

/// Lists the versions that can be served. Unlisted ones are included, since a client restores only what is here.
pub(super) async fn versions(context: &Context, id: &str) -> Result<Response> {
    let render = |package: &Package, _: &Site| {
        let mut offered = releases(package);
        offered.retain(|it| it.reason != registry_protocol::UNCACHED_REASON);
        let versions = Vec::from_iter(offered.iter().map(|it| it.version.to_lowercase()));
        Document::json(&json!({"versions": versions}))
    };
    context
        .document(&context.package(id).await?, "versions", render)
        .await
}

/// Returns the address of a package's registration document `{name}.json`.
pub(super) fn registration_url(site: &Site, package: &Package, name: &str) -> String {
    let path = format!("{}/{name}", encode_segment(&package.name));
    format!("{}/registration/{}.json", site.url, path.to_lowercase())
}

/// Returns the time of publishing in RFC 3339, or `""`.
pub(super) fn published(release: &Release) -> String {
    release.published.and_then(format_time).unwrap_or_default()
}

/// Returns the size of a version's `.nupkg` and its SHA-512 in Base64, if they are known.
pub(super) fn size_and_hash(package: &Package, release: &Release) -> Option<(u64, String)> {
    let file = release.file(&names::package_file(&package.name, &release.version))?;
    let hash = hex::decode(&file.checksums.sha512)
        .ok()
        .filter(|hash| !hash.is_empty())?;
    Some((file.size, STANDARD.encode(hash)))
}

/// Removes an object's empty strings, which clients would take for addresses or dates.
pub(super) fn compact(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| value.as_str() != Some(""));
    }
    object
}

fn page_item(site: &Site, package: &Package, release: &Release, advisories: &[Advisory]) -> Value {
    let (manifest, url) = (
        Manifest::of(release),
        registration_url(site, package, &release.version),
    );
    let (mut entry, content) = (json!(manifest), download_url(site, package, release));
    entry["@id"] = json!(url);
    entry["id"] = json!(package.name);
    entry["tags"] = json!(manifest.tag_list());
    entry["listed"] = json!(!release.is_yanked());
    entry["published"] = json!(published(release));
    entry["packageContent"] = json!(content);
    if let Some((_, hash)) = size_and_hash(package, release) {
        entry["packageHash"] = json!(hash);
        entry["packageHashAlgorithm"] = json!("SHA512");
    }
    if release.state == VersionState::Deprecated {
        entry["deprecation"] = json!({"reasons": ["Other"], "message": release.reason});
    }
    audit::annotate(&mut entry, &release.version, advisories);
    json!({"@id": url, "catalogEntry": compact(entry), "packageContent": content})
}

fn page(
    site: &Site,
    package: &Package,
    releases: &[&Release],
    has_items: bool,
    advisories: &[Advisory],
) -> Value {
    let [lower, upper] =
        [releases.first(), releases.last()].map(|it| it.map_or("", |it| it.version.as_str()));
    let url = registration_url(site, package, &format!("page/{lower}/{upper}"));
    let mut page = json!({"@id": url, "count": releases.len(), "lower": lower, "upper": upper});
    if has_items {
        page["parent"] = json!(registration_url(site, package, "index"));
        page["items"] = releases
            .iter()
            .map(|release| page_item(site, package, release, advisories))
            .collect();
    }
    page
}

fn index(package: &Package, site: &Site, advisories: &[Advisory]) -> Result<Document> {
    let releases = releases(package);
    let is_inlined = releases.len() <= MAX_INLINED_VERSIONS;
    let pages = Vec::from_iter(
        releases
            .chunks(PAGE_VERSIONS)
            .map(|it| page(site, package, it, is_inlined, advisories)),
    );
    Document::json(
        &json!({"@id": registration_url(site, package, "index"), "count": pages.len(), "items": pages}),
    )
}

/// Serves a package's registration index, one of its pages, or the leaf of a version.
pub(super) async fn registration(context: &Context, id: &str, path: &[&str]) -> Result<Response> {
    let package = context.package(id).await?;
    let advisories = context
        .advisories(Some(&[id.to_lowercase()]))
        .await?
        .unwrap_or_default();
    match path {
        ["index.json"] => {
            let variant = format!("index {advisories:?}");
            let render = move |package: &Package, site: &Site| index(package, site, &advisories);
            context.document(&package, &variant, render).await
        }
        // A page is named by its bounds, so an index stays valid while versions come and go.
        ["page", lower, upper] => {
            let (lower, upper) = (
                (*lower).to_owned(),
                upper.trim_end_matches(".json").to_owned(),
            );
            let variant = format!("page {lower:?} {upper:?} {advisories:?}");
            let render = move |package: &Package, site: &Site| {
                let mut releases = releases(package);
                releases.retain(|it| {
                    names::compare(&lower, &it.version).is_le()
                        && names::compare(&it.version, &upper).is_le()
                });
                match releases.is_empty() {
                    true => Err(Error::not_found("the page has no versions")),
                    false => Document::json(&page(site, package, &releases, true, &advisories)),
                }
            };
            context.document(&package, &variant, render).await
        }
        [version] => {
            let (site, release) = (
                context.site(),
                find_release(&package, version.trim_end_matches(".json"))?,
            );
            context.note_use(release);
            let leaf = json!({
                "@id": registration_url(site, &package, &release.version),
                "listed": !release.is_yanked(),
                "packageContent": download_url(site, &package, release),
                "published": published(release),
                "registration": registration_url(site, &package, "index"),
            });
            context.respond(Document::json(&compact(leaf))?).await
        }
        _ => Err(context.unknown_route()),
    }
}

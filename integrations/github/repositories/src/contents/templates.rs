//! The licences and `.gitignore` files that a new repository can start with.

use frontend_repositories::{gitignores, licenses};
use github_core::models::License;
use github_core::{Error, Media, Paging, Query, Result, Routes, Unsupported, ok};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::request::{OptionalPaging, Param};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/licenses", list_licenses)
        .get("/licenses/{license}", show_license)
        .get("/gitignore/templates", list_gitignores)
        .get("/gitignore/templates/{name}", show_gitignore)
}

/// A licence with its text. SPDX has no summaries, so those fields are empty.
#[derive(Default, Serialize)]
struct LicenseText {
    #[serde(flatten)]
    license: Option<License>,
    html_url: String,
    body: &'static str,
    description: &'static str,
    implementation: &'static str,
    permissions: [&'static str; 0],
    conditions: [&'static str; 0],
    limitations: [&'static str; 0],
    featured: bool,
}

#[derive(Deserialize)]
struct LicenseQuery {
    #[serde(default, rename = "featured")]
    _featured: Unsupported,
}

async fn list_licenses(
    _: Query<LicenseQuery>,
    Query(query): Query<OptionalPaging>,
    paging: Paging,
) -> Result {
    let all = Vec::from_iter(licenses::common().map(|it| License::new(it.name)));
    if !query.is_requested() {
        return Ok(ok(&all));
    }
    let (page, total) = paging.cut(all);
    Ok(paging.respond(&page, total))
}

async fn show_license(Param(key): Param) -> Result {
    let found = licenses::find(&key).ok_or_else(Error::not_found)?;
    Ok(ok(&LicenseText {
        license: Some(License::new(found.name)),
        html_url: format!("https://spdx.org/licenses/{}.html", found.name),
        body: found.text(),
        ..LicenseText::default()
    }))
}

async fn list_gitignores() -> Result {
    Ok(ok(&Vec::from_iter(gitignores::names())))
}

async fn show_gitignore(Param(name): Param, media: Media) -> Result {
    let (name, source) = gitignores::find(&name).ok_or_else(Error::not_found)?;
    Ok(match media {
        Media::Raw => media.respond(source),
        _ => ok(&json!({ "name": name, "source": source })),
    })
}

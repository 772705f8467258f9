//! Licence templates, and the licences of a repository.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use git_store::View;
use serde::Serialize;
use spdx::LicenseId;
use utoipa::ToSchema;

use crate::manage::licenses;

/// A licence template without its text.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct LicensesTemplateListEntry {
    /// The SPDX identifier.
    key: &'static str,
    /// The SPDX identifier too, as in Gitea.
    name: &'static str,
    url: String,
}

impl LicensesTemplateListEntry {
    fn new(license: LicenseId, base: &BaseUrl) -> Self {
        Self {
            key: license.name,
            name: license.name,
            url: format!("{}/api/v1/licenses/{}", base.as_str(), license.name),
        }
    }
}

/// A licence template.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct LicenseTemplateInfo {
    #[serde(flatten)]
    entry: LicensesTemplateListEntry,
    implementation: &'static str,
    body: &'static str,
}

/// Lists the common licences.
#[utoipa::path(
    get,
    path = "/licenses",
    tag = "miscellaneous",
    operation_id = "listLicenseTemplates",
    responses((status = 200, body = [LicensesTemplateListEntry])),
)]
pub(super) async fn list(
    Extension(base): Extension<BaseUrl>,
) -> Json<Vec<LicensesTemplateListEntry>> {
    Json(
        licenses::common()
            .map(|it| LicensesTemplateListEntry::new(it, &base))
            .collect(),
    )
}

/// Gets the text of any licence on the SPDX list.
#[utoipa::path(
    get,
    path = "/licenses/{name}",
    tag = "miscellaneous",
    operation_id = "getLicenseTemplateInfo",
    params(("name" = String, Path, description = "The SPDX identifier")),
    responses((status = 200, body = LicenseTemplateInfo)),
)]
pub(super) async fn get(
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
) -> Result<Json<LicenseTemplateInfo>, ApiError> {
    let license = licenses::find(&name).ok_or_else(ApiError::not_found)?;
    Ok(Json(LicenseTemplateInfo {
        entry: LicensesTemplateListEntry::new(license, &base),
        implementation: "Save the text as LICENSE in the root directory, and fill in any placeholders.",
        body: license.text(),
    }))
}

/// Lists the SPDX identifiers of the licences on the default branch.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/licenses",
    tag = "repository",
    operation_id = "repoGetLicenses",
    responses((status = 200, body = [String])),
)]
pub(super) async fn of_repository(
    State(state): State<Arc<AppState>>,
    repo: Repo<Read>,
) -> Result<Json<Vec<&'static str>>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let Some(tip) = view.refs().head_id() else {
        return Ok(Json(Vec::new()));
    };
    let found = licenses::detect(&view, tip).await?;
    Ok(Json(found.iter().map(|license| license.id).collect()))
}

//! Creating repositories, empty or from a template.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Namespace;
use domain::tokens::{Level, TokenPermission};
use frontend_core::api::json::Body;
use frontend_core::api::lookup::{self, permitted};
use frontend_core::api::{ApiError, SiteAdmin, require_one_of};
use frontend_core::permission::{Creators, Org, Read, Repo};
use frontend_core::request::BaseUrl;
use frontend_core::setup::{RepositorySetups, SettingsKind};
use frontend_core::{AppState, Committer};
use http::StatusCode;

use crate::api::model::{Repository, describe};
use crate::api::repository_options::{CreateRepoOption, GenerateRepoOption};
use crate::manage;

type Created = Result<(StatusCode, Json<Repository>), ApiError>;

async fn create(
    state: &AppState,
    committer: &Committer,
    base: &BaseUrl,
    setups: &RepositorySetups,
    namespace: Namespace,
    body: &CreateRepoOption,
) -> Created {
    let (new, files) = (body.to_new()?, body.initial_files()?);
    let label_set = body.issue_labels.trim();
    let labels = setups
        .get(SettingsKind::Labels)
        .filter(|_| !label_set.is_empty());
    let known = labels.iter().flat_map(|it| it.presets()).chain([""]);
    require_one_of("issue_labels", label_set, &known.collect::<Vec<_>>())?;
    let mut repo = manage::create(state, committer, namespace, new, files, None).await?;
    if let Some(labels) = labels {
        let added = labels.add_preset(label_set, &repo).await;
        repo = manage::remove_on_error(state, repo, added).await?;
    }
    let model = describe(state, &repo, &committer.viewer, base).await?;
    Ok((StatusCode::CREATED, Json(model)))
}

/// Creates a repository for the signed-in user.
#[utoipa::path(
    post,
    path = "/user/repos",
    tag = "repository",
    operation_id = "createCurrentUserRepo",
    request_body = CreateRepoOption,
    responses((status = 201, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn for_self(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Extension(setups): Extension<RepositorySetups>,
    committer: Committer,
    Body(body): Body<CreateRepoOption>,
) -> Created {
    let user = permitted(
        &committer.viewer,
        Level::Write,
        TokenPermission::Administration,
    )?;
    create(&state, &committer, &base, &setups, user.into(), &body).await
}

/// Creates a repository in an organization.
#[utoipa::path(
    post,
    path = "/orgs/{org}/repos",
    tag = "organization",
    operation_id = "createOrgRepo",
    params(("org" = String, Path, description = "The organization name")),
    request_body = CreateRepoOption,
    responses((status = 201, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn in_organization(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Extension(setups): Extension<RepositorySetups>,
    committer: Committer,
    org: Org<Creators>,
    Body(body): Body<CreateRepoOption>,
) -> Created {
    create(&state, &committer, &base, &setups, org.into_inner(), &body).await
}

/// Creates a repository in an organization, at Gitea's former address.
#[utoipa::path(
    post,
    path = "/org/{org}/repos",
    tag = "organization",
    operation_id = "createOrgRepoDeprecated",
    params(("org" = String, Path, description = "The organization name")),
    request_body = CreateRepoOption,
    responses((status = 201, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn in_organization_deprecated(
    state: State<Arc<AppState>>,
    base: Extension<BaseUrl>,
    setups: Extension<RepositorySetups>,
    committer: Committer,
    org: Org<Creators>,
    body: Body<CreateRepoOption>,
) -> Created {
    in_organization(state, base, setups, committer, org, body).await
}

/// Creates a repository for any user or organization.
#[utoipa::path(
    post,
    path = "/admin/users/{name}/repos",
    tag = "admin",
    operation_id = "adminCreateRepo",
    params(("name" = String, Path, description = "The name of the owner")),
    request_body = CreateRepoOption,
    responses((status = 201, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn for_anyone(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Extension(setups): Extension<RepositorySetups>,
    committer: Committer,
    _: SiteAdmin,
    Path(name): Path<String>,
    Body(body): Body<CreateRepoOption>,
) -> Created {
    let namespace = lookup::namespace(&state, &committer.viewer, &name).await?;
    create(&state, &committer, &base, &setups, namespace, &body).await
}

/// Creates a repository from a template.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/generate",
    tag = "repository",
    operation_id = "generateRepo",
    request_body = GenerateRepoOption,
    responses((status = 201, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn generate(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Extension(setups): Extension<RepositorySetups>,
    committer: Committer,
    template: Repo<Read>,
    Body(body): Body<GenerateRepoOption>,
) -> Created {
    let viewer = &committer.viewer;
    let user = permitted(viewer, Level::Write, TokenPermission::Administration)?;
    let namespace = match body.owner.trim() {
        "" => user.into(),
        name => lookup::namespace(&state, viewer, name).await?,
    };
    let (new, items) = (body.to_new()?, body.items(&committer, &template, &setups)?);
    let repo = manage::generate(&state, &committer, &template, namespace, new, items).await?;
    let model = describe(&state, &repo, viewer, &base).await?;
    Ok((StatusCode::CREATED, Json(model)))
}

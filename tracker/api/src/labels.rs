//! The labels of repositories and organisations, and label templates.

use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path};
use domain::{Namespace, Repository};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Anyone, Org, Owners, Read, Write, path_parameters};
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use http::StatusCode;
use http::request::Parts;
use serde::{Deserialize, Serialize};
use tracker_core::{LABEL_SETS, Label, LabelEdit, LabelId, LabelOwner, label_set, models};
use utoipa::ToSchema;

use crate::context::{ApiResult, Caller, Context, Created, created, paged};

pub(crate) fn routes() -> Vec<ApiRoute> {
    let (all, one) = (routes!(list, create), routes!(get, edit, delete));
    vec![
        all.alias("/orgs/{org}/labels", &["orgListLabels", "orgCreateLabel"]),
        one.alias(
            "/orgs/{org}/labels/{id}",
            &["orgGetLabel", "orgEditLabel", "orgDeleteLabel"],
        ),
        all,
        one,
        routes!(list_templates),
        routes!(get_template),
    ]
}

/// The fields of a label. A new one needs a name and a color.
#[derive(Debug, Deserialize, ToSchema)]
struct LabelOption {
    name: Option<String>,
    /// Three or six hexadecimal digits, with or without `#`.
    color: Option<String>,
    description: Option<String>,
    /// Whether a label `scope/name` excludes the other exclusive labels of its scope.
    exclusive: Option<bool>,
    is_archived: Option<bool>,
}

impl From<LabelOption> for LabelEdit {
    fn from(input: LabelOption) -> Self {
        Self {
            name: input.name,
            color: input.color,
            description: input.description,
            is_exclusive: input.exclusive,
            is_archived: input.is_archived,
        }
    }
}

/// A label of a template.
#[derive(Debug, Serialize, ToSchema)]
struct LabelTemplate {
    name: &'static str,
    color: &'static str,
    description: &'static str,
    exclusive: bool,
}

#[derive(Deserialize)]
struct OrgPath {
    org: Option<String>,
}

#[derive(Deserialize)]
struct LabelPath<T = i64> {
    id: T,
}

/// The repository or the organisation in the path. Changes need a writer of the one, or an owner of
/// the other.
enum Holder {
    Repository(Box<Repository>),
    Organization(Box<Namespace>),
}

impl FromRequestParts<Arc<AppState>> for Holder {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> ApiResult<Self> {
        let OrgPath { org } = path_parameters(parts).await?;
        let repository = |it| Self::Repository(Box::new(it));
        let organization = |it| Self::Organization(Box::new(it));
        Ok(match (org.is_some(), parts.method.is_safe()) {
            (false, true) => repository(
                Context::<Read>::from_request_parts(parts, state)
                    .await?
                    .repo,
            ),
            (false, false) => repository(
                Context::<Write>::from_request_parts(parts, state)
                    .await?
                    .repo,
            ),
            (true, true) => organization(
                Org::<Anyone>::from_request_parts(parts, state)
                    .await?
                    .into_inner(),
            ),
            (true, false) => organization(
                Org::<Owners>::from_request_parts(parts, state)
                    .await?
                    .into_inner(),
            ),
        })
    }
}

impl Holder {
    fn owner(&self) -> LabelOwner<'_> {
        match self {
            Self::Repository(repository) => LabelOwner::Repository(repository),
            Self::Organization(namespace) => LabelOwner::Organization(namespace),
        }
    }

    fn model(&self, label: &Label, cx: &Caller) -> models::Label {
        match self {
            Self::Repository(repository) => models::Label::of(label, repository, &cx.base),
            Self::Organization(it) => models::Label::new(label, None, &it.owner.name, &cx.base),
        }
    }
}

/// Lists labels by name.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/labels", operation_id = "issueListLabels",
    params(PageQuery), responses((status = 200, body = [models::Label])),
)]
async fn list(holder: Holder, cx: Caller, paging: Paging) -> ApiResult {
    let page = cx
        .tracker
        .labels(&cx.viewer, holder.owner(), paging.slice())
        .await?;
    Ok(paged(&paging, &page, |it| holder.model(it, &cx)))
}

/// Creates a label.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/labels", operation_id = "issueCreateLabel",
    request_body = LabelOption, responses((status = 201, body = models::Label)),
)]
async fn create(
    holder: Holder,
    cx: Caller,
    Body(input): Body<LabelOption>,
) -> ApiResult<Created<models::Label>> {
    let label = cx
        .tracker
        .create_label(&cx.viewer, holder.owner(), input.into())
        .await?;
    Ok(created(Json(holder.model(&label, &cx))))
}

/// Gets a label by its id, or a repository's by its name.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/labels/{id}", operation_id = "issueGetLabel",
    responses((status = 200, body = models::Label)),
)]
async fn get(
    holder: Holder,
    cx: Caller,
    Path(path): Path<LabelPath<String>>,
) -> ApiResult<Json<models::Label>> {
    let label = match (path.id.parse(), holder.owner()) {
        (Err(_), LabelOwner::Repository(repository)) => {
            cx.tracker
                .label_by_name(&cx.viewer, repository, &path.id)
                .await?
        }
        (id, owner) => {
            cx.tracker
                .label(&cx.viewer, owner, LabelId(id.unwrap_or(0)))
                .await?
        }
    };
    Ok(Json(holder.model(&label, &cx)))
}

/// Edits a label.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/labels/{id}", operation_id = "issueEditLabel",
    request_body = LabelOption, responses((status = 200, body = models::Label)),
)]
async fn edit(
    holder: Holder,
    cx: Caller,
    Path(path): Path<LabelPath>,
    Body(input): Body<LabelOption>,
) -> ApiResult<Json<models::Label>> {
    let edited = cx
        .tracker
        .edit_label(&cx.viewer, holder.owner(), LabelId(path.id), input.into());
    Ok(Json(holder.model(&edited.await?, &cx)))
}

/// Deletes a label, and removes it from all issues.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/labels/{id}", operation_id = "issueDeleteLabel",
    responses((status = 204)),
)]
async fn delete(holder: Holder, cx: Caller, Path(path): Path<LabelPath>) -> ApiResult<StatusCode> {
    cx.tracker
        .delete_label(&cx.viewer, holder.owner(), LabelId(path.id))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the names of the label templates.
#[utoipa::path(
    get, path = "/label/templates", tag = "miscellaneous", operation_id = "listLabelTemplates",
    responses((status = 200, body = [String])),
)]
async fn list_templates() -> Json<Vec<&'static str>> {
    Json(LABEL_SETS.iter().map(|set| set.name).collect())
}

/// Lists the labels of a template.
#[utoipa::path(
    get, path = "/label/templates/{name}", tag = "miscellaneous", operation_id = "getLabelTemplateInfo",
    responses((status = 200, body = [LabelTemplate])),
)]
async fn get_template(Path(name): Path<String>) -> ApiResult<Json<Vec<LabelTemplate>>> {
    let labels = label_set(&name)
        .ok_or_else(ApiError::not_found)?
        .labels
        .iter();
    let labels = labels.map(|&(name, color, description)| LabelTemplate {
        name,
        color,
        description,
        exclusive: false,
    });
    Ok(Json(labels.collect()))
}

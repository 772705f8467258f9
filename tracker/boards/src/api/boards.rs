//! Boards.

use axum::{Extension, Json};
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use tracker_core::State;
use utoipa::ToSchema;

use super::ApiResult;
use super::parts::ProjectRule;
use crate::board::{Board, BoardEdit, Visibility};
use crate::extract::Target;
use crate::layout::{Column, Field, SavedFilter, Scalar};
use crate::owner::Scope;

pub(super) fn routes() -> Vec<ApiRoute> {
    vec![routes!(list, create), routes!(get, edit, delete)]
}

/// A board.
#[derive(Serialize, ToSchema)]
struct Project {
    id: i64,
    number: u64,
    name: String,
    description: String,
    #[schema(value_type = String)]
    state: State,
    /// Null for a repository's board.
    visibility: Option<Visibility>,
    html_url: String,
    /// Whether the caller may change it.
    can_edit: bool,
    columns: Vec<Column>,
    fields: Vec<Field>,
    filters: Vec<SavedFilter>,
    rules: Vec<ProjectRule>,
    created_at: String,
    /// The last edit of the board itself. Changes of cards do not count.
    updated_at: String,
}

impl Project {
    fn new(scope: &Scope, board: Board, base: &BaseUrl) -> Self {
        let mut layout = board.layout;
        if !scope.is_writer() {
            layout.rules.iter_mut().for_each(|rule| rule.fault = None);
        }
        let visibility = match board.is_public {
            true => Visibility::Public,
            false => Visibility::Private,
        };
        Self {
            id: board.id.0,
            can_edit: scope.is_writer(),
            number: board.number,
            name: board.name,
            description: board.description,
            state: State::of(board.is_closed),
            visibility: scope.is_organization().then_some(visibility),
            html_url: format!("{}{}/{}", base.as_str(), scope.path(), board.number),
            rules: Vec::from_iter(layout.rules.iter().map(|it| ProjectRule::new(it, &layout))),
            columns: layout.columns,
            fields: layout.fields,
            filters: layout.filters,
            created_at: rfc3339(board.created),
            updated_at: rfc3339(board.updated),
        }
    }
}

/// The properties of a board. A new one needs a name.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ProjectOption {
    name: Option<String>,
    description: Option<String>,
    /// Only for an organisation's board, which is private by default.
    visibility: Option<Visibility>,
    /// `open` or `closed`.
    #[schema(value_type = Option<String>)]
    state: Option<State>,
    /// Only for a new board: `basic`, `kanban`, `sprints`, `roadmap`, `triage`, or the number of a
    /// board of the same owner, whose columns, fields, filters and rules are copied.
    template: Option<Scalar>,
}

impl ProjectOption {
    fn into_edit(self) -> BoardEdit {
        BoardEdit {
            name: self.name,
            description: self.description,
            visibility: self.visibility,
            state: self.state,
        }
    }
}

#[derive(Clone, Copy, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum ProjectStateFilter {
    #[default]
    Open,
    Closed,
    All,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// The state; open by default.
    #[param(inline)]
    state: Option<ProjectStateFilter>,
}

/// Lists the boards, newest first.
#[utoipa::path(
    get, path = "/projects", operation_id = "ListProjects",
    params(ListQuery, PageQuery), responses((status = 200, body = [Project])),
)]
async fn list(
    scope: Scope,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> ApiResult {
    let state = match query.state.unwrap_or_default() {
        ProjectStateFilter::Open => Some(State::Open),
        ProjectStateFilter::Closed => Some(State::Closed),
        ProjectStateFilter::All => None,
    };
    let page = scope.boards(state, paging.slice()).await?;
    let boards = page.items.into_iter();
    let models = Vec::from_iter(boards.map(|board| Project::new(&scope, board, &base)));
    Ok(paging.respond(&models, page.total))
}

/// Creates a board.
#[utoipa::path(
    post, path = "/projects", operation_id = "CreateProject",
    request_body = ProjectOption, responses((status = 201, body = Project)),
)]
async fn create(
    scope: Scope,
    Extension(base): Extension<BaseUrl>,
    Body(mut input): Body<ProjectOption>,
) -> ApiResult<(StatusCode, Json<Project>)> {
    let template = input.template.take().unwrap_or_default().0;
    let board = scope.create_board(&input.into_edit(), &template).await?;
    Ok((
        StatusCode::CREATED,
        Json(Project::new(&scope, board, &base)),
    ))
}

/// Gets a board with its columns, fields, saved filters and rules.
#[utoipa::path(
    get, path = "/projects/{project}", operation_id = "GetProject",
    responses((status = 200, body = Project)),
)]
async fn get(target: Target) -> Json<Project> {
    Json(Project::new(&target.scope, target.board, &target.base))
}

/// Edits, closes or reopens a board.
#[utoipa::path(
    patch, path = "/projects/{project}", operation_id = "EditProject",
    request_body = ProjectOption, responses((status = 200, body = Project)),
)]
async fn edit(target: Target, Body(input): Body<ProjectOption>) -> ApiResult<Json<Project>> {
    if input.template.is_some() {
        return Err(ApiError::invalid("only a new board takes a template"));
    }
    let (scope, edit) = (&target.scope, input.into_edit());
    let board = scope.edit_board(&target.board, &edit).await?;
    Ok(Json(Project::new(scope, board, &target.base)))
}

/// Deletes a board with its cards. The issues stay.
#[utoipa::path(
    delete, path = "/projects/{project}", operation_id = "DeleteProject", responses((status = 204)),
)]
async fn delete(target: Target) -> ApiResult<StatusCode> {
    target.scope.delete_board(&target.board).await?;
    Ok(StatusCode::NO_CONTENT)
}

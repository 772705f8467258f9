//! Cards, and their export.

use std::collections::BTreeMap;

use axum::Json;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tracker_core::TrackerError;
use utoipa::ToSchema;

use super::ApiResult;
use crate::board::{Board, reload};
use crate::cards::{Card, CardEdit, CardId, Cards, Place, Related};
use crate::extract::Target;
use crate::layout::{Column, Field, FieldType, Scalar, by_id};

pub(super) fn routes() -> Vec<ApiRoute> {
    vec![
        routes!(list, add),
        routes!(get, edit, remove),
        routes!(export),
    ]
}

/// An issue or a pull request on a board.
#[derive(Serialize, ToSchema)]
struct ProjectCard {
    id: CardId,
    /// Null only if the column was created during the request.
    column: Option<Column>,
    /// The values by field name: numbers as numbers, everything else as text.
    #[schema(value_type = Object)]
    values: BTreeMap<String, Value>,
    /// `issue` or `pull_request`.
    #[serde(rename = "type")]
    kind: &'static str,
    /// `owner/name`.
    repository: String,
    /// The id of the repository.
    repository_id: i64,
    number: u64,
    title: String,
    /// `open`, `closed` or `merged`.
    state: &'static str,
    html_url: String,
    assignees: Vec<String>,
    labels: Vec<String>,
    milestone: Option<String>,
}

impl ProjectCard {
    fn new(target: &Target, board: &Board, card: &Card, related: &Related) -> Self {
        let value = |field: &Field| {
            let text = field.text(&card.values)?;
            let value = match field.kind {
                FieldType::Number => serde_json::from_str(text).ok()?,
                _ => Value::from(text),
            };
            Some((field.name.clone(), value))
        };
        let owned = |names: Vec<&str>| names.into_iter().map(str::to_owned).collect();
        Self {
            id: card.id,
            column: by_id(&board.layout.columns, card.column).cloned(),
            values: board.layout.fields.iter().filter_map(value).collect(),
            kind: card.kind(),
            repository: card.repository.full_name(),
            repository_id: card.repository.key.0,
            number: card.number,
            title: card.title.clone(),
            state: card.state_name(),
            html_url: format!("{}{}", target.base.as_str(), card.issue_path()),
            assignees: owned(related.assignee_names(card)),
            labels: owned(related.label_names(card)),
            milestone: related.milestone(card).map(str::to_owned),
        }
    }

    async fn load(target: &Target, id: CardId) -> ApiResult<Json<Self>> {
        let board = reload(&target.scope.tracker.db, target.board.id).await?;
        let (card, related) = target.scope.card(&board, id).await?;
        Ok(Json(Self::new(target, &board, &card, &related)))
    }
}

#[derive(Clone, Copy, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum ProjectCardPosition {
    Top,
    Bottom,
}

/// The place and the values of a card. Give at most one of `position`, `before` and `after`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct ProjectCardOption {
    /// Only for a new card: the issue or pull request, as `12`, `repository#12` or its URL.
    issue: Option<Scalar>,
    /// The id or name of the column.
    column: Option<Scalar>,
    position: Option<ProjectCardPosition>,
    /// The card that it goes before. If that is in another column, it goes to the bottom.
    before: Option<CardId>,
    /// The card that it goes after. If that is in another column, it goes to the bottom.
    after: Option<CardId>,
    /// Values by the id or name of their field. Null or an empty text clears one.
    #[schema(value_type = Option<Object>)]
    values: Option<BTreeMap<String, Scalar>>,
}

impl ProjectCardOption {
    async fn into_edit(self, target: &Target) -> ApiResult<CardEdit> {
        let place = match (self.position, self.before, self.after) {
            (None, None, None) => None,
            (Some(ProjectCardPosition::Top), None, None) => Some(Place::Top),
            (Some(ProjectCardPosition::Bottom), None, None) => Some(Place::Bottom),
            (None, Some(id), None) => Some(Place::Before(id)),
            (None, None, Some(id)) => Some(Place::After(id)),
            _ => {
                return Err(ApiError::invalid(
                    "give only one of `position`, `before` and `after`",
                ));
            }
        };
        if let Some(id) = self.before.or(self.after) {
            match target.scope.card(&target.board, id).await {
                Err(TrackerError::NotFound) => {
                    return Err(ApiError::invalid(format!("the board has no card {id}")));
                }
                found => drop(found?),
            }
        }
        Ok(CardEdit {
            column: self.column.map(|Scalar(text)| text),
            place,
            values: Vec::from_iter(
                self.values
                    .into_iter()
                    .flatten()
                    .map(|(name, value)| (name, value.0)),
            ),
        })
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct CardQuery {
    /// A filter, such as `is:open label:bug`.
    q: Option<String>,
    /// The property to order by, after `-` for descending order; by default the board's own order.
    sort: Option<String>,
}

impl CardQuery {
    async fn run(self, target: &Target) -> ApiResult<Cards> {
        let (filter, sort) = (self.q.unwrap_or_default(), self.sort.unwrap_or_default());
        Ok(target.scope.cards(&target.board, &filter, &sort).await?)
    }
}

/// Lists the cards that the caller may read.
#[utoipa::path(
    get, path = "/projects/{project}/cards", operation_id = "ListProjectCards",
    params(CardQuery, PageQuery), responses((status = 200, body = [ProjectCard])),
)]
async fn list(target: Target, Query(query): Query<CardQuery>, paging: Paging) -> ApiResult {
    let Cards { items, related } = query.run(&target).await?;
    let (cards, total) = paging.cut(items);
    let model = |card| ProjectCard::new(&target, &target.board, card, &related);
    Ok(paging.respond(&Vec::from_iter(cards.iter().map(model)), total))
}

/// Exports the cards that the caller may read as CSV.
#[utoipa::path(
    get, path = "/projects/{project}/export", operation_id = "ExportProject",
    params(CardQuery), responses((status = 200, body = String, content_type = "text/csv")),
)]
async fn export(target: Target, Query(query): Query<CardQuery>) -> ApiResult {
    let cards = query.run(&target).await?;
    Ok(crate::export::respond(&target.board, &cards, &target.base)?)
}

/// Adds an issue or a pull request to a board.
#[utoipa::path(
    post, path = "/projects/{project}/cards", operation_id = "AddProjectCard",
    request_body = ProjectCardOption,
    responses((status = 201, body = ProjectCard), (status = 409, description = "It is already on the board")),
)]
async fn add(
    target: Target,
    Body(mut input): Body<ProjectCardOption>,
) -> ApiResult<(StatusCode, Json<ProjectCard>)> {
    let missing = || ApiError::invalid("missing field `issue`");
    let (scope, Scalar(name)) = (&target.scope, input.issue.take().ok_or_else(missing)?);
    let (repository, issue) = scope.find_issue(&name, target.base.as_str()).await?;
    let edit = input.into_edit(&target).await?;
    match Box::pin(scope.add_card(&target.board, (&repository, &issue), &edit)).await? {
        (id, true) => Ok((StatusCode::CREATED, ProjectCard::load(&target, id).await?)),
        (id, false) => {
            let message = format!("it is already on the board, as the card {id}");
            Err(ApiError::new(StatusCode::CONFLICT, message))
        }
    }
}

/// Gets a card.
#[utoipa::path(
    get, path = "/projects/{project}/cards/{id}", operation_id = "GetProjectCard",
    responses((status = 200, body = ProjectCard)),
)]
async fn get(target: Target) -> ApiResult<Json<ProjectCard>> {
    let (card, related) = target.card().await?;
    Ok(Json(ProjectCard::new(
        &target,
        &target.board,
        &card,
        &related,
    )))
}

/// Moves a card, or sets its values.
#[utoipa::path(
    patch, path = "/projects/{project}/cards/{id}", operation_id = "EditProjectCard",
    request_body = ProjectCardOption, responses((status = 200, body = ProjectCard)),
)]
async fn edit(
    target: Target,
    Body(input): Body<ProjectCardOption>,
) -> ApiResult<Json<ProjectCard>> {
    let (card, _) = target.card().await?;
    if input.issue.is_some() {
        return Err(ApiError::invalid("the issue of a card cannot change"));
    }
    if input.before.or(input.after) == Some(card.id) {
        return Err(ApiError::invalid("a card cannot go beside itself"));
    }
    let edit = input.into_edit(&target).await?;
    target.scope.edit_card(&target.board, &card, &edit).await?;
    ProjectCard::load(&target, card.id).await
}

/// Removes a card with its values. The issue stays.
#[utoipa::path(
    delete, path = "/projects/{project}/cards/{id}", operation_id = "RemoveProjectCard",
    responses((status = 204)),
)]
async fn remove(target: Target) -> ApiResult<StatusCode> {
    let (card, _) = target.card().await?;
    target.scope.remove_card(&target.board, card.issue).await?;
    Ok(StatusCode::NO_CONTENT)
}

//! The topics of repositories.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use domain::Viewer;
use domain::permissions::authorize_browsing;
use domain::repositories::{Topic, TopicSet};
use domain::tokens::Category;
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{AnyUnit, Maintain, Read, Repo};
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The names of a repository's topics.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct TopicNames {
    #[serde(default)]
    topics: Vec<String>,
}

/// A topic.
#[derive(Debug, Serialize, ToSchema)]
struct TopicResponse {
    /// A number that is derived from the name.
    id: u64,
    topic_name: String,
    /// The number of its repositories that the viewer may see.
    repo_count: u64,
    created: String,
    updated: String,
}

impl From<Topic> for TopicResponse {
    fn from(topic: Topic) -> Self {
        // A polynomial hash, within the integers that JavaScript represents exactly.
        let step = |hash: u64, byte: u8| (hash * 131 + u64::from(byte)) % ((1 << 53) - 111);
        Self {
            id: topic.name.bytes().fold(0, step),
            topic_name: topic.name,
            repo_count: topic.repositories,
            created: rfc3339(topic.created),
            updated: rfc3339(topic.updated),
        }
    }
}

/// A page of the topics that match a search.
#[derive(Debug, Serialize, ToSchema)]
struct TopicList {
    topics: Vec<TopicResponse>,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct TopicQuery {
    /// Text in the name.
    q: Option<String>,
}

/// Lists a repository's topics.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/topics",
    tag = "repository",
    operation_id = "repoListTopics",
    params(PageQuery),
    responses((status = 200, body = TopicNames)),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    repo: Repo<Read, AnyUnit>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (topics, total) = paging.cut(state.forge.repositories.topics(repo.key).await?);
    Ok(paging.respond(&TopicNames { topics }, total))
}

/// Replaces a repository's topics.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/topics",
    tag = "repository",
    operation_id = "repoUpdateTopics",
    request_body = TopicNames,
    responses((status = 204)),
)]
pub(super) async fn replace(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    repo: Repo<Maintain>,
    Body(body): Body<TopicNames>,
) -> Result<StatusCode, ApiError> {
    let topics = TopicSet::new(body.topics.iter().map(String::as_str))?;
    state
        .forge
        .repositories
        .set_topics(&viewer, &repo, &topics)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Adds a topic to a repository.
#[utoipa::path(
    put,
    path = "/repos/{owner}/{repo}/topics/{topic}",
    tag = "repository",
    operation_id = "repoAddTopic",
    params(("topic" = String, Path, description = "The topic")),
    responses((status = 204), (status = 422, description = "The topic is invalid, or one too many")),
)]
pub(super) async fn add(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    repo: Repo<Maintain>,
    Path((_, _, topic)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    state
        .forge
        .repositories
        .add_topic(&viewer, &repo, &topic)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Removes a topic from a repository.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/topics/{topic}",
    tag = "repository",
    operation_id = "repoDeleteTopic",
    params(("topic" = String, Path, description = "The topic")),
    responses((status = 204), (status = 422, description = "The topic is invalid")),
)]
pub(super) async fn remove(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    repo: Repo<Maintain>,
    Path((_, _, topic)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    state
        .forge
        .repositories
        .remove_topic(&viewer, &repo, &topic)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Searches topics, the most used first.
#[utoipa::path(
    get,
    path = "/topics/search",
    tag = "repository",
    operation_id = "topicSearch",
    params(TopicQuery, PageQuery),
    responses((status = 200, body = TopicList)),
)]
pub(super) async fn search(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Query(query): Query<TopicQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    ApiError::require(authorize_browsing(&viewer, Category::Repository))?;
    let (repositories, text) = (&state.forge.repositories, query.q.unwrap_or_default());
    let page = repositories
        .search_topics(&viewer, &text, paging.slice())
        .await?;
    let topics = page.items.into_iter().map(TopicResponse::from).collect();
    Ok(paging.respond(&TopicList { topics }, page.total))
}

//! Dependencies, blocked issues and related issues.

use axum::{Extension, Json};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Write};
use frontend_core::routes;
use frontend_core::routing::{ApiRoute, extension};
use serde::Deserialize;
use tracker_core::{Relation, models};
use utoipa::ToSchema;

use crate::context::{ApiResult, Created, Target, created, paged};

pub(crate) fn routes() -> Vec<ApiRoute> {
    let route = routes!(list, add, remove);
    let relations = [
        (
            Relation::BlockedBy,
            "dependencies",
            [
                "issueListIssueDependencies",
                "issueCreateIssueDependencies",
                "issueRemoveIssueDependencies",
            ],
        ),
        (
            Relation::Blocks,
            "blocks",
            [
                "issueListBlocks",
                "issueCreateIssueBlocking",
                "issueRemoveIssueBlocking",
            ],
        ),
        (
            Relation::Related,
            "related",
            ["issueListRelated", "issueAddRelated", "issueRemoveRelated"],
        ),
    ];
    let routes = relations.map(|(relation, name, ids)| {
        let path = format!("/repos/{{owner}}/{{repo}}/issues/{{index}}/{name}");
        route.alias(&path, &ids).layer(extension(relation))
    });
    routes.into()
}

/// The address of another issue.
#[derive(Debug, Deserialize, ToSchema)]
struct IssueMeta {
    /// Its number.
    index: u64,
    /// The owner of its repository; the same as this issue's by default.
    #[serde(default)]
    owner: String,
    /// The name of its repository; the same as this issue's by default.
    #[serde(default)]
    repo: String,
}

impl Target<Write> {
    async fn relate(
        &self,
        relation: Relation,
        other: &IssueMeta,
        is_added: bool,
    ) -> ApiResult<Json<models::Issue>> {
        let (tracker, viewer) = (&self.tracker, &self.viewer);
        let owner = if other.owner.is_empty() {
            &self.repo.owner.name
        } else {
            &other.owner
        };
        let name = if other.repo.is_empty() {
            &self.repo.name
        } else {
            &other.repo
        };
        let repo = tracker
            .state
            .forge
            .repositories
            .find_as(viewer, owner, name)
            .await?;
        let repo = repo.ok_or_else(ApiError::not_found)?;
        let other = tracker.issue(viewer, &repo, other.index).await?;
        let own = (&self.repo, self.issue());
        tracker
            .relate(viewer, own, relation, (&repo, &other), is_added)
            .await?;
        self.issue_model(
            tracker
                .issue(viewer, &self.repo, self.issue().number)
                .await?,
        )
        .await
    }
}

/// Lists the issues that block this one (`dependencies`), that it blocks, or that are related to it.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/related",
    params(PageQuery), responses((status = 200, body = [models::Issue])),
)]
async fn list(
    cx: Target<Read>,
    Extension(relation): Extension<Relation>,
    paging: Paging,
) -> ApiResult {
    let page = cx
        .tracker
        .related(&cx.viewer, &cx.repo, cx.issue(), relation, paging.slice())
        .await?;
    Ok(paged(&paging, &page, |it| models::Issue::new(it, &cx.base)))
}

/// Adds the relation to another issue, and returns this one.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/related",
    request_body = IssueMeta, responses((status = 201, body = models::Issue)),
)]
async fn add(
    cx: Target<Write>,
    Extension(relation): Extension<Relation>,
    Body(other): Body<IssueMeta>,
) -> ApiResult<Created<models::Issue>> {
    cx.relate(relation, &other, true).await.map(created)
}

/// Removes the relation to another issue, and returns this one.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/related",
    request_body = IssueMeta, responses((status = 200, body = models::Issue)),
)]
async fn remove(
    cx: Target<Write>,
    Extension(relation): Extension<Relation>,
    Body(other): Body<IssueMeta>,
) -> ApiResult<Json<models::Issue>> {
    cx.relate(relation, &other, false).await
}

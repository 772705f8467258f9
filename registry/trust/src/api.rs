//! The routes below `/api/v1/registry/trusted-publishers`.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::User;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::Serialize;

use crate::TrustModule;
use crate::rule::Rule;
use crate::store::{Access, Publisher};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(remove))
}

#[derive(Serialize, utoipa::ToSchema)]
struct TrustedPublisher {
    id: i64,
    rule: Rule,
    /// The user that its tokens act as. It is null, and no token is issued, once that user has lost their access.
    acts_as: Option<String>,
    created_at: String,
    last_used_at: Option<String>,
}

fn describe((publisher, creator): (Publisher, Option<User>)) -> TrustedPublisher {
    TrustedPublisher {
        id: publisher.id,
        rule: publisher.rule,
        acts_as: creator.map(|it| it.name),
        created_at: rfc3339(publisher.created),
        last_used_at: publisher.last_used.map(rfc3339),
    }
}

/// List the outside CI jobs that get tokens for an owner's packages
#[utoipa::path(
    get, path = "/registry/trusted-publishers/{owner}", operation_id = "listTrustedPublishers", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), PageQuery),
    responses((status = 200, body = [TrustedPublisher])),
)]
async fn list(
    Extension(module): Extension<TrustModule>,
    access: Access,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (page, total) = module.list(&access, paging.slice()).await?;
    Ok(paging.respond(&Vec::from_iter(page.into_iter().map(describe)), total))
}

/// Add a trusted publisher
#[utoipa::path(
    post, path = "/registry/trusted-publishers/{owner}", operation_id = "createTrustedPublisher", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = Rule, responses((status = 201, body = TrustedPublisher)),
)]
async fn create(
    Extension(module): Extension<TrustModule>,
    access: Access,
    Body(rule): Body<Rule>,
) -> Result<(StatusCode, Json<TrustedPublisher>), ApiError> {
    ApiError::refuse_delegated(access.viewer())?;
    Ok((
        StatusCode::CREATED,
        Json(describe((
            module.create(&access, rule).await?,
            access.viewer().user().cloned(),
        ))),
    ))
}

/// Delete a trusted publisher and revoke its tokens
#[utoipa::path(
    delete, path = "/registry/trusted-publishers/{owner}/{id}", operation_id = "deleteTrustedPublisher", tag = "package",
    params(("owner" = String, Path, description = "The owner's account name"), ("id" = i64, Path, description = "Its id")),
    responses((status = 204)),
)]
async fn remove(
    Extension(module): Extension<TrustModule>,
    access: Access,
    Path((_, id)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    module
        .delete(&access, id.parse().unwrap_or_default())
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

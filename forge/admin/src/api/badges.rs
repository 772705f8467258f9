//! Badges of users. Gitea's API cannot define a badge, so here a badge is only its slug.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::audit::Event;
use domain::{User, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin, lookup};
use http::StatusCode;
use platform_db::{Batch, Db, Guard, SqlBuilder, Statement, sql};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::limits::{BADGE_SLUG, BADGES_PER_USER};

/// A badge of a user.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub(super) struct Badge {
    id: i64,
    slug: String,
    /// Always empty.
    #[serde(default)]
    description: String,
    /// Always empty.
    #[serde(default)]
    image_url: String,
}

/// The badges to add or remove.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct UserBadgeOption {
    badge_slugs: Vec<String>,
}

impl UserBadgeOption {
    fn slugs(&self) -> Result<BTreeSet<&str>, ApiError> {
        let slugs: BTreeSet<_> = self.badge_slugs.iter().map(|slug| slug.trim()).collect();
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let is_valid =
            |slug: &&str| (1..=BADGE_SLUG).contains(&slug.len()) && slug.chars().all(is_allowed);
        if slugs.is_empty() || !slugs.iter().all(is_valid) {
            return Err(ApiError::invalid(format!(
                "invalid field `badge_slugs`: list names of 1 to {BADGE_SLUG} letters, digits, `-`, `_` and `.`"
            )));
        }
        if slugs.len() > BADGES_PER_USER {
            Err(too_many())
        } else {
            Ok(slugs)
        }
    }
}

fn too_many() -> ApiError {
    ApiError::invalid(format!("a user has at most {BADGES_PER_USER} badges"))
}

fn event(db: &Db, action: &'static str, user: &User, slugs: &BTreeSet<&str>) -> Statement {
    let slugs = Vec::from_iter(slugs.iter().copied()).join(" ");
    Event::new(action, &user.name)
        .owner(user.id)
        .detail("badges", slugs)
        .statement(db)
}

/// Lists a user's badges.
#[utoipa::path(
    get,
    path = "/admin/users/{name}/badges",
    tag = "admin",
    operation_id = "adminListUserBadges",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 200, body = [Badge])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    _: SiteAdmin,
    Path(name): Path<String>,
) -> Result<Response, ApiError> {
    let user = lookup::user(&state, &viewer, &name).await?;
    let select = sql!(
        "SELECT id, slug FROM user_badges WHERE user_id = $1 ORDER BY slug",
        user.id
    );
    let badges: Vec<Badge> = state.forge.db.fetch_all(select).await?;
    Ok(([("x-total-count", badges.len().to_string())], Json(badges)).into_response())
}

/// Gives a user badges.
#[utoipa::path(
    post,
    path = "/admin/users/{name}/badges",
    tag = "admin",
    operation_id = "adminAddUserBadges",
    params(("name" = String, Path, description = "The user name")),
    request_body = UserBadgeOption,
    responses((status = 204)),
)]
pub(super) async fn add(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    _: SiteAdmin,
    Path(name): Path<String>,
    Body(body): Body<UserBadgeOption>,
) -> Result<StatusCode, ApiError> {
    let (user, slugs) = (lookup::user(&state, &viewer, &name).await?, body.slugs()?);
    let db = &state.forge.db;
    let mut batch = Batch::from(event(db, "badge.add", &user, &slugs));
    for slug in slugs {
        let insert = "INSERT INTO user_badges (user_id, slug, id) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";
        batch.push(sql!(insert, user.id, slug, db.new_id()));
    }
    let excess = "SELECT id FROM user_badges WHERE user_id = $1 ORDER BY slug LIMIT 1 OFFSET $2";
    batch.push(sql!(excess, user.id, BADGES_PER_USER).guarded(Guard::Rows(0)));
    match db.execute(batch).await {
        Ok(_) => Ok(StatusCode::NO_CONTENT),
        Err(error) if error.failed_guard().is_some() => Err(too_many()),
        Err(error) => Err(error.into()),
    }
}

/// Takes badges from a user.
#[utoipa::path(
    delete,
    path = "/admin/users/{name}/badges",
    tag = "admin",
    operation_id = "adminDeleteUserBadges",
    params(("name" = String, Path, description = "The user name")),
    request_body = UserBadgeOption,
    responses((status = 204)),
)]
pub(super) async fn remove(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    _: SiteAdmin,
    Path(name): Path<String>,
    Body(body): Body<UserBadgeOption>,
) -> Result<StatusCode, ApiError> {
    let (user, slugs) = (lookup::user(&state, &viewer, &name).await?, body.slugs()?);
    let db = &state.forge.db;
    let delete = SqlBuilder::new(sql!("DELETE FROM user_badges WHERE user_id = $1", user.id))
        .push_in("AND slug", &slugs)
        .build();
    db.execute(vec![delete, event(db, "badge.remove", &user, &slugs)])
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::accounts::UserFilter;
use domain::tokens::Category;
use domain::{AccountId, Viewer};
use frontend_core::AppState;
use frontend_core::api::lookup::browsing;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, Query, lookup};
use frontend_core::request::BaseUrl;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Gets the signed-in user.
#[utoipa::path(
    get,
    path = "/user",
    tag = "user",
    operation_id = "userGetCurrent",
    responses((status = 200, body = User)),
)]
pub(super) async fn current(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
) -> Result<Json<User>, ApiError> {
    let mut user = browsing(&viewer, Category::User)?.clone();
    let counts = vec![(user.id, &mut user.social)];
    state
        .forge
        .social()
        .restrict_counts(&viewer, counts)
        .await?;
    Ok(Json(User::of(&user, &viewer, &base)))
}

/// Gets a user, or an organization in the form of one.
#[utoipa::path(
    get,
    path = "/users/{name}",
    tag = "user",
    operation_id = "userGet",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 200, body = User)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
) -> Result<Json<User>, ApiError> {
    let reader = crate::profile_reader(&viewer);
    let social = state.forge.social();
    if let Some(mut user) = state.forge.accounts.find_visible(reader, &name).await? {
        social
            .restrict_counts(reader, vec![(user.id, &mut user.social)])
            .await?;
        return Ok(Json(User::of(&user, &viewer, &base)));
    }
    let mut owner = lookup::namespace(&state, reader, &name).await?.owner;
    social
        .restrict_counts(reader, vec![(owner.id, &mut owner.social)])
        .await?;
    let mut model = User::owner(&owner, &base);
    model.clear_organization_email();
    Ok(Json(model))
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct UserQuery {
    /// Text in the name or full name. Administrators also find a whole email address.
    q: String,
    /// Only the user with this id.
    uid: i64,
}

/// A page of the users that match a search.
#[derive(Debug, Serialize, ToSchema)]
struct UserSearchResults {
    ok: bool,
    data: Vec<User>,
}

/// Searches users.
#[utoipa::path(
    get,
    path = "/users/search",
    tag = "user",
    operation_id = "userSearch",
    params(UserQuery, PageQuery),
    responses((status = 200, body = UserSearchResults)),
)]
pub(super) async fn search(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<UserQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    if viewer != Viewer::Anonymous {
        browsing(&viewer, Category::User)?;
    }
    let filter = UserFilter {
        text: query.q.trim(),
        id: (query.uid != 0).then_some(AccountId(query.uid)),
        ..UserFilter::default()
    };
    let mut page = state
        .forge
        .accounts
        .list(&viewer, filter, paging.slice())
        .await?;
    let counts = Vec::from_iter(page.items.iter_mut().map(|it| (it.id, &mut it.social)));
    state
        .forge
        .social()
        .restrict_counts(&viewer, counts)
        .await?;
    let users = page.items.iter().map(|user| User::of(user, &viewer, &base));
    let results = UserSearchResults {
        ok: true,
        data: users.collect(),
    };
    Ok(paging.respond(&results, page.total))
}

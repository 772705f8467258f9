//! Routes for email addresses.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use axum::{Extension, Json};
use domain::accounts::EmailAddress;
use domain::tokens::{Category, Level, TokenPermission};
use domain::{User, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::{permitted, signed_in};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, SiteAdmin};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::mail;
use crate::rate_limit::RateLimits;

/// An email address of a user.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Email {
    email: String,
    verified: bool,
    primary: bool,
    user_id: i64,
    username: String,
}

impl From<EmailAddress> for Email {
    fn from(address: EmailAddress) -> Self {
        Self {
            email: address.email,
            verified: address.is_verified,
            primary: address.is_primary,
            user_id: address.account.0,
            username: address.account_name,
        }
    }
}

/// The email addresses to add or remove.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct EmailsOption {
    emails: Vec<String>,
}

impl EmailsOption {
    fn emails(&self) -> Vec<&str> {
        self.emails.iter().map(String::as_str).collect()
    }
}

async fn own(state: &AppState, user: &User) -> Result<Json<Vec<Email>>, ApiError> {
    let addresses = state.forge.accounts.emails(user.id).await?;
    Ok(Json(addresses.into_iter().map(Email::from).collect()))
}

/// Lists the signed-in user's email addresses.
#[utoipa::path(
    get,
    path = "/user/emails",
    tag = "user",
    operation_id = "userListEmails",
    responses((status = 200, body = [Email])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
) -> Result<Json<Vec<Email>>, ApiError> {
    own(
        &state,
        permitted(&viewer, Level::Read, TokenPermission::Emails)?,
    )
    .await
}

/// Adds email addresses.
///
/// They are unverified until the user opens the link that is mailed to each. The response lists all
/// the user's addresses.
#[utoipa::path(
    post,
    path = "/user/emails",
    tag = "user",
    operation_id = "userAddEmail",
    request_body = EmailsOption,
    responses((status = 201, body = [Email])),
)]
pub(super) async fn add(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(limits): Extension<Arc<RateLimits>>,
    Body(body): Body<EmailsOption>,
) -> Result<(StatusCode, Json<Vec<Email>>), ApiError> {
    let user = signed_in(&viewer, Level::Write, Category::User)?;
    if body.emails.is_empty() {
        return Err(ApiError::invalid(
            "invalid field `emails`: the list is empty",
        ));
    }
    let send_mail = mail::is_available(&state);
    if send_mail && body.emails.len() < domain::limits::EMAILS_PER_ACCOUNT {
        (0..body.emails.len()).try_for_each(|_| limits.mail_by(&state, user))?;
    }
    let accounts = &state.forge.accounts;
    accounts.add_emails(user, &body.emails(), send_mail).await?;
    Ok((StatusCode::CREATED, own(&state, user).await?))
}

/// Removes secondary email addresses.
#[utoipa::path(
    delete,
    path = "/user/emails",
    tag = "user",
    operation_id = "userDeleteEmail",
    request_body = EmailsOption,
    responses((status = 204)),
)]
pub(super) async fn remove(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Body(body): Body<EmailsOption>,
) -> Result<StatusCode, ApiError> {
    let user = signed_in(&viewer, Level::Write, Category::User)?;
    let accounts = &state.forge.accounts;
    accounts.remove_emails(user, &body.emails()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists the email addresses of all users.
#[utoipa::path(
    get,
    path = "/admin/emails",
    tag = "admin",
    operation_id = "adminGetAllEmails",
    params(PageQuery),
    responses((status = 200, body = [Email])),
)]
pub(super) async fn list_all(
    state: State<Arc<AppState>>,
    admin: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    search(state, admin, Query(EmailQuery::default()), paging).await
}

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct EmailQuery {
    /// Text in the address or the user name.
    q: String,
}

/// Searches the email addresses of all users.
#[utoipa::path(
    get,
    path = "/admin/emails/search",
    tag = "admin",
    operation_id = "adminSearchEmails",
    params(EmailQuery, PageQuery),
    responses((status = 200, body = [Email])),
)]
pub(super) async fn search(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Query(query): Query<EmailQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let accounts = &state.forge.accounts;
    let page = accounts
        .search_emails(query.q.trim(), paging.slice())
        .await?;
    let emails: Vec<Email> = page.items.into_iter().map(Email::from).collect();
    Ok(paging.respond(&emails, page.total))
}

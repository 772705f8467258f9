use std::sync::Arc;

use axum::Extension;
use axum::extract::{Query, Request, State};
use axum::response::{IntoResponse, Redirect, Response};
use domain::User;
use domain::accounts::AccountEdit;
use frontend_core::AppState;
use frontend_core::auth::{AuthError, PASSWORD_PATH, session_cookie, sign_in};
use frontend_core::error::{ToFailure, error_chain};
use frontend_core::request::{BaseUrl, Peer};
use frontend_ui::error::PageError;
use frontend_ui::form::{check_own, read_form};
use frontend_ui::layout::Page;
use frontend_ui::visitor::Visitor;
use http::{StatusCode, header};
use maud::html;
use serde::Deserialize;

/// The query parameters of the password page.
#[derive(Deserialize)]
pub(super) struct PasswordQuery {
    /// Whether to confirm that the password was changed.
    #[serde(default)]
    changed: bool,
}

#[derive(Deserialize)]
struct PasswordForm {
    old_password: String,
    password: String,
    /// The new password again, to catch typing errors in the masked field.
    retype: String,
    #[serde(default)]
    token: String,
}

/// `GET /user/settings/account`: shows the form to change the password.
pub(super) async fn show(
    Extension(visitor): Extension<Visitor>,
    Query(query): Query<PasswordQuery>,
) -> Response {
    if visitor.user().is_none() {
        return Redirect::to("/login").into_response();
    }
    page(&visitor, query.changed, None)
}

/// `POST /user/settings/account`: changes the password. All sessions end, and the requesting
/// browser gets a new one.
pub(super) async fn change(
    State(state): State<Arc<AppState>>,
    Extension(visitor): Extension<Visitor>,
    Extension(base): Extension<BaseUrl>,
    request: Request,
) -> Result<Response, PageError> {
    let peer = Peer::of(request.extensions());
    let form: PasswordForm = read_form(&state, request).await?;
    check_own(visitor.form_token.as_deref(), &form.token)?;
    let user = visitor.user().ok_or_else(PageError::not_found)?;
    let changed = match change_password(&state, user, &form, peer).await {
        Ok(changed) => changed,
        Err(rejection) => return Ok(page(&visitor, false, Some(&rejection))),
    };
    let secret = match state.forge.tokens.open_session(&changed).await {
        Ok(secret) => secret,
        // The password has changed anyway, so the user can sign in with the new one.
        Err(error) => {
            tracing::warn!(error = %error_chain(&error), "no session after password change");
            return Ok(Redirect::to("/login").into_response());
        }
    };
    let url = format!("{PASSWORD_PATH}?changed=true");
    let mut response = Redirect::to(&url).into_response();
    let cookie = session_cookie(&secret, base.is_secure());
    response.headers_mut().append(header::SET_COOKIE, cookie);
    Ok(response)
}

/// Replaces the password. The old one is verified and throttled as in a sign-in.
async fn change_password(
    state: &AppState,
    user: &User,
    form: &PasswordForm,
    peer: Peer,
) -> Result<User, PageError> {
    if form.password != form.retype {
        let message = "the new password was typed in two ways";
        return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    let viewer = match sign_in(state, &user.name, &form.old_password, peer).await {
        Ok(viewer) => viewer,
        Err(error @ AuthError::Wrong) => {
            return Err(PageError::new(error.status(), "the old password is wrong"));
        }
        Err(error) => return Err(error.into()),
    };
    if user.must_change_password && form.password == form.old_password {
        let message = "the new password must differ from the old one";
        return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    let edit = AccountEdit {
        password: Some(&form.password),
        must_change_password: Some(false),
        ..AccountEdit::default()
    };
    // Edit the account as it was when the old password was verified, so that a concurrent password
    // change wins.
    let user = viewer.user().ok_or_else(PageError::not_found)?;
    Ok(state.forge.accounts.edit(user, edit).await?)
}

fn page(visitor: &Visitor, is_changed: bool, rejection: Option<&PageError>) -> Response {
    let content = html! {
        form.form method="post" action=(PASSWORD_PATH) {
            h1 { "Change your password" }
            @if visitor.user().is_some_and(|user| user.must_change_password) {
                p.notice { "You must change your password before you can use this account." }
            }
            @if is_changed {
                p role="status" { "Your password was changed, and all other sessions have ended." }
            }
            @if let Some(rejection) = rejection { p.notice role="alert" { (rejection.message) } }
            p { "This ends all your other sessions. Access tokens and SSH keys stay good until they are removed." }
            input type="hidden" name="token" value=(visitor.form_token.as_deref().unwrap_or_default());
            label for="old" { "Old password" }
            input #old name="old_password" type="password" autocomplete="current-password" required;
            label for="new" { "New password" }
            input #new name="password" type="password" autocomplete="new-password" required;
            label for="retype" { "New password again" }
            input #retype name="retype" type="password" autocomplete="new-password" required;
            button type="submit" { "Change" }
        }
    };
    let title = "Change your password";
    let mut response = Page { title, content }.in_user_settings(visitor);
    if let Some(rejection) = rejection {
        *response.status_mut() = rejection.status;
    }
    response
}

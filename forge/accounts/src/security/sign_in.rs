//! Signing in with a password and a second factor, and signing out.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use frontend_core::NavigationArea;
use frontend_core::auth::{
    Session, check_password, check_second_factor, clear_cookie, clear_pending_cookie,
    pending_cookie, pending_user, session_cookie,
};
use frontend_core::config::PasswordPolicy;
use frontend_core::request::Peer;
use frontend_ui::components::Button;
use frontend_ui::components::Link;
use frontend_ui::error::PageError;
use frontend_ui::form::{CsrfForm, Errors, Field, Form};
use frontend_ui::format::encode_query;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{local_path, redirect};
use frontend_ui::visitor::Visitor;
use http::{HeaderMap, HeaderValue, header};
use maud::html;
use serde::Deserialize;

use crate::pages::paths;

pub(super) const PATH: &str = "/login";
pub(super) const CODE_PATH: &str = "/user/two_factor";

/// The parameter that names the page to return to.
const RETURN: &str = "redirect_to";

#[derive(Default, Deserialize)]
pub(super) struct PasswordForm {
    name: String,
    password: String,
    #[serde(default)]
    redirect_to: String,
}

#[derive(Deserialize)]
pub(super) struct CodeForm {
    code: String,
    #[serde(default)]
    redirect_to: String,
}

/// `GET /login`: shows the sign-in form.
pub(super) async fn show(visitor: Visitor) -> Response {
    let form = PasswordForm {
        redirect_to: visitor.query(RETURN).unwrap_or_default(),
        ..PasswordForm::default()
    };
    match visitor.user() {
        Some(_) => redirect(&form.redirect_to).into_response(),
        None => password_page(&visitor, &form, &Errors::new()),
    }
}

/// `POST /login`: checks the password, then opens a session or asks for the second factor.
pub(super) async fn submit(
    visitor: Visitor,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    form: Result<CsrfForm<PasswordForm>, PageError>,
) -> Result<Response, PageError> {
    let form = match form {
        Ok(CsrfForm(form)) => form,
        // The form's cookie expires while a page is left open, so offer a fresh form.
        Err(error) => {
            let errors = Errors::from_page_error("", error);
            return Ok(password_page(&visitor, &PasswordForm::default(), &errors));
        }
    };
    let state = visitor.state();
    let found = match check_password(state, form.name.trim(), &form.password, peer).await {
        Ok(found) => found,
        Err(error) => {
            return Ok(password_page(
                &visitor,
                &form,
                &Errors::from_failure("", &error),
            ));
        }
    };
    complete_sign_in(&visitor, &headers, found.user, &form.redirect_to).await
}

/// Opens a session for a user who has passed the first step, or asks for the second factor.
#[boxed::future]
pub async fn complete_sign_in(
    visitor: &Visitor,
    headers: &HeaderMap,
    user: User,
    target: &str,
) -> Result<Response, PageError> {
    let state = visitor.state();
    if !state.forge.two_factor.is_enabled(user.id).await? {
        return open_session(visitor, headers, &user, target).await;
    }
    let cookie = pending_cookie(state, user, visitor.base().is_secure()).await?;
    let next = redirect(with_return(CODE_PATH, target));
    Ok(with_cookie(next, cookie))
}

/// `GET /user/two_factor`: asks for the second factor.
pub(super) async fn show_code(visitor: Visitor, headers: HeaderMap) -> Result<Response, PageError> {
    let target = visitor.query(RETURN).unwrap_or_default();
    Ok(match pending_user(visitor.state(), &headers).await? {
        Some(_) => code_page(&visitor, &target, &Errors::new()),
        None => redirect(with_return(PATH, &target)).into_response(),
    })
}

/// `POST /user/two_factor`: checks the second factor and opens a session.
pub(super) async fn submit_code(
    visitor: Visitor,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    CsrfForm(form): CsrfForm<CodeForm>,
) -> Result<Response, PageError> {
    let Some(user) = pending_user(visitor.state(), &headers).await? else {
        let again = redirect(with_return(PATH, &form.redirect_to));
        return Ok(again
            .error("The sign-in has expired. Start again.")
            .into_response());
    };
    if let Err(error) = check_second_factor(visitor.state(), &user, &form.code, peer).await {
        let errors = Errors::from_failure("code", &error);
        return Ok(code_page(&visitor, &form.redirect_to, &errors));
    }
    let response = open_session(&visitor, &headers, &user, &form.redirect_to).await?;
    Ok(with_cookie(
        response,
        clear_pending_cookie(visitor.base().is_secure()),
    ))
}

/// `POST /logout`: ends the session.
pub(super) async fn sign_out(
    visitor: Visitor,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    form: Result<CsrfForm, PageError>,
) -> Result<Response, PageError> {
    let state = visitor.state();
    let Some(secret) = Session::of(state, &headers, peer).await?.secret else {
        // Another site's form carries no cookie, and must not clear it either.
        return Ok(redirect("/").into_response());
    };
    form?;
    state.forge.tokens.close_session(&secret).await?;
    Ok(with_cookie(
        redirect("/"),
        clear_cookie(visitor.base().is_secure()),
    ))
}

/// Opens a session for a user who has passed every step, and redirects to `target`.
#[boxed::future]
pub async fn open_session(
    visitor: &Visitor,
    headers: &HeaderMap,
    user: &User,
    target: &str,
) -> Result<Response, PageError> {
    let agent = headers.get(header::USER_AGENT);
    let agent = agent.and_then(|agent| agent.to_str().ok());
    let tokens = &visitor.state().forge.tokens;
    let secret = tokens.open_browser_session(user, agent.unwrap_or_default());
    let cookie = session_cookie(&secret.await?, visitor.base().is_secure());
    Ok(with_cookie(redirect(target), cookie))
}

fn with_cookie(response: impl IntoResponse, cookie: HeaderValue) -> Response {
    let mut response = response.into_response();
    response.headers_mut().append(header::SET_COOKIE, cookie);
    response
}

fn with_return(path: &str, target: &str) -> String {
    match local_path(target) {
        Some(target) => format!("{path}?{RETURN}={}", encode_query(target)),
        None => path.to_owned(),
    }
}

fn password_page(visitor: &Visitor, input: &PasswordForm, errors: &Errors) -> Response {
    let name = Field::text("name", "User name or email address")
        .value(&input.name)
        .autocomplete("username")
        .required();
    let password = Field::password("password", "Password")
        .autocomplete("current-password")
        .required();
    let state = visitor.state();
    let policy = state.site().passwords;
    let password = match policy {
        PasswordPolicy::On => {
            password.hint(html! { a href=(paths::FORGOT_PASSWORD) { "Forgot your password?" } })
        }
        _ => password,
    };
    let (name, password) = match input.name.is_empty() {
        true => (name.autofocus(), password),
        false => (name, password.autofocus()),
    };
    let form = Form::post(visitor, PATH)
        .errors(errors)
        .hidden(RETURN, local_path(&input.redirect_to).unwrap_or_default())
        .field(name)
        .field(password)
        .submit("Sign in");
    let title = "Sign in";
    let single_sign_on = state.sign_in_methods.get();
    let providers = single_sign_on
        .providers
        .iter()
        .map(|(label, path)| Link::new(label, path).icon(frontend_ui::icons::LuLogIn));
    let methods = Vec::from_iter(providers.chain(visitor.site_links(NavigationArea::SignIn)));
    let is_for_everyone = policy == PasswordPolicy::On || single_sign_on.directory.is_some();
    let content = html! {
        h1 { (title) }
        @if is_for_everyone { (form) }
        @if !methods.is_empty() {
            div.security-methods {
                @if is_for_everyone { p.faint.small.security-center { "or" } }
                @for link in methods {
                    @let button = Button::link(link.label, with_return(&link.href, &input.redirect_to));
                    @match link.icon {
                        Some(icon) => (button.icon(icon)),
                        None => (button),
                    }
                }
            }
        }
        @if !is_for_everyone && (policy == PasswordPolicy::Administrators || !errors.is_empty()) {
            details.security-add open[!errors.is_empty()] {
                summary { "Sign in as an administrator" }
                (form)
            }
        }
        @if state.site().sign_up.enabled {
            p.security-center { "New here? " a href=(paths::SIGN_UP) { "Create an account" } }
        }
    };
    (errors.status(), Page { title, content }.narrow(visitor)).into_response()
}

fn code_page(visitor: &Visitor, target: &str, errors: &Errors) -> Response {
    let code = Field::text("code", "Authentication code")
        .autocomplete("one-time-code")
        .hint("Enter the code from your authenticator app, or one of your recovery codes.")
        .monospace()
        .required()
        .autofocus();
    let form = Form::post(visitor, CODE_PATH)
        .errors(errors)
        .hidden(RETURN, local_path(target).unwrap_or_default())
        .field(code)
        .submit("Verify");
    let title = "Two-factor authentication";
    let content = html! {
        h1 { (title) }
        (form)
        p.faint.small.security-center { "If you have lost both, ask an administrator to reset it." }
    };
    (errors.status(), Page { title, content }.narrow(visitor)).into_response()
}

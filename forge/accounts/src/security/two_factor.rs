//! Setting up and turning off two-factor authentication. Every change is confirmed.

use axum::Extension;
use axum::response::{IntoResponse, Response};
use domain::User;
use domain::two_factor::{RequirementScope, TotpSeed, TwoFactorError, TwoFactorStatus};
use frontend_core::auth::ENROLL_PATH;
use frontend_core::request::Peer;
use frontend_ui::components::{
    Alert, Button, Heading, Tone, badge, code_block, copy_field, icon, relative_time,
    two_factor_notice,
};
use frontend_ui::error::PageError;
use frontend_ui::form::{Confirm, CsrfForm, Errors, Field, Form};
use frontend_ui::format::{encode_query, plural};
use frontend_ui::icons;
use frontend_ui::layout::Page;
use frontend_ui::redirect::{Redirect, redirect};
use frontend_ui::visitor::{CurrentUser, Visitor};
use http::StatusCode;
use maud::{Markup, PreEscaped, html};
use qrcode::QrCode;
use qrcode::render::svg;
use serde::Deserialize;

use crate::security::sessions::current_session;
use crate::security::{SECURITY_PATH, confirm_identity, confirmation_field};

pub(super) const DISABLE_PATH: &str = "/user/settings/security/two_factor/disable";
pub(super) const REGENERATE_PATH: &str = "/user/settings/security/two_factor/regenerate_scratch";

/// The number of recovery codes at which the page advises new ones.
const FEW_RECOVERY_CODES: u64 = 2;

#[derive(Deserialize)]
pub(super) struct EnrollForm {
    /// The seed that the page showed. Nothing is stored before its code is confirmed.
    seed: String,
    code: String,
    #[serde(default)]
    password: String,
}

#[derive(Deserialize)]
pub(super) struct PasswordForm {
    #[serde(default)]
    password: String,
}

/// Renders the section of the security page.
pub(super) async fn section(visitor: &Visitor, user: &User) -> Result<Markup, PageError> {
    let two_factor = &visitor.state().forge.two_factor;
    let (status, required_by) = (
        two_factor.status(user.id).await?,
        required_by(visitor, user).await?,
    );
    let content = match status {
        Some(status) => enabled_rows(
            visitor,
            status,
            confirmation_field(visitor, user).await?,
            required_by.as_deref(),
        ),
        None => {
            let action = match two_factor.check_available().await {
                Ok(()) => html! { (Button::link("Set up", ENROLL_PATH).primary()) },
                Err(_) => {
                    html! { (badge(Tone::Warning, "Unavailable: ask an administrator for the encryption key")) }
                }
            };
            let title = html! { strong { "Authenticator app" } (badge(Tone::Neutral, "Off")) };
            let text = html! { "Your password alone is enough to sign in." };
            row(icons::LuSmartphone, &title, &text, &action)
        }
    };
    let heading = Heading::section("Two-factor authentication").description(
        "Signing in also needs a code from your phone. Git and other clients then use an access token or an SSH key.",
    );
    Ok(html! {
        (heading)
        @if let (None, Some(names)) = (status, &required_by) { (two_factor_notice(names)) }
        div.card { ul.list { (content) } }
    })
}

/// Names the site or the organisations that require two-factor authentication of a user.
async fn required_by(visitor: &Visitor, user: &User) -> Result<Option<String>, PageError> {
    let two_factor = &visitor.state().forge.two_factor;
    if two_factor.is_required(RequirementScope::Site).await? {
        return Ok(Some("this site".to_owned()));
    }
    let names = two_factor.required_by(user).await?;
    Ok((!names.is_empty()).then(|| names.join(", ")))
}

fn enabled_rows(
    visitor: &Visitor,
    status: TwoFactorStatus,
    password: Option<Field>,
    required_by: Option<&str>,
) -> Markup {
    let disable = Confirm::new(visitor, DISABLE_PATH, "Turn off")
        .title("Turn off two-factor authentication?")
        .message(html! {
            "Your password alone will be enough to sign in, and your recovery codes are deleted."
            @if let Some(names) = required_by {
                " " strong { "You lose your access to " (names) " until you set it up again." }
            }
        });
    let regenerate = Confirm::new(visitor, REGENERATE_PATH, "Generate new codes")
        .trigger(Button::plain("Generate new codes"))
        .message("Your present recovery codes stop working.");
    let [disable, regenerate] =
        [disable, regenerate].map(|confirm| password.iter().cloned().fold(confirm, Confirm::field));
    let is_low = status.recovery_codes <= FEW_RECOVERY_CODES;
    let left = plural(status.recovery_codes, "code left", "codes left");
    html! {
        (row(
            icons::LuSmartphone,
            &html! { strong { "Authenticator app" } (badge(Tone::Success, "On")) },
            &html! { span { "Set up " (relative_time(visitor, status.created)) } },
            &html! { (disable) },
        ))
        (row(
            icons::LuLifeBuoy,
            &html! { strong { "Recovery codes" } (badge(if is_low { Tone::Warning } else { Tone::Neutral }, left)) },
            &html! { "Each signs you in once if you lose your phone." },
            &html! { (regenerate) },
        ))
    }
}

fn row(symbol: frontend_ui::Icon, title: &Markup, text: &Markup, action: &Markup) -> Markup {
    html! {
        li.entry {
            span.entry-icon { (icon(symbol)) }
            div.grow { div.row { (title) } div.meta { (text) } }
            (action)
        }
    }
}

/// Shows a new seed as a QR code, with a form to confirm it.
pub(super) async fn show_enroll(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
) -> Result<Response, PageError> {
    let state = visitor.state();
    if state.forge.two_factor.is_enabled(user.id).await? {
        return Ok(redirect(SECURITY_PATH).into_response());
    }
    state.forge.two_factor.check_available().await?;
    let seed = TotpSeed::generate(&*state.runtime.random);
    enroll_page(&visitor, &user, &seed, &Errors::new()).await
}

/// Turns two-factor authentication on, and shows the recovery codes.
pub(super) async fn enroll(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<EnrollForm>,
) -> Result<Response, PageError> {
    let damaged = || {
        PageError::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            "The setup key is invalid.",
        )
    };
    let seed = TotpSeed::from_base32(&form.seed).ok_or_else(damaged)?;
    if let Err(error) = confirm_identity(&visitor, &user, &form.password, peer).await {
        let field = if form.password.is_empty() {
            ""
        } else {
            "password"
        };
        let errors = Errors::from_page_error(field, error);
        return enroll_page(&visitor, &user, &seed, &errors).await;
    }
    let (two_factor, session) = (
        &visitor.state().forge.two_factor,
        current_session(&visitor)?,
    );
    let errors = match two_factor
        .enable(&user, &seed, &form.code, Some(session))
        .await
    {
        Ok(codes) => {
            let notice = "Two-factor authentication is on, and your other sessions have ended.";
            return Ok(codes_page(&visitor, notice, &codes));
        }
        Err(TwoFactorError::WrongCode) => Errors::of(
            "code",
            "The code is wrong. Check the time on your phone, and enter the current one.",
        ),
        Err(error) => return Err(error.into()),
    };
    enroll_page(&visitor, &user, &seed, &errors).await
}

/// Turns two-factor authentication off.
pub(super) async fn disable(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<PasswordForm>,
) -> Result<Redirect, PageError> {
    if let Err(error) = confirm_identity(&visitor, &user, &form.password, peer).await {
        return Ok(redirect(SECURITY_PATH).error(error.message));
    }
    if required_by(&visitor, &user).await?.is_some() {
        // Otherwise the user could not set it up again.
        visitor.state().forge.two_factor.check_available().await?;
    }
    visitor.state().forge.two_factor.disable(&user).await?;
    Ok(redirect(SECURITY_PATH).success("Two-factor authentication is off."))
}

/// Replaces the recovery codes, and shows the new ones.
pub(super) async fn regenerate(
    visitor: Visitor,
    CurrentUser(user): CurrentUser,
    Extension(peer): Extension<Peer>,
    CsrfForm(form): CsrfForm<PasswordForm>,
) -> Result<Response, PageError> {
    if let Err(error) = confirm_identity(&visitor, &user, &form.password, peer).await {
        return Ok(redirect(SECURITY_PATH).error(error.message).into_response());
    }
    let two_factor = &visitor.state().forge.two_factor;
    let codes = two_factor.regenerate_recovery_codes(&user).await?;
    let notice = "Your earlier recovery codes no longer work.";
    Ok(codes_page(&visitor, notice, &codes))
}

async fn enroll_page(
    visitor: &Visitor,
    user: &User,
    seed: &TotpSeed,
    errors: &Errors,
) -> Result<Response, PageError> {
    let password = confirmation_field(visitor, user).await?;
    let seed = seed.to_base32();
    let code = Field::text("code", "Six-digit code from the app")
        .autocomplete("one-time-code")
        .input_mode("numeric")
        .monospace()
        .required();
    let form = Form::post(visitor, ENROLL_PATH)
        .errors(errors)
        .hidden("seed", &seed)
        .field(code);
    let form = password.into_iter().fold(form, Form::field);
    let form = match user.must_enroll_two_factor {
        true => form.submit("Turn on"),
        false => form.submit("Turn on").cancel(SECURITY_PATH),
    };
    let title = "Set up two-factor authentication";
    let content = html! {
        @if user.must_enroll_two_factor {
            (Alert::warning("This site requires two-factor authentication. Your pages, tokens and SSH keys work again once it is set up."))
        }
        (Heading::page(title))
        div.security-step {
            (Heading::section("1. Scan the QR code")
                .description("Use any authenticator app or password manager that supports TOTP."))
            @if let Some(image) = qr_code(&provisioning_uri(visitor, user, &seed)) {
                div.security-qr role="img" aria-label="QR code of the setup key" { (image) }
            }
            p { "If you cannot scan it, enter this setup key:" }
            (copy_field("Setup key", &seed))
        }
        div.security-step { (Heading::section("2. Confirm")) (form) }
    };
    let page = Page { title, content }.in_user_settings(visitor);
    Ok((errors.status(), page).into_response())
}

/// Returns the URI that authenticator apps read. Its label names the server, without a port,
/// because a colon separates the issuer.
fn provisioning_uri(visitor: &Visitor, user: &User, seed: &str) -> String {
    const ISSUER: &str = "DevFlow%20Code";
    let authority = visitor.base().as_str().split('/').nth(2);
    let host = authority.and_then(|authority| authority.split(':').next());
    let account = encode_query(&format!("{}@{}", user.name, host.unwrap_or_default()));
    format!("otpauth://totp/{ISSUER}:{account}?secret={seed}&issuer={ISSUER}")
}

/// Renders text as an inline SVG image, black on white in both themes.
fn qr_code(text: &str) -> Option<Markup> {
    let document = QrCode::new(text).ok()?.render::<svg::Color<'_>>().build();
    Some(PreEscaped(document[document.find("<svg")?..].to_owned()))
}

fn codes_page(visitor: &Visitor, notice: &str, codes: &[String]) -> Response {
    let title = "Save your recovery codes";
    let content = html! {
        (Alert::success(notice))
        (Heading::page(title).description(
            "Each code signs you in once if you lose your phone. They are shown only now, so keep them in a password manager or print them.",
        ))
        div.security-step { (code_block(&codes.join("\n"))) }
        (Button::link("I have saved them", SECURITY_PATH).primary())
    };
    Page { title, content }.in_user_settings(visitor)
}

//! The page for a form that a read-only window has refused.

use axum::response::Response;
use http::StatusCode;
use maud::html;
use platform_db::read_only::Window;

use crate::error::PageError;
use crate::policy::may_show_secrets;
use crate::visitor::Visitor;

/// The parts of the names of fields that are never sent back.
const SECRET_NAMES: [&str; 5] = ["password", "passphrase", "token", "secret", "key"];

/// Renders the refusal with the user's text. Scripts show only the reason, and keep the form as it is.
pub(crate) fn refusal(visitor: &Visitor, window: &Window) -> Response {
    let context = &visitor.context;
    let is_text = |name: &str, value: &str| match may_show_secrets(visitor.path()) {
        true => context.editing.has_edited(name, value),
        false => {
            name.starts_with(char::is_alphabetic)
                && !SECRET_NAMES.iter().any(|it| name.contains(it))
        }
    };
    let fields = form_urlencoded::parse(context.submission.fields());
    let texts =
        Vec::from_iter(fields.filter(|(name, value)| !value.is_empty() && is_text(name, value)));
    let unsaved = html! {
        @if !texts.is_empty() {
            div.medium {
                p { "Your text was not saved. Copy it, or reload this page later to send it again." }
                dl.properties { @for (name, value) in &texts {
                    dt { "Your " (name.replace('_', " ")) }
                    dd { pre.box tabindex="0" { (value) } }
                } }
            }
        }
    };
    PageError::new(StatusCode::SERVICE_UNAVAILABLE, window.to_string()).page_with(visitor, &unsaved)
}

//! The marks of commit statuses.

use domain::statuses::{Status, StatusState};
use frontend_ui::components::{Tone, icon};
use frontend_ui::icons;
use git_id::ObjectId;
use maud::{Markup, html};

/// Renders a coloured icon for the state of one check, or of all checks of a commit.
pub fn status_icon(state: StatusState) -> Markup {
    let (tone, symbol, label) = match state {
        StatusState::Pending => (Tone::Warning, icons::LuCircleDot, "Pending"),
        StatusState::Success => (Tone::Success, icons::LuCheck, "Passed"),
        StatusState::Error => (Tone::Danger, icons::LuCircleAlert, "Could not run"),
        StatusState::Failure => (Tone::Danger, icons::LuX, "Failed"),
        StatusState::Warning => (Tone::Warning, icons::LuCheck, "Passed with warnings"),
        StatusState::Skipped => (Tone::Neutral, icons::LuCircleSlash, "Skipped"),
    };
    html! { span class={ "status-mark " (tone.class()) } role="img" aria-label=(label) title=(label) { (icon(symbol)) } }
}

/// Renders a commit's combined state as a link to its checks; nothing if it has none.
pub fn status_link(url: &str, commit: &ObjectId, state: Option<&StatusState>) -> Markup {
    html! {
        @if let Some(state) = state {
            a.status-link href={ (url) "/commit/" (commit) "#checks" } { span.visually-hidden { "Checks: " } (status_icon(*state)) }
        }
    }
}

/// Renders statuses as rows of a list. `note` may add a badge to a row.
pub fn status_rows(statuses: &[Status], note: impl Fn(&Status) -> Markup) -> Markup {
    html! {
        @for status in statuses {
            li.row.status-row {
                (status_icon(status.state))
                span.grow.wrap { strong { (status.context) } " " span.faint { (status.description) } }
                (note(status))
                @if !status.target_url.is_empty() {
                    a href=(status.target_url) rel="nofollow noopener noreferrer" { "Details" span.visually-hidden { " of " (status.context) } }
                }
            }
        }
    }
}

//! The look of a pull request's state, which the header, the merge box, lists and stacks share.

use domain::Viewer;
use frontend_ui::components::{self, Tone};
use frontend_ui::{Icon, icons};
use maud::{Markup, html};
use review_merge::{NextStep, Stage, Turn};
use review_pulls::Pull;

/// Only a pull request that is ready is green.
pub(crate) fn look(step: &NextStep) -> (Tone, Icon) {
    match (step.state, step.turn) {
        (Stage::Ready, _) => (Tone::Success, icons::LuCheck),
        (Stage::Draft, _) => (Tone::Neutral, icons::LuGitPullRequestDraft),
        (_, Turn::Author) => (Tone::Danger, icons::LuX),
        (_, Turn::Reviewers) => (Tone::Warning, icons::LuEye),
        _ => (Tone::Neutral, icons::LuClock),
    }
}

pub(crate) fn badge(step: &NextStep) -> Markup {
    html! { span.pull-state title=(step.message) { (components::badge(look(step).0, step.state.label())) } }
}

pub(crate) fn turn(step: &NextStep, viewer: &Viewer, pull: &Pull) -> &'static str {
    match step.turn {
        Turn::Author if viewer.account() == Some(pull.issue.author_id) => "Your turn",
        Turn::Author => "Author’s turn",
        Turn::Reviewers => "Reviewers’ turn",
        Turn::Maintainers | Turn::Nobody => "",
    }
}

//! The branches, checks and reviews in lists, which the module of pull requests supplies.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::statuses::StatusState;
use domain::{Repository, Viewer};
use frontend_ui::components::{Tone, icon};
use frontend_ui::icons;
use maud::{Markup, html};
use tracker_core::{Condition, Issue, IssueDetails, IssueId};

use super::{List, menu};
use crate::context::Result;

const REVIEW_FILTERS: [(&str, &str); 4] = [
    ("none", "No reviews"),
    ("required", "Review required"),
    ("approved", "Approved"),
    ("changes_requested", "Changes requested"),
];
const STATUS_FILTERS: [(&str, &str); 3] = [
    ("success", "Successful"),
    ("pending", "Pending"),
    ("failure", "Failing"),
];

/// Reads what the tracker does not know of pull requests.
#[async_trait]
pub trait PullSource: Send + Sync {
    /// Returns the summaries of the pull requests among items that the viewer may read.
    async fn summaries(
        &self,
        viewer: &Viewer,
        items: &[IssueDetails],
    ) -> Result<HashMap<IssueId, PullSummary>>;

    /// Returns the condition of `review:`, `status:`, `base:`, `head:`, or `awaiting:` with an account's id. Returns
    /// `None` for an unknown value.
    async fn condition(
        &self,
        repository: Option<&Repository>,
        name: &str,
        value: &str,
    ) -> Result<Option<Condition>>;
}

/// An extension of the tracker. With it, lists show and filter by the state of pull requests.
#[derive(Clone)]
pub struct PullLists(pub Arc<dyn PullSource>);

/// The details that a row shows of a pull request.
#[derive(Clone, Debug, Default)]
pub struct PullSummary {
    /// The branch that it merges into.
    pub base_branch: String,
    /// The branch that it comes from.
    pub head_branch: String,
    /// The owner of the fork that has this branch, if the viewer may read the fork.
    pub head_owner: Option<String>,
    /// The number of the head's checks in each state.
    pub checks: Vec<(StatusState, u64)>,
    /// The number of writers who approve.
    pub approvals: u32,
    /// The number of approvals that the base branch requires.
    pub required_approvals: u32,
    /// Its state, rendered.
    pub state: Markup,
    /// Whether it has changed since the viewer's review.
    pub has_new_changes: bool,
}

impl PullSummary {
    /// Renders the combined state of the checks, as a link to their tab.
    pub(super) fn checks_link(&self, path: &str) -> Markup {
        let count = |applies: fn(StatusState) -> bool| -> u64 {
            self.checks
                .iter()
                .filter(|it| applies(it.0))
                .map(|it| it.1)
                .sum()
        };
        let (total, passed) = (count(|_| true), count(StatusState::has_passed));
        let (tone, symbol, number, state) = match count(StatusState::has_failed) {
            0 if total == 0 => return html! {},
            0 if passed == total => (Tone::Success, icons::LuCheck, passed, "passed"),
            0 => (Tone::Warning, icons::LuCircleDot, total - passed, "pending"),
            failed => (Tone::Danger, icons::LuX, failed, "failed"),
        };
        let noun = if total == 1 { "check" } else { "checks" };
        html! {
            a class={ "issue-checks " (tone.class()) } href={ (path) "/checks" } {
                (icon(symbol)) (number) @if number < total { " of " (total) } " " (noun) " " (state)
            }
        }
    }

    /// Renders the state of an open pull request, and its approvals.
    pub(super) fn progress(&self, issue: &Issue) -> Markup {
        html! { @if !issue.is_closed {
            (self.state)
            @match (self.approvals, self.required_approvals) {
                (0, _) => {},
                (given, required) if given < required => span { (given) " of " (required) " approvals" },
                _ => span { "Approved" },
            }
        } }
    }

    pub(super) fn branches(&self, list: &List<'_>) -> Markup {
        let head =
            html! { @if let Some(owner) = &self.head_owner { (owner) ":" } (self.head_branch) };
        html! {
            span.issue-branches {
                (list.toggle("head", &self.head_branch, head))
                (icon(icons::LuArrowRight)) span.visually-hidden { " into " }
                (list.toggle("base", &self.base_branch, &self.base_branch))
            }
        }
    }
}

/// Renders the menus that filter by reviews and by checks.
pub(super) fn filters(list: &List<'_>) -> Markup {
    let reviews = html! {
        @for (value, label) in REVIEW_FILTERS {
            @if value != "required" || !list.is_site_wide { (list.toggle("review", value, label)) }
        }
        @if list.visitor.user().is_some() {
            (list.toggle("reviewed-by", "@me", "Reviewed by you"))
            (list.toggle("review-requested", "@me", "Waiting for your review"))
        }
        (list.toggle("draft", "false", "Ready for review"))
        (list.toggle("draft", "true", "Drafts"))
    };
    let checks =
        html! { @for (value, label) in STATUS_FILTERS { (list.toggle("status", value, label)) } };
    html! { (menu("Reviews").item(reviews)) (menu("Checks").item(checks)) }
}

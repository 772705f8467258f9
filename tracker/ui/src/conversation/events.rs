//! The entries of a timeline that are not comments.

use frontend_ui::components::{Avatar, icon, relative_time};
use frontend_ui::format::plural;
use frontend_ui::visitor::Visitor;
use frontend_ui::{Icon, icons};
use maud::{Markup, html};
use tracker_core::models::format_duration;
use tracker_core::{
    Change, CloseReason, IssueDetails, Label, Relation, Source, TimelineEntry, Verdict,
};

use crate::parts::{format_day, label_chip, state_icon, user_link};

/// The icon of an entry, the class that colours it, and what its actor did.
type Look = (Icon, &'static str, Markup);

/// Renders an entry as one line. A change that has no wording renders as nothing.
pub fn event_row(visitor: &Visitor, entry: &TimelineEntry) -> Markup {
    let Some((symbol, class, text)) = of_state(entry)
        .or_else(|| of_stack(entry))
        .or_else(|| of_fields(entry))
        .or_else(|| of_time(entry))
        .or_else(|| of_hierarchy(entry))
        .or_else(|| of_review(entry))
        .or_else(|| of_pull(visitor, entry))
    else {
        return html! {};
    };
    html! {
        div.issue-event {
            span class={ "issue-event-icon " (class) } { (icon(symbol)) }
            div {
                (Avatar::from(&entry.actor)) " " (user_link(&entry.actor)) " " (text) " " (relative_time(visitor, entry.created))
                (source(entry))
            }
        }
    }
}

/// Renders a link to an issue, with its state and title.
pub(super) fn issue_link(details: &IssueDetails, has_repository: bool) -> Markup {
    let IssueDetails {
        issue, repository, ..
    } = details;
    html! {
        (state_icon(issue)) " "
        a.issue-link href=(issue.path(repository)) {
            (issue.title) " " span.faint { @if has_repository { (repository.full_name()) } "#" (issue.number) }
        }
    }
}

fn source(entry: &TimelineEntry) -> Markup {
    html! {
        @if let Some(details) = &entry.source_issue {
            p { (issue_link(details, true)) }
        } @else if let (Some(Source::Commit { id, subject, .. }), Some(repository)) = (entry.change.source(), &entry.source_repository) {
            p { (commit(&format!("/{}", repository.full_name()), &id)) " " (subject) }
        }
    }
}

fn commit(repository: &str, id: &str) -> Markup {
    html! { a.mono href={ (repository) "/commit/" (id) } { (id.get(..10).unwrap_or(id)) } }
}

fn because(reason: &str) -> Markup {
    html! { @if !reason.is_empty() { " (" (reason) ")" } }
}

fn of_state(entry: &TimelineEntry) -> Option<Look> {
    let relation = |relation: Relation| match relation {
        Relation::BlockedBy => "blocked by",
        Relation::Blocks => "blocking",
        Relation::Related => "related to",
    };
    let other = html! { @if let Some(other) = &entry.source_issue { " #" (other.issue.number) } };
    Some(match &entry.change {
        Change::Closed { reason, .. } => match reason {
            CloseReason::Completed => (
                icons::LuCircleCheck,
                "issue-state-done",
                html! { "closed this" },
            ),
            CloseReason::NotPlanned => (
                icons::LuCircleSlash,
                "issue-state-draft",
                html! { "closed this as not planned" },
            ),
            CloseReason::Duplicate => (
                icons::LuCircleSlash,
                "issue-state-draft",
                html! { "closed this as a duplicate" },
            ),
        },
        Change::Reopened => (
            icons::LuCircleDot,
            "issue-state-open",
            html! { "reopened this" },
        ),
        Change::Locked { reason } => (
            icons::LuLock,
            "",
            html! { "locked the conversation" (because(reason)) },
        ),
        Change::Unlocked => (icons::LuLockOpen, "", html! { "unlocked the conversation" }),
        Change::Pinned => (icons::LuPin, "", html! { "pinned this" }),
        Change::Unpinned => (icons::LuPinOff, "", html! { "unpinned this" }),
        Change::Referenced { closes: false, .. } => {
            (icons::LuBookmark, "", html! { "mentioned this" })
        }
        Change::Referenced { closes: true, .. } => (
            icons::LuBookmark,
            "",
            html! { "linked a change that closes this" },
        ),
        Change::RelationAdded { relation: it, .. } => (
            icons::LuLink,
            "",
            html! { "marked this as " (relation(*it)) (other) },
        ),
        Change::RelationRemoved { relation: it, .. } => (
            icons::LuLink,
            "",
            html! { "marked this as no longer " (relation(*it)) (other) },
        ),
        _ => return None,
    })
}

fn of_hierarchy(entry: &TimelineEntry) -> Option<Look> {
    let (symbol, text) = match entry.change {
        Change::SubIssueAdded { .. } => (icons::LuListTree, "added a sub-issue"),
        Change::SubIssueRemoved { .. } => (icons::LuListTree, "removed a sub-issue"),
        Change::ParentAdded { .. } => (icons::LuListTree, "added a parent issue"),
        Change::ParentRemoved { .. } => (icons::LuListTree, "removed a parent issue"),
        Change::Transferred { .. } => (
            icons::LuArrowRight,
            "transferred this from another repository",
        ),
        _ => return None,
    };
    Some((symbol, "", html! { (text) }))
}

fn of_time(entry: &TimelineEntry) -> Option<Look> {
    let spent = |seconds: &u64| html! { strong { (format_duration(*seconds)) } };
    let text = match &entry.change {
        Change::StopwatchStarted => html! { "started working on this" },
        Change::StopwatchStopped { seconds } => html! { "worked on this for " (spent(seconds)) },
        Change::StopwatchCancelled => html! { "discarded a stopwatch" },
        Change::TimeAdded { seconds } => html! { "added " (spent(seconds)) " of work" },
        Change::TimeRemoved { seconds } => html! { "removed " (spent(seconds)) " of work" },
        _ => return None,
    };
    Some((icons::LuTimer, "", text))
}

fn of_fields(entry: &TimelineEntry) -> Option<Look> {
    let replaced = |field: &str, old: &str, new: &str| {
        html! {
            @if old.is_empty() { "set the " (field) " to " strong { (new) } }
            @else if new.is_empty() { "removed the " (field) " " strong { (old) } }
            @else { "changed the " (field) " from " del { (old) } " to " strong { (new) } }
        }
    };
    let chips = |verb: &str, labels: &[Label]| {
        html! {
            @if !labels.is_empty() { (verb) @for label in labels { " " (label_chip(label)) } }
        }
    };
    let (symbol, text) = match &entry.change {
        Change::TitleChanged { old, new } => (icons::LuPencil, replaced("title", old, new)),
        Change::RefChanged { old, new } => {
            (icons::LuGitBranch, replaced("branch or tag", old, new))
        }
        Change::BaseChanged { old, new } => (icons::LuGitBranch, replaced("base branch", old, new)),
        Change::DueChanged { old, new } => (
            icons::LuCalendar,
            replaced("due date", &format_day(*old), &format_day(*new)),
        ),
        Change::MilestoneChanged { old, new } => {
            let [old, new] = [old, new].map(|it| it.as_ref().map_or("", |it| it.title.as_str()));
            (icons::LuMilestone, replaced("milestone", old, new))
        }
        Change::LabelsChanged { added, removed } => {
            let removal = if added.is_empty() {
                "removed"
            } else {
                " and removed"
            };
            (
                icons::LuTag,
                html! { (chips("added", added)) (chips(removal, removed)) },
            )
        }
        Change::Assigned { account } if *account == entry.actor.id => {
            (icons::LuUser, html! { "self-assigned this" })
        }
        Change::Assigned { .. } => (icons::LuUser, html! { "assigned " (subject(entry)) }),
        Change::Unassigned { .. } => (icons::LuUser, html! { "unassigned " (subject(entry)) }),
        _ => return None,
    };
    Some((symbol, "", text))
}

/// Renders the account or the team that an entry concerns.
fn subject(entry: &TimelineEntry) -> Markup {
    match (&entry.account, &entry.team) {
        (Some(account), _) => user_link(account),
        (None, Some(team)) => html! { "the team " strong { (team) } },
        (None, None) => html! { "a team" },
    }
}

fn of_review(entry: &TimelineEntry) -> Option<Look> {
    let text = match &entry.change {
        Change::ReviewSubmitted { verdict, .. } => match verdict {
            Verdict::Approved => {
                return Some((
                    icons::LuCheck,
                    "issue-state-open",
                    html! { "approved these changes" },
                ));
            }
            Verdict::ChangesRequested => {
                return Some((
                    icons::LuFileDiff,
                    "issue-state-closed",
                    html! { "requested changes" },
                ));
            }
            Verdict::Commented => html! { "reviewed" },
        },
        Change::ReviewRequested { .. } => html! { "requested a review from " (subject(entry)) },
        Change::ReviewRequestRemoved { .. } => {
            html! { "withdrew the request for a review from " (subject(entry)) }
        }
        Change::ReviewRestored { message, .. } => {
            html! { "restored the review by " (subject(entry)) (because(message)) }
        }
        Change::ReviewDismissed { message, .. } => {
            html! { "dismissed the review by " (subject(entry)) (because(message)) }
        }
        _ => return None,
    };
    Some((icons::LuEye, "", text))
}

fn of_pull(visitor: &Visitor, entry: &TimelineEntry) -> Option<Look> {
    // A timeline is shown only on the pages of its own repository.
    let repository = visitor
        .path()
        .split('/')
        .take(3)
        .collect::<Vec<_>>()
        .join("/");
    let commit = |id: &str| commit(&repository, id);
    let (symbol, text) = match &entry.change {
        Change::Merged { commit: id, base } => {
            return Some((
                icons::LuGitMerge,
                "issue-state-done",
                html! { "merged commit " (commit(id)) " into " code { (base) } },
            ));
        }
        Change::HeadPushed {
            old,
            new,
            is_forced,
            commits,
        } => (
            icons::LuGitCommitHorizontal,
            html! {
                @if *is_forced { "force-pushed from " (commit(old)) " to " (commit(new)) }
                @else if commits.len() > 1 {
                    "pushed " a href={ (repository) "/compare/" (old) "..." (new) } { (plural(commits.len() as u64, "commit", "commits")) }
                    " up to " (commit(new))
                } @else { "pushed " (commit(new)) }
                " · " a href={ (repository) "/pulls/" (visitor.path().split('/').nth(4).unwrap_or_default()) "/files?from=" (old) "&to=" (new) } { "Compare" }
            },
        ),
        Change::DraftChanged { is_draft: true } => (
            icons::LuGitPullRequestDraft,
            html! { "marked this as a draft" },
        ),
        Change::DraftChanged { is_draft: false } => {
            (icons::LuEye, html! { "marked this as ready for review" })
        }
        Change::BranchDeleted { branch } => (
            icons::LuGitBranch,
            html! { "deleted the branch " code { (branch) } },
        ),
        Change::BranchRestored { branch } => (
            icons::LuGitBranch,
            html! { "restored the branch " code { (branch) } },
        ),
        Change::AutoMergeEnabled { method } => (
            icons::LuGitMerge,
            html! { "enabled auto-merge" (because(method)) },
        ),
        Change::AutoMergeDisabled { reason } => (
            icons::LuGitMerge,
            html! { "disabled auto-merge" (because(reason)) },
        ),
        Change::RulesOverridden { unmet } => (
            icons::LuShieldAlert,
            html! { "overrode the branch rules" (because(&unmet.join(" "))) },
        ),
        Change::Queued => (
            icons::LuListOrdered,
            html! { "added this to the merge queue" },
        ),
        Change::Dequeued { reason } => (
            icons::LuListOrdered,
            html! { "removed this from the merge queue" (because(reason)) },
        ),
        _ => return None,
    };
    Some((symbol, "", text))
}

fn of_stack(entry: &TimelineEntry) -> Option<Look> {
    let text = match &entry.change {
        Change::Restacked { parent, branch, .. } => html! {
            "rebased this to follow #" (parent) ". To update a clone, run " code { "git pull --rebase" } " on " code { (branch) } "."
        },
        Change::RestackStopped { reason } => {
            html! { "could not move this onto its new base. " (reason) }
        }
        _ => return None,
    };
    Some((icons::LuLayers, "", text))
}

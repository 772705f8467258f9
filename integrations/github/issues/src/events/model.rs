//! Timeline entries as GitHub's issue events.

use domain::Repository;
use github_core::models::{SimpleUser, Team};
use github_core::{NodeId, Time, Urls};
use github_models::issues::{Issue, known_lock_reason};
use serde::Serialize;
use tracker_core::{Change, EntryScope, Label, MilestoneRef, Source, TimelineEntry};

/// The types of the entries that are events.
pub(super) const EVENT_TYPES: &[&str] = &[
    "assigned",
    "auto_merge_disabled",
    "auto_merge_enabled",
    "base_changed",
    "branch_deleted",
    "branch_restored",
    "closed",
    "dequeued",
    "draft_changed",
    "labels_changed",
    "locked",
    "merged",
    "milestone_changed",
    "pinned",
    "queued",
    "reopened",
    "review_dismissed",
    "review_request_removed",
    "review_requested",
    "title_changed",
    "unassigned",
    "unlocked",
    "unpinned",
    EntryScope::COMMIT_REFERENCE,
    EntryScope::FORCE_PUSH,
];

/// An issue event.
#[derive(Serialize)]
pub(super) struct Event {
    pub(super) id: i64,
    node_id: NodeId,
    url: String,
    actor: SimpleUser,
    event: &'static str,
    commit_id: Option<String>,
    commit_url: Option<String>,
    created_at: Time,
    performed_via_github_app: (),
    #[serde(flatten)]
    detail: Option<Detail>,
    #[serde(flatten)]
    people: People,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) issue: Option<Box<Issue>>,
}

/// The field that an event has by its name.
#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Detail {
    Label {
        name: String,
        color: String,
    },
    Milestone {
        title: String,
    },
    Rename {
        from: String,
        to: String,
    },
    DismissedReview {
        state: &'static str,
        review_id: i64,
        dismissal_message: String,
    },
    LockReason(Option<&'static str>),
    StateReason(&'static str),
}

#[derive(Default, Serialize)]
struct People {
    #[serde(skip_serializing_if = "Option::is_none")]
    assignee: Option<SimpleUser>,
    #[serde(skip_serializing_if = "Option::is_none")]
    assigner: Option<SimpleUser>,
    #[serde(skip_serializing_if = "Option::is_none")]
    review_requester: Option<SimpleUser>,
    #[serde(skip_serializing_if = "Option::is_none")]
    requested_reviewer: Option<SimpleUser>,
    #[serde(skip_serializing_if = "Option::is_none")]
    requested_team: Option<Team>,
}

impl People {
    fn new(entry: &TimelineEntry, team: Option<&Team>, urls: &Urls) -> Self {
        let actor = || Some(SimpleUser::new(&entry.actor, urls));
        let account = entry.account.as_ref().map(|it| SimpleUser::new(it, urls));
        match entry.change {
            Change::Assigned { .. } | Change::Unassigned { .. } => Self {
                assignee: account,
                assigner: actor(),
                ..Self::default()
            },
            Change::ReviewRequested { .. } | Change::ReviewRequestRemoved { .. } => Self {
                review_requester: actor(),
                requested_reviewer: account,
                requested_team: team.cloned(),
                ..Self::default()
            },
            _ => Self::default(),
        }
    }
}

/// Returns the name of a change that is one event without a [`Detail`].
fn plain_name(change: &Change) -> Option<&'static str> {
    Some(match change {
        Change::Assigned { .. } => "assigned",
        Change::Unassigned { .. } => "unassigned",
        Change::AutoMergeEnabled { .. } => "auto_merge_enabled",
        Change::AutoMergeDisabled { .. } => "auto_merge_disabled",
        Change::BaseChanged { .. } => "base_ref_changed",
        Change::BranchDeleted { .. } => "head_ref_deleted",
        Change::BranchRestored { .. } => "head_ref_restored",
        Change::DraftChanged { is_draft: true } => "convert_to_draft",
        Change::DraftChanged { is_draft: false } => "ready_for_review",
        Change::HeadPushed {
            is_forced: true, ..
        } => "head_ref_force_pushed",
        Change::Pinned => "pinned",
        Change::Unpinned => "unpinned",
        Change::Queued => "added_to_merge_queue",
        Change::Dequeued { .. } => "removed_from_merge_queue",
        Change::Referenced {
            source: Source::Commit { .. },
            ..
        } => "referenced",
        Change::Reopened => "reopened",
        Change::ReviewRequested { .. } => "review_requested",
        Change::ReviewRequestRemoved { .. } => "review_request_removed",
        Change::Unlocked => "unlocked",
        _ => return None,
    })
}

/// Returns the names and details of the events of a change.
fn split(change: &Change) -> Vec<(&'static str, Option<Detail>)> {
    let label = |it: &Label| Detail::Label {
        name: it.name.clone(),
        color: it.color.clone(),
    };
    let milestone = |it: &MilestoneRef| Detail::Milestone {
        title: it.title.clone(),
    };
    let (name, detail) = match change {
        Change::LabelsChanged { added, removed } => {
            let added = added.iter().map(|it| ("labeled", Some(label(it))));
            let removed = removed.iter().map(|it| ("unlabeled", Some(label(it))));
            return added.chain(removed).collect();
        }
        Change::MilestoneChanged { old, new } => {
            let old = old.iter().map(|it| ("demilestoned", Some(milestone(it))));
            let new = new.iter().map(|it| ("milestoned", Some(milestone(it))));
            return old.chain(new).collect();
        }
        Change::Merged { .. } => return vec![("merged", None), ("closed", None)],
        Change::Closed { reason, .. } => ("closed", Detail::StateReason(reason.as_str())),
        Change::Locked { reason } => ("locked", Detail::LockReason(known_lock_reason(reason))),
        Change::TitleChanged { old, new } => {
            let (from, to) = (old.clone(), new.clone());
            ("renamed", Detail::Rename { from, to })
        }
        Change::ReviewDismissed {
            review,
            verdict,
            message,
            ..
        } => (
            "review_dismissed",
            Detail::DismissedReview {
                state: verdict.as_str(),
                review_id: *review,
                dismissal_message: message.clone(),
            },
        ),
        _ => return Vec::from_iter(plain_name(change).map(|name| (name, None))),
    };
    vec![(name, Some(detail))]
}

impl Event {
    /// Builds the events of an entry. Their ids count up from the entry's.
    pub(super) fn of(
        entry: &TimelineEntry,
        team: Option<&Team>,
        repository: &Repository,
        urls: &Urls,
    ) -> Vec<Self> {
        let commit = match (&entry.change, entry.change.source()) {
            (Change::Merged { commit: id, .. } | Change::HeadPushed { new: id, .. }, _) => {
                Some(id.clone())
            }
            (_, Some(Source::Commit { id, .. })) => Some(id),
            _ => None,
        };
        let source = entry.source_repository.as_deref().unwrap_or(repository);
        let events = split(&entry.change).into_iter().zip(entry.id.0..);
        Vec::from_iter(events.map(|((event, detail), id)| {
            Self {
                id,
                node_id: NodeId::IssueEvent(repository.key, id),
                url: urls.repo_api(repository, format!("/issues/events/{id}")),
                actor: SimpleUser::new(&entry.actor, urls),
                event,
                commit_id: commit.clone(),
                commit_url: commit
                    .as_ref()
                    .map(|id| urls.repo_api(source, format!("/commits/{id}"))),
                created_at: entry.created.into(),
                performed_via_github_app: (),
                detail,
                people: People::new(entry, team, urls),
                issue: None,
            }
        }))
    }
}

//! The JSON model of a timeline entry.

use domain::Repository;
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::{day, rfc3339};
use runtime::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

use super::{Issue, Label, issue_urls};
use crate::{Change, MilestoneRef, Relation, Source, TimelineEntry};

/// The id and name of a team or the id and title of a milestone, in a timeline.
#[derive(Clone, Debug, Serialize, ToSchema)]
struct TimelineSubject {
    id: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    title: Option<String>,
}

/// An entry of a timeline.
#[derive(Clone, Debug, Default, Serialize, ToSchema)]
pub struct TimelineComment {
    id: i64,
    #[serde(rename = "type")]
    kind: &'static str,
    html_url: String,
    issue_url: String,
    pull_request_url: String,
    user: Option<User>,
    body: String,
    created_at: String,
    updated_at: String,
    old_milestone: Option<TimelineSubject>,
    milestone: Option<TimelineSubject>,
    old_title: String,
    new_title: String,
    old_ref: String,
    new_ref: String,
    ref_issue: Option<Issue>,
    ref_action: &'static str,
    ref_commit_sha: String,
    review_id: i64,
    label: Option<Label>,
    assignee: Option<User>,
    assignee_team: Option<TimelineSubject>,
    removed_assignee: bool,
    dependent_issue: Option<Issue>,
}

impl TimelineComment {
    /// Builds the models of an entry. As in Gitea, each changed label has one of its own.
    pub fn of(
        entry: &TimelineEntry,
        repository: &Repository,
        issue: &crate::Issue,
        base: &BaseUrl,
    ) -> Vec<Self> {
        let (issue_url, pull_request_url) =
            issue_urls(repository, issue.is_pull, issue.number, base);
        let comment = entry.comment.as_ref().map(|it| &it.comment);
        let team = entry.change.team().zip(entry.team.clone());
        let mut model = Self {
            id: entry.id.0,
            kind: entry_type(entry),
            html_url: format!("{issue_url}{pull_request_url}#issuecomment-{}", entry.id),
            issue_url,
            pull_request_url,
            user: Some(User::owner(&entry.actor, base)),
            body: comment.map(|it| it.body.clone()).unwrap_or_default(),
            created_at: rfc3339(entry.created),
            updated_at: rfc3339(comment.map_or(entry.created, |it| it.updated)),
            ref_issue: entry.source_issue.as_ref().map(|it| Issue::new(it, base)),
            ref_action: "none",
            assignee: entry.account.as_ref().map(|it| User::owner(it, base)),
            assignee_team: team.map(|(id, name)| TimelineSubject {
                id: id.0,
                name: Some(name),
                title: None,
            }),
            ..Self::default()
        };
        model.describe(&entry.change);
        let Change::LabelsChanged { added, removed } = &entry.change else {
            return vec![model];
        };
        let changes = removed
            .iter()
            .map(|it| (it, ""))
            .chain(added.iter().map(|it| (it, "1")));
        let models = changes.zip(entry.id.0..).map(|((label, body), id)| Self {
            id,
            body: body.to_owned(),
            label: Some(Label::of(label, repository, base)),
            ..model.clone()
        });
        models.collect()
    }

    /// Sets the fields that depend on the kind of change.
    fn describe(&mut self, change: &Change) {
        let milestone = |it: &MilestoneRef| TimelineSubject {
            id: it.id.0,
            name: None,
            title: Some(it.title.clone()),
        };
        let date = |time: &Timestamp| day(time.seconds().cast_signed());
        if let Some(Source::Commit { id, subject, .. }) = change.source() {
            (self.ref_commit_sha, self.body) = (id, subject);
        }
        match change {
            Change::TitleChanged { old, new } => {
                (self.old_title, self.new_title) = (old.clone(), new.clone())
            }
            Change::RefChanged { old, new } | Change::BaseChanged { old, new } => {
                (self.old_ref, self.new_ref) = (old.clone(), new.clone());
            }
            Change::MilestoneChanged { old, new } => {
                (self.old_milestone, self.milestone) =
                    (old.as_ref().map(milestone), new.as_ref().map(milestone));
            }
            Change::DueChanged { old, new } => {
                self.body = Vec::from_iter(new.iter().chain(old).map(date)).join("|")
            }
            Change::Unassigned { .. } | Change::ReviewRequestRemoved { .. } => {
                self.removed_assignee = true
            }
            Change::Referenced { closes: true, .. } => self.ref_action = "closes",
            Change::RelationAdded { .. } | Change::RelationRemoved { .. } => {
                self.dependent_issue = self.ref_issue.take()
            }
            Change::HeadPushed {
                old,
                new,
                is_forced,
                commits,
            } => {
                let ids = if *is_forced {
                    vec![old.clone(), new.clone()]
                } else {
                    commits.clone()
                };
                self.body =
                    serde_json::json!({"is_force_push": is_forced, "commit_ids": ids}).to_string();
            }
            Change::ReviewSubmitted { review, .. } => self.review_id = *review,
            Change::ReviewDismissed {
                review, message, ..
            }
            | Change::ReviewRestored {
                review, message, ..
            } => (self.review_id, self.body) = (*review, message.clone()),
            Change::Merged { commit, .. } => self.ref_commit_sha.clone_from(commit),
            Change::RulesOverridden { unmet } => self.body = unmet.join("\n"),
            Change::BranchDeleted { branch } | Change::BranchRestored { branch } => {
                self.old_ref.clone_from(branch)
            }
            Change::Locked { reason }
            | Change::AutoMergeDisabled { reason }
            | Change::RestackStopped { reason }
            | Change::Dequeued { reason } => {
                self.body.clone_from(reason);
            }
            Change::StopwatchStopped { seconds }
            | Change::TimeAdded { seconds }
            | Change::TimeRemoved { seconds } => self.body = format_duration(*seconds),
            _ => {}
        }
    }
}

/// Returns Gitea's name for a kind of entry, or a name in the same style if Gitea lacks the kind.
fn entry_type(entry: &TimelineEntry) -> &'static str {
    let is_from_pull = entry
        .source_issue
        .as_ref()
        .is_some_and(|it| it.issue.is_pull);
    match &entry.change {
        Change::Commented => "comment",
        Change::TitleChanged { .. } => "change_title",
        Change::RefChanged { .. } => "change_issue_ref",
        Change::Closed { .. } => "close",
        Change::Reopened => "reopen",
        Change::LabelsChanged { .. } => "label",
        Change::Assigned { .. } | Change::Unassigned { .. } => "assignees",
        Change::MilestoneChanged { .. } => "milestone",
        Change::DueChanged { old: None, .. } => "added_deadline",
        Change::DueChanged { new: None, .. } => "removed_deadline",
        Change::DueChanged { .. } => "modified_deadline",
        Change::Locked { .. } => "lock",
        Change::Unlocked => "unlock",
        Change::Pinned => "pin",
        Change::Unpinned => "unpin",
        Change::Referenced {
            source: Source::Commit { .. },
            ..
        } => "commit_ref",
        Change::Referenced {
            source: Source::Issue {
                comment: Some(_), ..
            },
            ..
        } => "comment_ref",
        Change::Referenced { .. } if is_from_pull => "pull_ref",
        Change::Referenced { .. } => "issue_ref",
        Change::RelationAdded {
            relation: Relation::Related,
            ..
        } => "add_relation",
        Change::RelationRemoved {
            relation: Relation::Related,
            ..
        } => "remove_relation",
        Change::RelationAdded { .. } => "add_dependency",
        Change::RelationRemoved { .. } => "remove_dependency",
        Change::HeadPushed { .. } => "pull_push",
        Change::BaseChanged { .. } => "change_target_branch",
        Change::DraftChanged { is_draft: true } => "convert_to_draft",
        Change::DraftChanged { is_draft: false } => "ready_for_review",
        Change::ReviewRequested { .. } | Change::ReviewRequestRemoved { .. } => "review_request",
        Change::ReviewSubmitted { .. } => "review",
        Change::ReviewDismissed { .. } => "dismiss_review",
        Change::ReviewRestored { .. } => "restore_review",
        Change::Merged { .. } => "merge_pull",
        Change::BranchDeleted { .. } => "delete_branch",
        Change::BranchRestored { .. } => "restore_branch",
        Change::AutoMergeEnabled { .. } => "pull_scheduled_merge",
        Change::AutoMergeDisabled { .. } => "pull_cancel_scheduled_merge",
        Change::RulesOverridden { .. } => "override_rules",
        Change::Queued => "add_to_merge_queue",
        Change::Dequeued { .. } => "remove_from_merge_queue",
        Change::Restacked { .. } => "pull_restack",
        Change::RestackStopped { .. } => "pull_restack_stopped",
        Change::StopwatchStarted => "start_tracking",
        Change::StopwatchStopped { .. } => "stop_tracking",
        Change::StopwatchCancelled => "cancel_tracking",
        Change::TimeAdded { .. } => "add_time_manual",
        Change::TimeRemoved { .. } => "delete_time_manual",
        _ => "unknown",
    }
}

/// Formats tracked time as Gitea does: in hours and minutes, or below a minute in seconds.
pub fn format_duration(seconds: u64) -> String {
    let count = |(number, unit): (u64, &str)| match number {
        1 => format!("1 {unit}"),
        _ => format!("{number} {unit}s"),
    };
    if seconds < 60 {
        return count((seconds, "second"));
    }
    let parts = [(seconds / 3600, "hour"), (seconds / 60 % 60, "minute")];
    let parts = parts.into_iter().filter(|(number, _)| *number > 0);
    parts.map(count).collect::<Vec<_>>().join(" ")
}

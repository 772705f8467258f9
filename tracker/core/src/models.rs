//! Gitea's JSON models, for REST and webhooks.

use domain::Repository;
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::{day, rfc3339};
use runtime::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

use crate::types::issue_path;
use crate::{Change, CommentDetails, IssueDetails, MilestoneRef, Relation, Source, TimelineEntry};

fn api_url(repository: &Repository, base: &BaseUrl) -> String {
    format!("{}/api/v1/repos/{}", base.as_str(), repository.full_name())
}

/// Returns `issue_url` and `pull_request_url`, of which one is empty.
fn issue_urls(
    repository: &Repository,
    is_pull: bool,
    number: u64,
    base: &BaseUrl,
) -> (String, String) {
    let url = format!(
        "{}{}",
        base.as_str(),
        issue_path(repository, is_pull, number)
    );
    if is_pull {
        (String::new(), url)
    } else {
        (url, String::new())
    }
}

/// A label.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Label {
    id: i64,
    name: String,
    color: String,
    description: String,
    exclusive: bool,
    is_archived: bool,
    url: String,
}

impl Label {
    /// Builds the model of a label of `repository`, or of the organisation named `owner`.
    pub fn new(
        label: &crate::Label,
        repository: Option<&Repository>,
        owner: &str,
        base: &BaseUrl,
    ) -> Self {
        let parent = match repository.filter(|_| !label.is_organization) {
            Some(repository) => api_url(repository, base),
            None => format!("{}/api/v1/orgs/{owner}", base.as_str()),
        };
        Self {
            id: label.id.0,
            name: label.name.clone(),
            color: label.color.clone(),
            description: label.description.clone(),
            exclusive: label.is_exclusive,
            is_archived: label.is_archived,
            url: format!("{parent}/labels/{}", label.id),
        }
    }

    /// Builds the model of a label that a repository can use.
    pub fn of(label: &crate::Label, repository: &Repository, base: &BaseUrl) -> Self {
        Self::new(label, Some(repository), &repository.owner.name, base)
    }
}

/// A milestone.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Milestone {
    id: i64,
    title: String,
    description: String,
    state: &'static str,
    open_issues: u64,
    closed_issues: u64,
    created_at: String,
    updated_at: String,
    closed_at: Option<String>,
    due_on: Option<String>,
}

impl Milestone {
    /// Builds the model.
    pub fn new(milestone: &crate::Milestone) -> Self {
        Self {
            id: milestone.id.0,
            title: milestone.title.clone(),
            description: milestone.description.clone(),
            state: milestone.state().as_str(),
            open_issues: milestone.open_count,
            closed_issues: milestone.closed_count,
            created_at: rfc3339(milestone.created),
            updated_at: rfc3339(milestone.updated),
            closed_at: milestone.closed.map(rfc3339),
            due_on: milestone.due.map(rfc3339),
        }
    }
}

/// A reaction.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Reaction {
    user: User,
    content: String,
    created_at: String,
}

impl Reaction {
    /// Builds the model.
    pub fn new(reaction: &crate::Reaction, base: &BaseUrl) -> Self {
        Self {
            user: User::owner(&reaction.user, base),
            content: reaction.content.clone(),
            created_at: rfc3339(reaction.created),
        }
    }
}

/// A file attached to an issue or a comment.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = IssueAttachment)]
pub struct Attachment {
    id: i64,
    uuid: String,
    name: String,
    size: u64,
    download_count: u64,
    created_at: String,
    browser_download_url: String,
}

impl Attachment {
    /// Builds the model.
    pub fn new(attachment: &crate::Attachment, base: &BaseUrl) -> Self {
        Self {
            id: attachment.id.0,
            uuid: attachment.uuid.clone(),
            name: attachment.name.clone(),
            size: attachment.size,
            download_count: attachment.downloads,
            created_at: rfc3339(attachment.created),
            browser_download_url: format!("{}{}", base.as_str(), attachment.path()),
        }
    }
}

/// The state of an issue that is a pull request.
#[derive(Clone, Debug, Serialize, ToSchema)]
struct PullRequestMeta {
    merged: bool,
    merged_at: Option<String>,
    draft: bool,
    html_url: String,
}

/// The repository of an issue.
#[derive(Clone, Debug, Serialize, ToSchema)]
struct RepositoryMeta {
    id: i64,
    name: String,
    owner: String,
    full_name: String,
}

/// An issue or a pull request.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Issue {
    id: i64,
    url: String,
    html_url: String,
    number: u64,
    user: User,
    original_author: &'static str,
    original_author_id: i64,
    title: String,
    body: String,
    #[serde(rename = "ref")]
    git_ref: String,
    assets: Vec<Attachment>,
    labels: Vec<Label>,
    milestone: Option<Milestone>,
    assignee: Option<User>,
    assignees: Vec<User>,
    state: &'static str,
    /// `completed`, `not_planned` or `duplicate` for a closed issue. Gitea has no such field.
    state_reason: Option<&'static str>,
    is_locked: bool,
    comments: u64,
    /// The `+1` reactions minus the `-1` reactions. Gitea has no such field.
    votes: i64,
    created_at: String,
    updated_at: String,
    closed_at: Option<String>,
    due_date: Option<String>,
    pull_request: Option<PullRequestMeta>,
    repository: RepositoryMeta,
    pin_order: u64,
    content_version: u64,
}

impl Issue {
    /// Builds the model.
    pub fn new(details: &IssueDetails, base: &BaseUrl) -> Self {
        let (issue, repository) = (&details.issue, &*details.repository);
        let html_url = format!("{}{}", base.as_str(), issue.path(repository));
        let assignees: Vec<User> = details
            .assignees
            .iter()
            .map(|it| User::owner(it, base))
            .collect();
        Self {
            id: issue.id.0,
            url: format!("{}/issues/{}", api_url(repository, base), issue.number),
            number: issue.number,
            user: User::owner(&details.author, base),
            original_author: "",
            original_author_id: 0,
            title: issue.title.clone(),
            body: issue.body.clone(),
            git_ref: issue.git_ref.clone(),
            assets: details
                .attachments
                .iter()
                .map(|it| Attachment::new(it, base))
                .collect(),
            labels: details
                .labels
                .iter()
                .map(|it| Label::of(it, repository, base))
                .collect(),
            milestone: details.milestone.as_ref().map(Milestone::new),
            assignee: assignees.first().cloned(),
            assignees,
            state: issue.state().as_str(),
            state_reason: issue
                .close_reason
                .filter(|_| !issue.is_pull)
                .map(|it| it.as_str()),
            is_locked: issue.is_locked(),
            comments: issue.comment_count,
            votes: issue.votes,
            created_at: rfc3339(issue.created),
            updated_at: rfc3339(issue.updated),
            closed_at: issue.closed.map(rfc3339),
            due_date: issue.due.map(rfc3339),
            pull_request: issue.is_pull.then(|| PullRequestMeta {
                merged: issue.merged.is_some(),
                merged_at: issue.merged.map(rfc3339),
                draft: issue.is_draft,
                html_url: html_url.clone(),
            }),
            repository: RepositoryMeta {
                id: repository.key.0,
                name: repository.name.clone(),
                owner: repository.owner.name.clone(),
                full_name: repository.full_name(),
            },
            pin_order: issue.pin_order,
            content_version: issue.content_version,
            html_url,
        }
    }
}

/// A comment on an issue or a pull request.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Comment {
    id: i64,
    html_url: String,
    issue_url: String,
    pull_request_url: String,
    user: User,
    original_author: &'static str,
    original_author_id: i64,
    body: String,
    assets: Vec<Attachment>,
    created_at: String,
    updated_at: String,
}

impl Comment {
    /// Builds the model.
    pub fn new(details: &CommentDetails, repository: &Repository, base: &BaseUrl) -> Self {
        let comment = &details.comment;
        let (issue_url, pull_request_url) =
            issue_urls(repository, comment.is_pull, comment.issue_number, base);
        Self {
            id: comment.id.0,
            html_url: format!("{}{}", base.as_str(), comment.path(repository)),
            issue_url,
            pull_request_url,
            user: User::owner(&details.author, base),
            original_author: "",
            original_author_id: 0,
            body: comment.body.clone(),
            assets: details
                .attachments
                .iter()
                .map(|it| Attachment::new(it, base))
                .collect(),
            created_at: rfc3339(comment.created),
            updated_at: rfc3339(comment.updated),
        }
    }
}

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
            Change::BranchDeleted { branch } | Change::BranchRestored { branch } => {
                self.old_ref.clone_from(branch)
            }
            Change::Locked { reason }
            | Change::AutoMergeDisabled { reason }
            | Change::Dequeued { reason } => {
                self.body.clone_from(reason);
            }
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
        Change::Queued => "add_to_merge_queue",
        Change::Dequeued { .. } => "remove_from_merge_queue",
        _ => "unknown",
    }
}

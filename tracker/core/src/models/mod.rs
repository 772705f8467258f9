//! Gitea's JSON models, for REST and webhooks.

mod timeline;

use domain::Repository;
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

pub use timeline::{TimelineComment, format_duration};

use crate::types::issue_path;
use crate::{CommentDetails, IssueDetails};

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
    original_author: String,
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
            original_author: details
                .author
                .imported_login()
                .unwrap_or_default()
                .to_owned(),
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
    original_author: String,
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
            original_author: details
                .author
                .imported_login()
                .unwrap_or_default()
                .to_owned(),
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

//! GitHub's payloads about issues, pull requests, comments and reviews.

use git_id::RefName;
use github_core::models::Team;
use github_core::{Error, Result};
use github_models::issues::{
    Issue, IssueComment, Label, Milestone, PullRequest, Review, ReviewComment,
};
use http::StatusCode;
use review_pulls::Pull;
use review_reviews::{CommentId, CommentSnapshot, LocatedComment, ReviewId, Reviews};
use serde_json::{Value, json};
use tracker_core::{Change, Comment, IssueChanged, Tracker};

use crate::limits::REVIEW_COMMENTS;
use crate::payload::{Context, EventType, HookError, issue_event, load_account};

/// The events that GitHub has for one change: one for each label or inline comment, or else one.
#[derive(Debug, Default)]
pub struct Activities {
    /// The fields that their payloads share.
    pub shared: Value,
    /// The events.
    pub items: Vec<Activity>,
}

/// One of [`Activities`].
#[derive(Debug)]
pub struct Activity {
    /// Its `action`.
    pub action: &'static str,
    /// Text that tells it from the others with that action.
    pub key: String,
    /// The name and value of the field that only it has.
    pub field: Option<(&'static str, Value)>,
}

impl Activity {
    /// Creates the only event of a change.
    pub fn single(action: &'static str) -> Self {
        Self {
            action,
            key: String::new(),
            field: None,
        }
    }

    fn about(action: &'static str, field: &'static str, model: Value) -> Self {
        Self {
            action,
            key: model["id"].to_string(),
            field: Some((field, model)),
        }
    }
}

impl Activities {
    /// Returns the payload of one event.
    pub fn body(&self, activity: &Activity) -> Value {
        let mut body = self.shared.clone();
        body["action"] = json!(activity.action);
        if let Some((name, value)) = &activity.field {
            body[*name] = value.clone();
        }
        body
    }
}

/// Returns the events and actions that GitHub may have for a change.
pub fn github_actions(event: &IssueChanged) -> Vec<(EventType, &'static str)> {
    use EventType::{
        IssueComment, Issues, PullRequest, PullRequestReview, PullRequestReviewComment,
    };
    let main = if event.is_pull { PullRequest } else { Issues };
    vec![match &event.change {
        Change::LabelsChanged { added, removed } => {
            let both = [
                added.first().map(|_| (main, "labeled")),
                removed.first().map(|_| (main, "unlabeled")),
            ];
            return both.into_iter().flatten().collect();
        }
        Change::ReviewSubmitted { .. } => {
            return vec![
                (PullRequestReview, "submitted"),
                (PullRequestReviewComment, "created"),
            ];
        }
        Change::ReviewEdited { .. } => (PullRequestReview, "edited"),
        Change::ReviewDismissed { .. } => (PullRequestReview, "dismissed"),
        Change::ReviewCommentEdited { .. } => (PullRequestReviewComment, "edited"),
        Change::ReviewCommentDeleted { .. } => (PullRequestReviewComment, "deleted"),
        Change::Commented => (IssueComment, "created"),
        Change::CommentEdited { .. } => (IssueComment, "edited"),
        Change::CommentDeleted { .. } => (IssueComment, "deleted"),
        Change::HeadPushed { .. } => (main, "synchronize"),
        Change::Locked { .. } => (main, "locked"),
        Change::Unlocked => (main, "unlocked"),
        Change::Pinned if !event.is_pull => (main, "pinned"),
        Change::Unpinned if !event.is_pull => (main, "unpinned"),
        Change::Queued => (main, "enqueued"),
        Change::Dequeued { .. } => (main, "dequeued"),
        Change::AutoMergeEnabled { .. } => (main, "auto_merge_enabled"),
        Change::AutoMergeDisabled { .. } => (main, "auto_merge_disabled"),
        // Gitea has the same names for the rest.
        _ => return Vec::from_iter(issue_event(event).map(|(_, action)| (main, action))),
    }]
}

impl Context {
    /// Builds the [`github_actions`] of one kind, with the issue as it is now. There are none if
    /// their subject has been deleted since.
    #[boxed::future]
    pub async fn activities(
        &self,
        reviews: &Reviews,
        event: &IssueChanged,
        kind: EventType,
    ) -> Result<Activities, HookError> {
        match Box::pin(self.load_activities(reviews, event, kind)).await {
            Err(error) if error.status() == StatusCode::NOT_FOUND => Ok(Activities::default()),
            activities => Ok(activities?),
        }
    }

    async fn load_activities(
        &self,
        reviews: &Reviews,
        event: &IssueChanged,
        kind: EventType,
    ) -> Result<Activities> {
        let (models, repository, pulls) = (self.models(), &self.repository, &reviews.pulls);
        let action = github_actions(event).into_iter().find(|it| it.0 == kind);
        let (_, action) = action.ok_or_else(Error::not_found)?;
        let mut items = vec![Activity::single(action)];
        let mut body = Box::pin(self.change_fields(&pulls.tracker, event)).await?;
        if matches!(kind, EventType::Issues | EventType::IssueComment) {
            let issue = match &event.change {
                Change::Deleted { issue } => Some((**issue).clone()),
                _ => pulls
                    .tracker
                    .issue_by_id(event.issue)
                    .await?
                    .filter(|it| it.repository_id == event.repository),
            };
            let issue = issue.ok_or_else(Error::not_found)?;
            let issue = Issue::load(&models, &pulls.tracker, repository, issue).await?;
            body["issue"] = json!(issue);
        } else {
            let pull = pulls
                .by_id(event.issue)
                .await?
                .ok_or_else(Error::not_found)?;
            // A CI server fetches `refs/pull/N/head` as soon as it hears of the pull request.
            let pull = pulls.refresh(repository, pull).await?;
            if kind == EventType::PullRequestReviewComment {
                let comments = self.review_comments(reviews, &pull, &event.change).await?;
                let comments =
                    ReviewComment::load_all(&models, &pulls.tracker, repository, &comments).await?;
                items = comments
                    .iter()
                    .map(|it| Activity::about(action, "comment", json!(it)))
                    .collect();
            } else if kind == EventType::PullRequestReview {
                let review = review_of(reviews, &event.change).await?;
                let mut review =
                    Review::load(&models, &pulls.tracker, repository, pull.number(), review)
                        .await?;
                review.state.make_ascii_lowercase();
                body["review"] = json!(review);
            } else {
                body["number"] = json!(pull.number());
            }
            let pull = PullRequest::load(&models, pulls, repository, &pull).await?;
            body["pull_request"] = json!(pull);
        }
        if let Change::LabelsChanged { added, removed } = &event.change {
            let labels = added
                .iter()
                .map(|it| ("labeled", it))
                .chain(removed.iter().map(|it| ("unlabeled", it)));
            let model = |label| json!(Label::new(label, repository, &models.urls));
            items = labels
                .map(|(action, it)| Activity::about(action, "label", model(it)))
                .collect();
        }
        super::state::restore(&mut body, &event.change);
        let shared = self.envelope.wrap(kind, body).body;
        Ok(Activities { shared, items })
    }

    /// Loads the inline comments that a change is about.
    async fn review_comments(
        &self,
        reviews: &Reviews,
        pull: &Pull,
        change: &Change,
    ) -> Result<Vec<LocatedComment>> {
        let repository = &self.repository;
        let (thread, comment) = match change {
            Change::ReviewCommentEdited { comment, .. } => {
                reviews
                    .comment(&self.viewer, repository, pull, CommentId(*comment))
                    .await?
            }
            Change::ReviewCommentDeleted { snapshot } => {
                let snapshot: CommentSnapshot =
                    serde_json::from_str(snapshot).map_err(|error| {
                        Error::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
                    })?;
                (snapshot.thread, snapshot.comment)
            }
            _ => {
                let review = review_of(reviews, change).await?;
                let mut comments = reviews
                    .comments_of_review(repository, pull, &review)
                    .await?;
                comments.truncate(REVIEW_COMMENTS);
                return Ok(comments);
            }
        };
        let located = reviews
            .locate_comment(repository, pull, thread, comment)
            .await?;
        Ok(vec![located])
    }

    /// Returns the fields that describe the change itself.
    async fn change_fields(&self, tracker: &Tracker, event: &IssueChanged) -> Result<Value> {
        let (models, repository, change) = (self.models(), &self.repository, &event.change);
        let previous = |field: &str, old: &str| json!({ "changes": { field: { "from": old } } });
        let mut body = match change {
            Change::TitleChanged { old, .. } => previous("title", old),
            Change::RefChanged { old, .. } => previous("ref", old),
            Change::BodyEdited { old }
            | Change::CommentEdited { old, .. }
            | Change::ReviewEdited { old, .. }
            | Change::ReviewCommentEdited { old, .. } => previous("body", old),
            Change::BaseChanged { old, .. } => {
                let (view, name) = (self.view(repository).await?, RefName::branch(old).ok());
                let tip = name.and_then(|name| Some(view.refs().get(&name)?.id.to_string()));
                let base =
                    json!({ "ref": { "from": old }, "sha": { "from": tip.unwrap_or_default() } });
                json!({ "changes": { "base": base } })
            }
            Change::HeadPushed { old, new, .. } => json!({ "before": old, "after": new }),
            Change::Dequeued { reason } | Change::AutoMergeDisabled { reason } => {
                json!({ "reason": reason })
            }
            Change::MilestoneChanged { old, new } => {
                let id = new
                    .as_ref()
                    .or(old.as_ref())
                    .ok_or_else(Error::not_found)?
                    .id;
                let milestone = tracker
                    .milestone(&self.viewer, repository, &id.to_string())
                    .await?;
                json!({ "milestone": Milestone::new(&milestone, repository, &models.urls) })
            }
            _ => json!({}),
        };
        let role = match change {
            Change::Assigned { .. } | Change::Unassigned { .. } => Some("assignee"),
            Change::ReviewRequested { .. } | Change::ReviewRequestRemoved { .. } => {
                Some("requested_reviewer")
            }
            _ => None,
        };
        if let Some((role, account)) = role.zip(change.account()) {
            let account = load_account(&self.state, Some(account)).await?;
            body[role] = self.dialect.account(&account, &self.base);
        }
        if let Some(team) = change.team() {
            let team = self.state.forge.organizations.team(team).await?;
            let team = team.map(|it| Team::new(&it, &repository.owner, &models.urls));
            body["requested_team"] = json!(team);
        }
        let comment = match change {
            Change::Commented => tracker.comment_by_id(event.entry).await?,
            Change::CommentEdited { comment, .. } => tracker.comment_by_id(*comment).await?,
            Change::CommentDeleted { comment } => Some(Comment::clone(comment)),
            _ => return Ok(body),
        };
        let comment = comment.ok_or_else(Error::not_found)?;
        let comment = IssueComment::load(&models, tracker, repository, comment).await?;
        body["comment"] = json!(comment);
        Ok(body)
    }
}

async fn review_of(reviews: &Reviews, change: &Change) -> Result<review_reviews::Review> {
    let review = match change {
        Change::ReviewSubmitted { review, .. }
        | Change::ReviewEdited { review, .. }
        | Change::ReviewDismissed { review, .. } => reviews.by_id(ReviewId(*review)).await?,
        _ => None,
    };
    review.ok_or_else(Error::not_found)
}

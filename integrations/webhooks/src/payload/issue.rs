//! The payloads about issues, pull requests, comments and reviews.

use frontend_core::api::user::User;
use platform_db::sql;
use review_reviews::{ReviewId, Reviews};
use serde_json::{Value, json};
use tracker_core::{Change, Comment, IssueChanged, Label, Source, Verdict, models};

use super::{Context, EventType, HookError, Payload, load_account};

/// Returns the kind and the action of a change's event, if it has one.
pub fn issue_event(event: &IssueChanged) -> Option<(EventType, &'static str)> {
    use EventType as E;
    let either = |issue, pull| if event.is_pull { pull } else { issue };
    let main = either(E::Issues, E::PullRequest);
    let assign = either(E::IssueAssign, E::PullRequestAssign);
    let label = either(E::IssueLabel, E::PullRequestLabel);
    let milestone = either(E::IssueMilestone, E::PullRequestMilestone);
    let comment = either(E::IssueComment, E::PullRequestComment);
    let request = E::PullRequestReviewRequest;
    Some(match &event.change {
        Change::Opened => (main, "opened"),
        Change::Closed { .. } | Change::Merged { .. } => (main, "closed"),
        Change::Reopened => (main, "reopened"),
        Change::Deleted { .. } => (main, "deleted"),
        Change::TitleChanged { .. }
        | Change::BodyEdited { .. }
        | Change::RefChanged { .. }
        | Change::BaseChanged { .. } => (main, "edited"),
        Change::DraftChanged { is_draft: true } => (main, "converted_to_draft"),
        Change::DraftChanged { is_draft: false } => (main, "ready_for_review"),
        Change::Assigned { .. } => (assign, "assigned"),
        Change::Unassigned { .. } => (assign, "unassigned"),
        Change::LabelsChanged { .. } => (label, "label_updated"),
        Change::MilestoneChanged { new: Some(_), .. } => (milestone, "milestoned"),
        Change::MilestoneChanged { new: None, .. } => (milestone, "demilestoned"),
        Change::Commented => (comment, "created"),
        Change::CommentEdited { .. } => (comment, "edited"),
        Change::CommentDeleted { .. } => (comment, "deleted"),
        Change::HeadPushed { .. } => (E::PullRequestSync, "synchronized"),
        Change::ReviewRequested { .. } => (request, "review_requested"),
        Change::ReviewRequestRemoved { .. } => (request, "review_request_removed"),
        Change::ReviewSubmitted { verdict, .. } => (review_event(*verdict), "reviewed"),
        _ => return None,
    })
}

fn review_event(verdict: Verdict) -> EventType {
    match verdict {
        Verdict::Approved => EventType::PullRequestReviewApproved,
        Verdict::ChangesRequested => EventType::PullRequestReviewRejected,
        Verdict::Commented => EventType::PullRequestReviewComment,
    }
}

impl Context {
    /// Builds the [`issue_event`] of a change for Gitea's dialect, with the issue as it is now. Returns
    /// `None` if the issue or the comment has been deleted since.
    #[boxed::future]
    pub async fn issue(
        &self,
        reviews: &Reviews,
        event: &IssueChanged,
    ) -> Result<Option<Payload>, HookError> {
        let (pulls, tracker) = (&reviews.pulls, &reviews.pulls.tracker);
        let issue = match &event.change {
            Change::Deleted { issue } => Some((**issue).clone()),
            _ => tracker
                .issue_by_id(event.issue)
                .await?
                .filter(|it| it.repository_id == event.repository),
        };
        let Some(((kind, action), issue)) = issue_event(event).zip(issue) else {
            return Ok(None);
        };
        let mut body = self.details(reviews, kind, &event.change).await?;
        (body["action"], body["number"]) = (json!(action), json!(issue.number));
        let is_comment = kind.family() == "issue_comment";
        if is_comment {
            let comment = match &event.change {
                Change::CommentDeleted { comment } => Some(Comment::clone(comment)),
                Change::CommentEdited { comment, .. } => tracker.comment_by_id(*comment).await?,
                _ => tracker.comment_by_id(event.entry).await?,
            };
            let Some(comment) = tracker
                .comment_details(Vec::from_iter(comment))
                .await?
                .pop()
            else {
                return Ok(None);
            };
            body["comment"] = json!(models::Comment::new(&comment, &self.repository, &self.base));
            body["is_pull"] = json!(event.is_pull);
        }
        if event.is_pull {
            let Some(pull) = pulls.by_id(event.issue).await? else {
                return Ok(None);
            };
            // A CI server fetches `refs/pull/N/head` as soon as it hears of the pull request.
            let pull = pulls.refresh(&self.repository, pull).await?;
            let models = pulls.models(&self.viewer, &self.repository, vec![pull], &self.base);
            let model = models.await.map_err(HookError::Model)?.pop();
            body["pull_request"] = json!(model);
        }
        if is_comment || !event.is_pull {
            let details = tracker.detail(&self.repository, issue).await?;
            body["issue"] = json!(models::Issue::new(&details, &self.base));
        }
        Ok(Some(self.envelope.wrap(kind, body)))
    }

    /// Returns the fields that describe the change itself.
    async fn details(
        &self,
        reviews: &Reviews,
        kind: EventType,
        change: &Change,
    ) -> Result<Value, HookError> {
        let previous = |field: &str, old: &str| json!({ "changes": { field: { "from": old } } });
        let label = |label: &Label| models::Label::of(label, &self.repository, &self.base);
        let labels = |labels: &[Label]| Vec::from_iter(labels.iter().map(label));
        let mut body = match change {
            Change::TitleChanged { old, .. } => previous("title", old),
            Change::BodyEdited { old } | Change::CommentEdited { old, .. } => previous("body", old),
            Change::RefChanged { old, .. } | Change::BaseChanged { old, .. } => {
                previous("ref", old)
            }
            Change::LabelsChanged { added, removed } => json!({
                "changes": { "added_labels": labels(added), "removed_labels": labels(removed) },
            }),
            Change::HeadPushed { old, new, .. } => json!({ "before": old, "after": new }),
            Change::Merged { commit, .. } => json!({ "commit_id": commit }),
            // A commit of another repository may be private.
            Change::Closed {
                source: Some(Source::Commit { repository, id, .. }),
                ..
            } if *repository == self.repository.key => json!({ "commit_id": id }),
            Change::ReviewSubmitted { review, .. } => {
                let review = reviews.by_id(ReviewId(*review)).await?;
                let review = review.map(|it| (it.body, it.commit.to_string()));
                let (content, commit) = review.unwrap_or_default();
                json!({ "review": { "type": kind, "content": content }, "commit_id": commit })
            }
            _ => json!({}),
        };
        if let Some(account) = change.account() {
            let field = match kind {
                EventType::PullRequestReviewRequest => "requested_reviewer",
                _ => "assignee",
            };
            let account = load_account(&self.state, Some(account)).await?;
            body[field] = json!(User::owner(&account, &self.base));
        }
        if let Some(team) = change.team() {
            let query = sql!("SELECT name FROM teams WHERE id = $1", team);
            let name: Option<String> = self.state.forge.db.fetch_optional(query).await?;
            body["requested_team"] = json!({ "id": team, "name": name });
        }
        Ok(body)
    }
}

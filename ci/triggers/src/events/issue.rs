//! The events `issues` and `issue_comment`, and what they share with those of pull requests.

use ci_engine::NewRun;
use domain::permissions::{AccessLevel, Subject};
use domain::{AccountId, Repository, Unit};
use integrations_webhooks::payload::issue_event;
use platform_db::{ReadPoint, sql};
use serde_json::{Value, json};
use tracker_core::{Change, IssueChanged};

use super::{DONE, JobResult};
use crate::Triggers;
use crate::error::Result;
use crate::source::{Query, Source};

/// An activity type of a change, with the JSON pointer to its label in the payload, if it has one.
type Activity = (&'static str, Option<String>);

/// The relation of an account to a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Association {
    None,
    /// It has a merged pull request.
    Contributor,
    /// It may push to a user's repository.
    Collaborator,
    /// It may push to an organisation's repository.
    Member,
    Owner,
}

/// Returns GitHub's activity types of a change.
fn activities(event: &IssueChanged) -> Vec<Activity> {
    let name = match &event.change {
        Change::LabelsChanged { added, removed } => {
            let each = |name: &'static str, list: &'static str, count: usize| {
                (0..count).map(move |index| (name, Some(format!("/changes/{list}/{index}"))))
            };
            let added = each("labeled", "added_labels", added.len());
            return added
                .chain(each("unlabeled", "removed_labels", removed.len()))
                .collect();
        }
        Change::HeadPushed { .. } => Some("synchronize"),
        Change::ReviewSubmitted { .. } => Some("submitted"),
        Change::Locked { .. } => Some("locked"),
        Change::Unlocked => Some("unlocked"),
        Change::Pinned if !event.is_pull => Some("pinned"),
        Change::Unpinned if !event.is_pull => Some("unpinned"),
        Change::Queued => Some("enqueued"),
        Change::Dequeued { .. } => Some("dequeued"),
        Change::AutoMergeEnabled { .. } => Some("auto_merge_enabled"),
        Change::AutoMergeDisabled { .. } => Some("auto_merge_disabled"),
        _ => issue_event(event).map(|(_, action)| action),
    };
    Vec::from_iter(name.map(|name| (name, None)))
}

pub(super) async fn on_change(triggers: Triggers, event: IssueChanged) -> JobResult {
    if activities(&event).is_empty() {
        return DONE;
    }
    let Some(repository) = triggers
        .repository(event.repository, Some(event.actor))
        .await?
    else {
        return DONE;
    };
    let name = match event.change {
        Change::Commented | Change::CommentEdited { .. } | Change::CommentDeleted { .. } => {
            "issue_comment"
        }
        _ if event.is_pull => {
            return Box::pin(super::pull::on_change(&triggers, &repository, &event)).await;
        }
        _ => "issues",
    };
    if let Some(source) = triggers.default_source(&repository, name).await? {
        let query = Query {
            event: name,
            ..Query::default()
        };
        Box::pin(triggers.start_activities(&repository, &event, &source, query, NewRun::default()))
            .await?;
    }
    DONE
}

impl Triggers {
    /// Starts the workflows of each activity type of a change. `run` describes the pull request, if any.
    pub(super) async fn start_activities(
        &self,
        repository: &Repository,
        event: &IssueChanged,
        source: &Source,
        mut query: Query<'_>,
        run: NewRun,
    ) -> Result<()> {
        let mut described = None;
        for (action, label) in activities(event) {
            query.action = action;
            let files = source.select(&query).await?;
            if files.is_empty() {
                continue;
            }
            if described.is_none() {
                described = Box::pin(self.issue_payload(repository, event, &run)).await?;
            }
            let Some(mut payload) = described.clone() else {
                break;
            };
            payload["action"] = json!(action);
            if let Some(label) = label
                .as_ref()
                .and_then(|label| payload.pointer(label).cloned())
            {
                payload["label"] = label;
            }
            let subject = payload.get("issue").unwrap_or(&payload["pull_request"]);
            let run = NewRun {
                event: query.event.to_owned(),
                occurrence: format!("{} {action} {}", event.entry, label.unwrap_or_default()),
                time: event.time,
                title: subject["title"].as_str().unwrap_or_default().to_owned(),
                actor_id: Some(event.actor),
                ..run.clone()
            };
            self.start(repository, source, &files, payload, run).await?;
        }
        Ok(())
    }

    /// Builds the payload of a change, unless its issue or comment has been deleted since.
    async fn issue_payload(
        &self,
        repository: &Repository,
        event: &IssueChanged,
        run: &NewRun,
    ) -> Result<Option<Value>> {
        let mut known = event.clone();
        if issue_event(event).is_none() {
            // Webhooks lack this change, whose payload is that of any change without details.
            known.change = Change::Reopened;
        }
        let context = self.context(repository, Some(event.actor)).await?;
        let Some(payload) = context.issue(&self.reviews, &known).await? else {
            return Ok(None);
        };
        let mut payload = payload.body;
        if let Change::ReviewSubmitted { review, verdict } = event.change {
            payload["review"] = json!({
                "id": review,
                "state": verdict.as_str(),
                "body": payload["review"]["content"],
                "commit_id": payload["commit_id"],
                "user": payload["sender"],
            });
        }
        if let Some(head) = payload.pointer_mut("/pull_request/head") {
            // A private fork is not described, but a workflow's test for forks must still hold.
            if head["repo"].is_null() {
                head["repo"] = json!({ "fork": true });
            }
            // The head may have moved since this run was judged.
            if !run.head_sha.is_empty() {
                head["sha"] = json!(run.head_sha);
            }
        }
        for field in ["issue", "pull_request", "comment", "review"] {
            if let Some(author) = payload[field]["user"]["id"].as_i64() {
                payload[field]["author_association"] =
                    json!(self.association(repository, AccountId(author)).await?);
            }
        }
        Ok(Some(payload))
    }

    pub(super) async fn association(
        &self,
        repository: &Repository,
        account: AccountId,
    ) -> Result<Association> {
        if account == repository.owner.id {
            return Ok(Association::Owner);
        }
        let forge = &self.state.forge;
        let user = forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        let granted = forge
            .repositories
            .by_key_as(Subject::Account(account), repository.key)
            .await?;
        let level = user
            .zip(granted)
            .map(|(user, granted)| granted.rights_of(&user).level_on(Unit::Code));
        if level >= Some(AccessLevel::Write) {
            return Ok(if repository.owner.is_organization {
                Association::Member
            } else {
                Association::Collaborator
            });
        }
        let merged = "SELECT id FROM issues WHERE author_id = $1 AND is_pull = 1 AND is_closed = 1 \
                      AND repository_id = $2 AND merged IS NOT NULL LIMIT 1";
        let merged = self
            .db
            .fetch_optional::<i64>(sql!(merged, account, repository.key))
            .await?;
        Ok(merged.map_or(Association::None, |_| Association::Contributor))
    }
}

//! The events `issues` and `issue_comment`, and what they share with those of pull requests.

use ci_engine::NewRun;
use domain::permissions::{AccessLevel, Subject};
use domain::{AccountId, Repository, Unit};
use integrations_webhooks::payload::{
    Activities, Activity, Dialect, EventType, github_actions, issue_event,
};
use platform_db::{ReadPoint, sql};
use platform_jobs::JobError;
use serde_json::{Value, json};
use tracker_core::{Change, IssueChanged};

use super::{DONE, JobResult};
use crate::Triggers;
use crate::error::Result;
use crate::source::{Query, Source};
use crate::start::EventPayload;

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

/// Corrects the head of a payload's pull request, if it has one.
fn correct_head(payload: &mut Value, run: &NewRun) {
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
}

/// Returns false if a change is known to start no run.
pub(super) async fn may_start_runs(
    triggers: Triggers,
    event: IssueChanged,
) -> Result<bool, JobError> {
    let repository = triggers.repository(event.repository, Some(event.actor));
    Ok(match repository.await?.zip(github_actions(&event).pop()) {
        Some((repository, (kind @ (EventType::Issues | EventType::IssueComment), _))) => {
            triggers.may_have_event(&repository, kind.as_str()).await?
        }
        other => other.is_some(),
    })
}

pub(super) async fn on_change(triggers: Triggers, event: IssueChanged) -> JobResult {
    let Some((kind, _)) = github_actions(&event).pop() else {
        return DONE;
    };
    let Some(repository) = triggers
        .repository(event.repository, Some(event.actor))
        .await?
    else {
        return DONE;
    };
    if !matches!(kind, EventType::Issues | EventType::IssueComment) {
        return Box::pin(super::pull::on_change(&triggers, &repository, &event)).await;
    }
    let name = kind.as_str();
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
    /// Starts the workflows of each activity type of a change. `run` describes the pull request, if any,
    /// and may have an occurrence that several changes share.
    pub(super) async fn start_activities(
        &self,
        repository: &Repository,
        event: &IssueChanged,
        source: &Source,
        mut query: Query<'_>,
        run: NewRun,
    ) -> Result<()> {
        let name = query.event.trim_end_matches("_target");
        let (mut selections, mut selected_kind) = (Vec::new(), None);
        for (kind, action) in github_actions(event) {
            query.action = action;
            if kind.as_str() == name {
                let files = source.select(&query).await?;
                if !files.is_empty() {
                    selections.push((action, files));
                    selected_kind = Some(kind);
                }
            }
        }
        let Some(kind) = selected_kind else {
            return Ok(());
        };
        let dialect = self.dialect(repository).await?;
        // Gitea has no payload for an inline comment.
        let mut activities =
            if dialect == Dialect::Github || kind == EventType::PullRequestReviewComment {
                let context = self
                    .context_in(Dialect::Github, repository, Some(event.actor))
                    .await?;
                context.activities(&self.reviews, event, kind).await?
            } else {
                Box::pin(self.gitea_activities(repository, event, selections[0].0)).await?
            };
        correct_head(&mut activities.shared, &run);
        for activity in &activities.items {
            let Some((action, files)) = selections.iter().find(|it| it.0 == activity.action) else {
                continue;
            };
            let body = activities.body(activity);
            let subject = body.get("issue").unwrap_or(&body["pull_request"]);
            let run = NewRun {
                event: query.event.to_owned(),
                occurrence: match run.occurrence.is_empty() {
                    true => format!("{} {action} {}", event.entry, activity.key),
                    false => run.occurrence.clone(),
                },
                time: event.time,
                title: subject["title"].as_str().unwrap_or_default().to_owned(),
                actor_id: Some(event.actor),
                ..run.clone()
            };
            self.start(
                repository,
                source,
                files,
                EventPayload::new(dialect, body),
                run,
            )
            .await?;
        }
        Ok(())
    }

    /// Describes a change by Gitea's payload with GitHub's most used fields, unless its issue or
    /// comment has been deleted since.
    async fn gitea_activities(
        &self,
        repository: &Repository,
        event: &IssueChanged,
        action: &'static str,
    ) -> Result<Activities> {
        // Workflows that were written for these payloads expect only submitted reviews.
        if matches!(
            event.change,
            Change::ReviewEdited { .. } | Change::ReviewDismissed { .. }
        ) {
            return Ok(Activities::default());
        }
        let mut known = event.clone();
        if issue_event(event).is_none() {
            // Webhooks lack this change, whose payload is that of any change without details.
            known.change = Change::Reopened;
        }
        let context = self
            .context_in(Dialect::Gitea, repository, Some(event.actor))
            .await?;
        let Some(payload) = context.issue(&self.reviews, &known).await? else {
            return Ok(Activities::default());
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
        for field in ["issue", "pull_request", "comment", "review"] {
            if let Some(author) = payload[field]["user"]["id"].as_i64() {
                payload[field]["author_association"] =
                    json!(self.association(repository, AccountId(author)).await?);
            }
        }
        let mut items = Vec::new();
        for (action, list) in [("labeled", "added_labels"), ("unlabeled", "removed_labels")] {
            let labels = payload["changes"][list].as_array().into_iter().flatten();
            items.extend(labels.enumerate().map(|(index, label)| Activity {
                action,
                key: format!("/changes/{list}/{index}"),
                field: Some(("label", label.clone())),
            }));
        }
        if items.is_empty() {
            items.push(Activity::single(action));
        }
        Ok(Activities {
            shared: payload,
            items,
        })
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

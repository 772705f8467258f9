//! The events that trigger Hub's workflows.

use domain::{Repository, Viewer};
use frontend_core::time::rfc3339;
use frontend_releases::{ReleaseAction, ReleaseChanged};
use platform_db::sql;
use serde_json::{Value, json};
use tracker_core::{Change, IssueChanged};

use crate::client::Service;
use crate::error::{DONE, JobResult, Result};
use crate::outbox::NewDelivery;
use crate::{Platform, derive_id};

const PATH: &str = "workflows/trigger";

impl Platform {
    pub(super) async fn trigger_for_pull(
        &self,
        repository: &Repository,
        event: &IssueChanged,
    ) -> Result<()> {
        let action = match event.change {
            Change::Opened => "opened",
            Change::Reopened => "reopened",
            Change::HeadPushed { .. } => "synchronized",
            Change::DraftChanged { is_draft: false } => "ready_for_review",
            Change::Closed { .. } => "closed",
            Change::Merged { .. } => "merged",
            _ => return Ok(()),
        };
        let Some(pull) = self.reviews.pulls.by_id(event.issue).await? else {
            return Ok(());
        };
        let head = match &event.change {
            Change::HeadPushed { new, .. } => new.clone(),
            _ => pull.analysis.head.to_string(),
        };
        let actor = sql!("SELECT name FROM users WHERE id = $1", event.actor);
        let actor: Option<String> = self.db.fetch_optional(actor).await?;
        let body = json!({
            "event": "pull_request",
            "action": action,
            "time": rfc3339(event.time),
            "actor": actor,
            "pull_request": {
                "id": pull.issue.id,
                "number": pull.issue.number,
                "title": pull.issue.title,
                "body": pull.issue.body,
                "draft": pull.issue.is_draft,
                "from_fork": pull.head_repository != repository.key,
                "base_branch": pull.base_branch,
                "head_branch": pull.head_branch,
                "head_commit": head,
                "merge_commit": pull.merge.map(|merge| merge.commit.to_string()),
                "url": self.url(&pull.path(repository)),
            },
        });
        let key = format!("pull-{}-{action}", event.entry);
        let new = NewDelivery::new(Service::Hub, PATH, key, body);
        Ok(self.send(repository, new).await?)
    }

    /// Returns a release as the REST API shows it, or null.
    pub(crate) async fn release(
        &self,
        repository: &Repository,
        event: &ReleaseChanged,
    ) -> Result<Value> {
        let (viewer, base) = (Viewer::Anonymous, self.state.base_url());
        let model = event.model(&self.state, &viewer, repository, &base).await?;
        Ok(json!(model))
    }
}

pub(super) async fn on_release(platform: Platform, event: ReleaseChanged) -> JobResult {
    let repository = platform.repository(event.repository).await?;
    let Some(repository) = repository.filter(|_| event.action == ReleaseAction::Published) else {
        return DONE;
    };
    let release = platform.release(&repository, &event).await?;
    let body = json!({
        "event": "release",
        "action": "published",
        "time": release["published_at"],
        "actor": release["author"]["login"],
        "release": {
            "id": release["id"],
            "tag": release["tag_name"],
            "title": release["name"],
            "prerelease": release["prerelease"],
            "url": release["html_url"],
        },
    });
    let key = format!("release-{}", derive_id(&event.occurrence()));
    let new = NewDelivery::new(Service::Hub, PATH, key, body);
    platform.send(&repository, new).await?;
    DONE
}

//! What differs for the webhooks of apps: permissions limit their events, and payloads name the installation.

use std::borrow::Cow;

use domain::apps::InstallationChanged;
use domain::tokens::TokenPermission as Permission;
use domain::{DbError, RepositoryKey, Viewer};
use github_core::{NodeId, Urls, models};
use platform_db::{SqlBuilder, sql};
use platform_jobs::{JobError, Progress};
use serde_json::{Value, json};

use crate::WebhooksModule;
use crate::delivery::Cause;
use crate::error::HookError;
use crate::hook::{Hook, HookId, ScopeKind};
use crate::payload::{Dialect, Envelope, EventType as Event, Payload};

impl Hook {
    fn may_read(&self, permission: Permission) -> bool {
        self.scope != ScopeKind::App
            || self.accepted.has(permission) && self.requested.has(permission)
    }

    pub(crate) fn may_read_issue(&self, is_pull: bool) -> bool {
        self.may_read(if is_pull {
            Permission::PullRequests
        } else {
            Permission::Issues
        })
    }

    /// Returns false if an app's installation may not read what an event is about.
    pub(crate) fn may_receive(&self, event: Event) -> bool {
        if event == Event::InstallationTarget {
            return self.scope == ScopeKind::App;
        }
        self.may_read(match event {
            Event::Repository => Permission::Metadata,
            Event::Push
            | Event::Create
            | Event::Delete
            | Event::Fork
            | Event::Release
            | Event::Gollum
            | Event::MergeGroup => Permission::Contents,
            Event::Package => Permission::Packages,
            Event::Status => Permission::Statuses,
            Event::IssueComment if self.may_read_issue(true) => Permission::PullRequests,
            Event::Issues | Event::IssueComment => Permission::Issues,
            Event::PullRequest | Event::PullRequestReview | Event::PullRequestReviewComment => {
                Permission::PullRequests
            }
            Event::WorkflowRun | Event::WorkflowJob => Permission::Actions,
            Event::SecurityFindings => Permission::SecurityEvents,
            Event::BranchProtectionRule | Event::SecurityAndAnalysis | Event::DeployKey => {
                Permission::Administration
            }
            Event::CheckRun | Event::CheckSuite => Permission::Checks,
            Event::CodeScanningAlert | Event::DependabotAlert | Event::SecretScanningAlert => {
                Permission::SecurityEvents
            }
            Event::Deployment | Event::DeploymentStatus => Permission::Deployments,
            Event::DeploymentReview | Event::WorkflowDispatch => Permission::Actions,
            Event::Label | Event::Public | Event::Star | Event::Watch => Permission::Metadata,
            Event::Member
            | Event::Membership
            | Event::Organization
            | Event::Team
            | Event::TeamAdd => Permission::Members,
            Event::Project | Event::ProjectItem => Permission::OrganizationProjects,
            Event::Milestone => Permission::Issues,
            Event::PullRequestReviewThread => Permission::PullRequests,
            Event::RegistryPackage => Permission::Packages,
            Event::RepositoryDispatch => Permission::Contents,
            _ => return self.scope != ScopeKind::App,
        })
    }

    pub(crate) fn with_installation<'a>(&self, payload: &'a Payload) -> Cow<'a, Payload> {
        let mut payload = Cow::Borrowed(payload);
        if let Some(id) = self.installation_id {
            payload.to_mut().body["installation"] =
                json!({ "id": id, "node_id": NodeId::Installation(id) });
        }
        payload
    }
}

impl WebhooksModule {
    /// Returns the ids of an app's hooks, oldest first.
    pub(crate) async fn app_hooks(&self, app: i64) -> Result<Vec<HookId>, DbError> {
        self.db.fetch_all(sql!("SELECT id FROM webhooks WHERE holder_id = $1 AND scope = 'app' ORDER BY created, id", app)).await
    }

    async fn named_repositories(&self, event: &InstallationChanged) -> Result<Value, DbError> {
        let select = "SELECT r.id, u.name AS owner, r.name, r.is_private FROM repositories r \
             JOIN users u ON u.id = r.owner_id WHERE r.owner_id = $1";
        let query = SqlBuilder::new(sql!(select, event.installation.owner_id))
            .push_in("AND r.id", &event.repositories)
            .build();
        let rows: Vec<(RepositoryKey, String, String, bool)> = self.db.fetch_all(query).await?;
        let describe = |(id, owner, name, private)| {
            let (node, full_name) = (NodeId::Repository(id), format!("{owner}/{name}"));
            json!({ "id": id, "node_id": node, "name": name, "full_name": full_name, "private": private })
        };
        Ok(rows.into_iter().map(describe).collect())
    }

    async fn installation_payload(
        &self,
        hook: &Hook,
        event: &InstallationChanged,
    ) -> Result<Payload, HookError> {
        let (base, action) = (self.base_url(hook), event.action.as_str());
        let cx = github_core::Context {
            state: self.state.clone(),
            viewer: Viewer::Anonymous,
            urls: Urls::new(base.clone()),
        };
        let installation = models::installations(&cx, std::slice::from_ref(&event.installation))
            .await?
            .pop();
        let mut body = json!({ "action": action, "installation": installation, "requester": null });
        let (mut kind, mut list) = (Event::Installation, "repositories".to_owned());
        if matches!(action, "added" | "removed") {
            (kind, list) = (
                Event::InstallationRepositories,
                format!("repositories_{action}"),
            );
            (body["repositories_added"], body["repositories_removed"]) = (json!([]), json!([]));
            body["repository_selection"] = body["installation"]["repository_selection"].clone();
        }
        if action == "created" || !event.repositories.is_empty() {
            body[list] = self.named_repositories(event).await?;
        }
        Ok(
            Envelope::new(&self.state, None, event.actor, &base, Dialect::Github)
                .await?
                .wrap(kind, body),
        )
    }
}

pub(crate) async fn on_installation(
    webhooks: WebhooksModule,
    event: InstallationChanged,
) -> Result<Progress, JobError> {
    let row = &event.installation;
    let occurrence = format!("{} {} {}", row.id, row.updated.millis(), event.action);
    for id in webhooks.app_hooks(row.app_id).await? {
        if let Some(hook) = webhooks.by_id(id).await?.filter(|it| it.is_active) {
            let payload = webhooks.installation_payload(&hook, &event).await?;
            webhooks
                .enqueue(&hook, &payload, &occurrence, Cause::Event)
                .await?;
        }
    }
    Ok(Progress::Done)
}

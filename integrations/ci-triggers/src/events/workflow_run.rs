//! The event `workflow_run`.

use ci_engine::{NewRun, Run, RunChanged};
use domain::{AccountId, Repository};
use frontend_core::time::rfc3339;
use integrations_webhooks::payload::{Dialect, EventType, run_action};
use serde_json::{Value, json};

use super::{DONE, JobResult};
use crate::Triggers;
use crate::error::Result;
use crate::limits::WORKFLOW_RUN_DEPTH;
use crate::source::{Query, Source, peel};
use crate::start::EventPayload;

const EVENT: &str = "workflow_run";

pub(super) async fn on_change(triggers: Triggers, event: RunChanged) -> JobResult {
    let Some(action) = run_action(&event) else {
        return DONE;
    };
    if let Some(repository) = triggers.repository(event.repository, None).await?
        && let Some(source) = triggers.default_source(&repository, EVENT).await?
        && let Some(run) = triggers.engine.find_run(event.run).await?
        && run.depth < WORKFLOW_RUN_DEPTH
    {
        let (branch, workflow) = (Some(run.head_branch.as_str()), Some(run.name.as_str()));
        let files = source
            .select(&Query {
                event: EVENT,
                action,
                branch,
                workflow,
                ..Query::default()
            })
            .await?;
        if !files.is_empty() {
            let dialect = triggers.dialect(&repository).await?;
            let mut body = match dialect {
                Dialect::Gitea => {
                    Box::pin(gitea_payload(&triggers, &repository, &source, &run, &event)).await?
                }
                Dialect::Github => {
                    let context = triggers
                        .context_in(dialect, &repository, run.actor_id)
                        .await?;
                    context.workflow_run(&run, &event).await?.body
                }
            };
            body["action"] = json!(action);
            let payload = EventPayload::new(dialect, body);
            let occurrence = format!("{} {} {action}", run.id, event.attempt);
            let new = NewRun {
                depth: run.depth + 1,
                cause: Some(run.id),
                ..triggers.new_run(EVENT, occurrence, run.actor_id)
            };
            triggers
                .start(&repository, &source, &files, payload, new)
                .await?;
        }
    }
    DONE
}

async fn gitea_envelope(
    triggers: &Triggers,
    repository: &Repository,
    actor: Option<AccountId>,
) -> Result<Value> {
    let context = triggers
        .context_in(Dialect::Gitea, repository, actor)
        .await?;
    Ok(context
        .envelope
        .wrap(EventType::WorkflowRun, json!({}))
        .body)
}

async fn gitea_payload(
    triggers: &Triggers,
    repository: &Repository,
    source: &Source,
    run: &Run,
    event: &RunChanged,
) -> Result<Value> {
    let mut payload = gitea_envelope(triggers, repository, run.actor_id).await?;
    payload["workflow"] = json!({ "id": run.workflow_id, "name": run.name, "path": run.path });
    let pull = match run
        .pull_number
        .filter(|_| run.event.starts_with("pull_request"))
    {
        Some(number) => triggers.reviews.pulls.find(repository, number).await?,
        None => None,
    };
    // Workflows compare this with their own repository before they trust the run's artifacts.
    let mut head_repository = payload["repository"].clone();
    // A deleted pull request may have come from a fork.
    let is_deleted = pull.is_none() && run.event.starts_with("pull_request");
    if run.is_fork || is_deleted || pull.as_ref().is_some_and(|pull| pull.is_from_fork()) {
        let fork = match &pull {
            Some(pull) => {
                triggers
                    .state
                    .forge
                    .repositories
                    .by_key(pull.head_repository)
                    .await?
            }
            None => None,
        };
        head_repository = match fork.filter(Repository::is_public) {
            Some(fork) => gitea_envelope(triggers, &fork, None).await?["repository"].take(),
            None => json!({ "fork": true }),
        };
    }
    let commit = match run.head_sha.parse() {
        Ok(id) => source.view.read(move |objects| peel(objects, id)).await?,
        Err(_) => None,
    };
    let message = commit.map(|(_, commit)| String::from_utf8_lossy(&commit.message).into_owned());
    let pulls = pull.iter().map(|pull| {
        let head = json!({ "ref": run.head_branch, "sha": run.head_sha });
        json!({ "id": pull.issue.id, "number": pull.number(), "head": head, "base": { "ref": run.base_branch } })
    });
    let (base, name) = (triggers.state.base_url(), repository.full_name());
    let url = format!("{}/api/v1/repos/{name}/{}", base.as_str(), run.page_path());
    payload[EVENT] = json!({
        "id": run.id,
        "name": run.name,
        "path": run.path,
        "display_title": run.title,
        "workflow_id": run.workflow_id,
        "run_number": run.number,
        "run_attempt": event.attempt,
        "event": run.event,
        "status": event.status,
        "conclusion": event.conclusion,
        "head_branch": run.head_branch,
        "head_sha": run.head_sha,
        "head_commit": { "id": run.head_sha, "message": message },
        "head_repository": head_repository,
        "repository": payload["repository"],
        "pull_requests": Vec::from_iter(pulls),
        "actor": payload["sender"],
        "created_at": rfc3339(run.created),
        "html_url": format!("{}/{name}/{}", base.as_str(), run.page_path()),
        "artifacts_url": format!("{url}/artifacts"),
        "url": url,
    });
    Ok(payload)
}

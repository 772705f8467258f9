//! The subscribers that turn events into deliveries.

use std::collections::BTreeMap;

use ci_engine::{Job, JobsChanged, Run, RunChanged, Status, select_jobs, select_runs};
use domain::repositories::{RepositoryCreated, RepositoryDeleted, wiki_counterpart};
use domain::statuses::StatusSet;
use domain::{AccountId, RepositoryKey, Slice};
use frontend_core::request::BaseUrl;
use frontend_releases::ReleaseChanged;
use platform_db::{Statement, sql};
use platform_jobs::{JobError, Progress, RefsPushed, Registry};
use registry_core::PackageChanged;
use review_findings::FindingsOpened;
use review_merge::MergeGroupChanged;
use scan_core::Severity;
use tracker_core::IssueChanged;

use crate::WebhooksModule;
use crate::delivery::Cause;
use crate::error::HookError;
use crate::hook::{Hook, ScopeKind};
use crate::limits::PAYLOAD_FINDINGS;
use crate::payload::{
    Context, Dialect, EventType, PackageEvent, Payload, github_actions, issue_event, ref_events,
    release_actions, repository_deleted, run_action,
};
use crate::push::PushPart;

type JobResult = Result<Progress, JobError>;

const ACTIVE: &str = "SELECT id, owner_id FROM repositories WHERE state = 'active' AND";

pub(crate) fn register(webhooks: &WebhooksModule, registry: &mut Registry) {
    const NAME: &str = "webhooks";
    registry
        .subscribe(NAME, webhooks.clone(), on_push)
        .when(RefsPushed::has_branch_or_tag)
        .only_if(|it, push| has_hooks(it, by_storage(&push)));
    registry.subscribe(NAME, webhooks.clone(), on_creation);
    registry.subscribe(NAME, webhooks.clone(), on_deletion);
    registry
        .subscribe(NAME, webhooks.clone(), on_release)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry.subscribe(NAME, webhooks.clone(), on_package);
    registry
        .subscribe(NAME, webhooks.clone(), on_status)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry
        .subscribe(NAME, webhooks.clone(), on_issue)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry
        .subscribe(NAME, webhooks.clone(), on_merge_group)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry
        .subscribe(NAME, webhooks.clone(), on_run)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry
        .subscribe(NAME, webhooks.clone(), on_jobs)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry
        .subscribe(NAME, webhooks.clone(), on_findings)
        .only_if(|it, event| has_hooks(it, by_key(event.repository)));
    registry.subscribe(NAME, webhooks.clone(), crate::apps::on_installation);
}

/// Hooks that get the same payloads, because they have one dialect and know the server by the same URL.
struct Audience {
    context: Context,
    hooks: Vec<Hook>,
}

pub(crate) fn by_key(repository: RepositoryKey) -> Statement {
    sql!(format!("{ACTIVE} id = $1"), repository)
}

/// Selects the repository whose code or wiki was pushed.
fn by_storage(push: &RefsPushed) -> Statement {
    let ids = [push.repository, wiki_counterpart(push.repository)];
    let [own, counterpart] = ids.map(|id| id.to_string());
    sql!(format!("{ACTIVE} storage IN ($1, $2)"), own, counterpart)
}

/// Returns whether any hook concerns the repository that a query selects.
pub(crate) async fn has_hooks(
    webhooks: WebhooksModule,
    repository: Statement,
) -> Result<bool, JobError> {
    Ok(!webhooks.active_hooks(repository).await?.is_empty())
}

impl WebhooksModule {
    /// Returns the hooks that have chosen an event of a repository.
    async fn audiences(
        &self,
        repository: RepositoryKey,
        event: EventType,
        actor: Option<AccountId>,
    ) -> Result<Vec<Audience>, HookError> {
        let mut hooks = self.active_hooks(by_key(repository)).await?;
        hooks.retain(|hook| hook.wants(event));
        self.group(hooks, repository, actor).await
    }

    pub(crate) fn by_shape(&self, hooks: Vec<Hook>) -> Vec<(BaseUrl, Dialect, Vec<Hook>)> {
        let mut groups = BTreeMap::new();
        for hook in hooks {
            let base = self.base_url(&hook);
            let group = groups.entry((base.as_str().to_owned(), hook.dialect()));
            group
                .or_insert((base, hook.dialect(), Vec::new()))
                .2
                .push(hook);
        }
        groups.into_values().collect()
    }

    async fn group(
        &self,
        hooks: Vec<Hook>,
        repository: RepositoryKey,
        actor: Option<AccountId>,
    ) -> Result<Vec<Audience>, HookError> {
        let mut audiences = Vec::new();
        for (base, dialect, hooks) in self.by_shape(hooks) {
            if let Some(repository) = self.state.forge.repositories.by_key(repository).await? {
                let context = Context::new(&self.state, repository, actor, &base, dialect).await?;
                audiences.push(Audience { context, hooks });
            }
        }
        Ok(audiences)
    }

    /// Stores the deliveries of a payload. `occurrence` tells events of one type apart.
    pub(crate) async fn publish(
        &self,
        hooks: &[Hook],
        payload: &Payload,
        occurrence: &str,
    ) -> Result<(), HookError> {
        for hook in hooks {
            self.enqueue(hook, payload, occurrence, Cause::Event)
                .await?;
        }
        Ok(())
    }
}

async fn on_push(webhooks: WebhooksModule, mut push: RefsPushed) -> JobResult {
    push.updates.retain(|update| !ref_events(update).is_empty());
    if push.updates.is_empty() {
        return Ok(Progress::Done);
    }
    let mut hooks = webhooks.active_hooks(by_storage(&push)).await?;
    if hooks.is_empty() {
        return Ok(Progress::Done);
    }
    let repositories = &webhooks.state.forge.repositories;
    let actor = Some(AccountId(push.actor.cast_signed()));
    if let Some(repository) = repositories.by_storage(push.repository).await? {
        webhooks
            .request_suites(&hooks, repository.key, &push)
            .await?;
        let events = [EventType::Push, EventType::Create, EventType::Delete];
        hooks.retain(|hook| events.iter().any(|event| hook.wants(*event)));
        let part = PushPart {
            webhooks: &webhooks,
            repository: &repository,
            push: &push,
        };
        for audience in webhooks.group(hooks, repository.key, actor).await? {
            part.publish(&audience.context, &audience.hooks).await?;
        }
    } else if let Some(wiki) = repositories.wiki_by_storage(push.repository).await? {
        hooks.retain(|hook| hook.wants(EventType::Wiki) || hook.wants(EventType::Gollum));
        push.updates.retain(|it| it.name.starts_with("refs/heads/"));
        for Audience { context, hooks } in webhooks.group(hooks, wiki.key, actor).await? {
            for update in &push.updates {
                for (path, payload) in context.wiki(update).await? {
                    let occurrence = format!("{} {} {path}", push.request, push.number);
                    webhooks.publish(&hooks, &payload, &occurrence).await?;
                }
            }
        }
    }
    Ok(Progress::Done)
}

async fn on_creation(webhooks: WebhooksModule, event: RepositoryCreated) -> JobResult {
    let repositories = &webhooks.state.forge.repositories;
    let Some(repository) = repositories.by_key(event.repository).await? else {
        return Ok(Progress::Done);
    };
    let (key, occurrence) = (repository.key, repository.key.to_string());
    for it in webhooks
        .audiences(key, EventType::Repository, event.actor)
        .await?
    {
        let payload = it.context.repository_created();
        webhooks.publish(&it.hooks, &payload, &occurrence).await?;
    }
    let Some(origin) = repository.fork_of else {
        return Ok(Progress::Done);
    };
    // A hidden fork of a public repository is no business of the original's owner.
    if !repository.is_public()
        && repositories
            .by_key(origin)
            .await?
            .is_none_or(|it| it.is_public())
    {
        return Ok(Progress::Done);
    }
    for it in webhooks
        .audiences(origin, EventType::Fork, event.actor)
        .await?
    {
        let payload = it.context.fork(&repository).await?;
        webhooks.publish(&it.hooks, &payload, &occurrence).await?;
    }
    Ok(Progress::Done)
}

async fn on_deletion(webhooks: WebhooksModule, event: RepositoryDeleted) -> JobResult {
    let row = "SELECT CAST($1 AS BIGINT) AS id, CAST($2 AS BIGINT) AS owner_id";
    let mut hooks = webhooks
        .active_hooks(sql!(row, event.repository, event.owner))
        .await?;
    // The repository's own hooks may already be purged, so they never get the event.
    hooks.retain(|hook| hook.scope != ScopeKind::Repository && hook.wants(EventType::Repository));
    let occurrence = format!("{} {}", event.repository, event.time.millis());
    for hook in hooks {
        let base = webhooks.base_url(&hook);
        let payload = repository_deleted(&webhooks.state, &event, &base, hook.dialect()).await?;
        webhooks.publish(&[hook], &payload, &occurrence).await?;
    }
    Ok(Progress::Done)
}

async fn on_release(webhooks: WebhooksModule, event: ReleaseChanged) -> JobResult {
    for it in webhooks
        .audiences(event.repository, EventType::Release, event.actor)
        .await?
    {
        let mut payload = it.context.release(&event).await?;
        webhooks
            .publish(&it.hooks, &payload, &event.occurrence())
            .await?;
        if it.context.dialect == Dialect::Github {
            for &action in &release_actions(&event, &payload.body)[1..] {
                payload.body["action"] = action.into();
                let occurrence = format!("{} {action}", event.occurrence());
                webhooks.publish(&it.hooks, &payload, &occurrence).await?;
            }
        }
    }
    Ok(Progress::Done)
}

async fn on_package(webhooks: WebhooksModule, change: PackageChanged) -> JobResult {
    if change.is_migrated {
        return Ok(Progress::Done);
    }
    let Some(event) = PackageEvent::load(&webhooks.db, &change).await? else {
        return Ok(Progress::Done);
    };
    let repository = event.package.granting_repository.map_or(0, |key| key.0);
    let row = "SELECT CAST($1 AS BIGINT) AS id, CAST($2 AS BIGINT) AS owner_id";
    let mut hooks = webhooks
        .active_hooks(sql!(row, repository, event.owner))
        .await?;
    hooks.retain(|hook| {
        hook.wants(EventType::Package)
            || hook.dialect() == Dialect::Github && hook.wants(EventType::RegistryPackage)
    });
    for (base, dialect, hooks) in webhooks.by_shape(hooks) {
        let versions = event.versions(&webhooks.db).await?;
        for (version, payload) in event
            .payloads(&webhooks.state, &versions, &base, dialect)
            .await?
        {
            let occurrence = format!("{} {version}", change.id);
            let older = (dialect == Dialect::Github).then(|| {
                let mut body = payload.body.clone();
                body["registry_package"] = body
                    .as_object_mut()
                    .and_then(|it| it.remove("package"))
                    .into();
                Payload {
                    event: EventType::RegistryPackage,
                    body,
                }
            });
            for payload in [payload].into_iter().chain(older) {
                let hooks =
                    Vec::from_iter(hooks.iter().filter(|it| it.wants(payload.event)).cloned());
                webhooks.publish(&hooks, &payload, &occurrence).await?;
            }
        }
    }
    Ok(Progress::Done)
}

async fn on_status(webhooks: WebhooksModule, event: StatusSet) -> JobResult {
    let mut hooks = webhooks.active_hooks(by_key(event.repository)).await?;
    hooks.retain(|hook| hook.wants(EventType::Status));
    if !hooks.is_empty()
        && let Some(status) = webhooks.state.forge.statuses.get(event.status).await?
    {
        // On GitHub, jobs and check runs are not statuses.
        hooks.retain(|hook| hook.dialect() == Dialect::Gitea || !status.is_check());
        for it in webhooks
            .group(hooks, event.repository, status.creator_id)
            .await?
        {
            let payload = it.context.status(&status).await?;
            webhooks
                .publish(&it.hooks, &payload, &status.id.to_string())
                .await?;
        }
    }
    Ok(Progress::Done)
}

async fn on_issue(webhooks: WebhooksModule, event: IssueChanged) -> JobResult {
    // GitHub has an event for every change that Gitea has one for.
    let mut kinds = Vec::from_iter(github_actions(&event).into_iter().map(|(kind, _)| kind));
    kinds.dedup();
    if kinds.is_empty() {
        return Ok(Progress::Done);
    }
    let hooks = webhooks.active_hooks(by_key(event.repository)).await?;
    let audiences = |dialect, kind| {
        let hooks = hooks.iter().filter(|it| {
            it.dialect() == dialect && it.wants(kind) && it.may_read_issue(event.is_pull)
        });
        webhooks.group(
            hooks.cloned().collect(),
            event.repository,
            Some(event.actor),
        )
    };
    if let Some((kind, action)) = issue_event(&event) {
        let occurrence = format!("{} {action}", event.entry);
        for it in audiences(Dialect::Gitea, kind).await? {
            if let Some(payload) = it.context.issue(&webhooks.reviews, &event).await? {
                webhooks.publish(&it.hooks, &payload, &occurrence).await?;
            }
        }
    }
    for kind in kinds {
        for it in audiences(Dialect::Github, kind).await? {
            let activities = it
                .context
                .activities(&webhooks.reviews, &event, kind)
                .await?;
            for activity in &activities.items {
                let occurrence = format!("{} {} {}", event.entry, activity.action, activity.key);
                let payload = Payload {
                    event: kind,
                    body: activities.body(activity),
                };
                webhooks.publish(&it.hooks, &payload, &occurrence).await?;
            }
        }
    }
    Ok(Progress::Done)
}

/// Returns whether a hook is told of a run or job with this status. A chat gets only results.
fn reports(hook: &Hook, status: Status) -> bool {
    status == Status::Completed || !hook.format.is_chat()
}

async fn on_run(webhooks: WebhooksModule, event: RunChanged) -> JobResult {
    let mut hooks = webhooks.active_hooks(by_key(event.repository)).await?;
    webhooks.complete_suite(&hooks, &event).await?;
    hooks.retain(|hook| hook.wants(EventType::WorkflowRun) && reports(hook, event.status));
    let query = select_runs(sql!("WHERE id = $1", event.run));
    if !hooks.is_empty()
        && let Some(action) = run_action(&event)
        && let Some(run) = webhooks.db.fetch_optional::<Run>(query).await?
    {
        let occurrence = format!("{} {} {action}", run.id, event.attempt);
        for it in webhooks
            .group(hooks, event.repository, run.triggering_actor_id)
            .await?
        {
            let payload = match it.context.dialect {
                Dialect::Gitea => it.context.gitea_run(&run, &event).await?,
                Dialect::Github => it.context.workflow_run(&run, &event).await?,
            };
            webhooks.publish(&it.hooks, &payload, &occurrence).await?;
        }
    }
    Ok(Progress::Done)
}

async fn on_jobs(webhooks: WebhooksModule, event: JobsChanged) -> JobResult {
    let mut hooks = webhooks.active_hooks(by_key(event.repository)).await?;
    webhooks.report_jobs(&hooks, &event).await?;
    hooks.retain(|hook| hook.wants(EventType::WorkflowJob));
    let query = select_runs(sql!("WHERE id = $1", event.run));
    if hooks.is_empty() {
        return Ok(Progress::Done);
    }
    let Some(run) = webhooks.db.fetch_optional::<Run>(query).await? else {
        return Ok(Progress::Done);
    };
    let actor = run.triggering_actor_id;
    let audiences = webhooks.group(hooks, event.repository, actor).await?;
    for &(id, status) in &event.jobs {
        let query = select_jobs(sql!("WHERE id = $1", id));
        let Some(job) = webhooks.db.fetch_optional::<Job>(query).await? else {
            continue;
        };
        let occurrence = format!("{id} {}", status.as_str());
        for it in &audiences {
            let payload = it.context.workflow_job(&run, job.clone(), status);
            let mut hooks = it.hooks.clone();
            hooks.retain(|hook| reports(hook, status));
            webhooks.publish(&hooks, &payload, &occurrence).await?;
        }
    }
    Ok(Progress::Done)
}

async fn on_merge_group(webhooks: WebhooksModule, event: MergeGroupChanged) -> JobResult {
    let (head, action) = (&event.head_sha, event.action.as_str());
    let occurrence = format!("{} {} {head} {action}", event.repository, event.head_ref);
    for it in webhooks
        .audiences(event.repository, EventType::MergeGroup, Some(event.actor))
        .await?
    {
        let payload = it.context.merge_group(&event).await?;
        webhooks.publish(&it.hooks, &payload, &occurrence).await?;
    }
    Ok(Progress::Done)
}

async fn on_findings(webhooks: WebhooksModule, event: FindingsOpened) -> JobResult {
    webhooks.report_new_alerts(&event).await?;
    let occurrence = format!("{} {}", event.repository, event.number);
    let slice = Slice {
        limit: PAYLOAD_FINDINGS,
        offset: 0,
    };
    for it in webhooks
        .audiences(event.repository, EventType::SecurityFindings, None)
        .await?
    {
        let new = event.load(&webhooks.db, Severity::Low, slice).await?;
        if new.total > 0 {
            let payload = it.context.security_findings(&new);
            webhooks.publish(&it.hooks, &payload, &occurrence).await?;
        }
    }
    Ok(Progress::Done)
}

//! Builds the task of a job: its workflow, contexts, secrets and tokens.

use std::collections::BTreeMap;
use std::time::Duration;

use ci_protocol::action_policy::ActionPolicy;
use ci_protocol::extension::{DETAILS_KEY, TaskDetails};
use ci_protocol::runner::{Kind, ListValue, Struct, Task, TaskNeed, TaskResult};
use ci_workflow::{
    Contexts, JobBody, NodeKind, PermissionLevel, Permissions, Secrets, StepBody, Value, Workflow,
};
use domain::Repository;
use domain::permissions::JobPermission;
use domain::tokens::{JobGrant, Level, Tokens};
use platform_db::Statement;

use crate::allowed_actions::{check_job, check_unchecked_runner};
use crate::contexts::{Graph, with_server};
use crate::definition::Definition;
use crate::job_limit::is_below_limit;
use crate::limits::{STOP_TIMEOUT, one_line};
use crate::origin::origin;
use crate::runtime_token::Claims;
use crate::{Assignee, Engine, Error, Job, JobApi, Json, Policy, Result, Run, Scope, Status, Step};

/// A task, and what the batch that assigns it must store.
pub(crate) struct Prepared {
    pub(crate) task: Task,
    pub(crate) steps: Vec<Step>,
    pub(crate) token: [Statement; 3],
    pub(crate) starts_run: bool,
    /// The guard of the owner's limit on running jobs.
    pub(crate) limit: Option<Statement>,
}

struct Sources {
    run: Run,
    repository: Repository,
    definition: Definition,
    workflows: Vec<Workflow>,
    jobs: Vec<Job>,
    /// The holders of its secrets and variables: the owner, the repository and any environment.
    scopes: Vec<Scope>,
    vars: BTreeMap<String, String>,
    outside_secrets: BTreeMap<String, String>,
    policy: Policy,
    action_policy: ActionPolicy,
    triggering_actor: String,
}

impl Sources {
    /// Applies the rules for actions, which may have changed since the job was queued.
    fn check_actions(&self, job: &Job, unchecked_runner: Option<&str>) -> Result<(), String> {
        let graph = Graph {
            base: &Contexts::default(),
            workflows: &self.workflows,
            jobs: &self.jobs,
        };
        let policy = &self.action_policy;
        check_job(policy, &graph, &self.definition.files, job)?;
        unchecked_runner.map_or(Ok(()), |it| check_unchecked_runner(policy, &graph, job, it))
    }
}

impl Engine {
    /// Reads what a job's task is built from.
    async fn task_sources(&self, job: &Job) -> Result<Sources> {
        let (run, repository, definition, jobs, environment) = tokio::try_join!(
            self.find_run(job.run_id),
            self.state.forge.repositories.by_key(job.repository_id),
            self.definition(job.run_id),
            self.jobs(job.run_id, job.attempt),
            self.environment(job.repository_id, &job.environment)
        )?;
        let (Some(run), Some(repository), Some(definition)) = (run, repository, definition) else {
            return Err(Error::NotFound("run"));
        };
        let workflows = definition.files.iter().map(|file| file.parse());
        let workflows = workflows.collect::<Result<_, _>>().map_err(invalid)?;
        let mut scopes = vec![
            Scope::Owner(repository.owner.id),
            Scope::Repository(repository.key),
        ];
        scopes.extend(environment.map(|environment| Scope::Environment(environment.id)));
        let (vars, policy, rules, triggering_actor) = tokio::try_join!(
            self.variables(&scopes),
            self.policy(&repository),
            self.rules(&repository),
            self.account_name(run.triggering_actor_id)
        )?;
        let mut outside = self.outside_values(&repository, &run, job).await?;
        outside
            .secrets
            .extend(self.named_secrets(&repository, &definition).await?);
        Ok(Sources {
            run,
            repository,
            definition,
            workflows,
            jobs,
            scopes,
            vars: outside.variables.into_iter().chain(vars).collect(),
            outside_secrets: outside.secrets,
            policy,
            action_policy: rules.action_policy(),
            triggering_actor,
        })
    }

    pub(crate) async fn prepare_task(
        &self,
        job: &Job,
        runner: Assignee<'_>,
        applies_policy: bool,
    ) -> Result<Prepared> {
        let sources = self.task_sources(job).await?;
        let unchecked = (!applies_policy).then_some(runner.name);
        sources.check_actions(job, unchecked).map_err(invalid)?;
        let (run, repository, policy) = (&sources.run, &sources.repository, &sources.policy);
        let base = self.run_contexts(repository, run, &sources.definition, &sources.vars);
        let api = sources.definition.api;
        let graph = Graph {
            base: &with_server(&base, runner.server_url, api, repository, run),
            workflows: &sources.workflows,
            jobs: &sources.jobs,
        };
        let contexts = graph.contexts(job);
        let file = &sources.definition.files[graph.file(&job.scope)];

        let permissions = permissions(&graph, job, run, policy);
        let lifetime = Duration::from_secs(job.plan.timeout_seconds) + 2 * STOP_TIMEOUT;
        let (tokens, expires) = (&self.state.forge.tokens, self.db.now().plus(lifetime));
        let origin = origin(repository, run, &sources.definition);
        let (secret, [account, token]) =
            tokens.create_for_job(job.id.0, grant(repository, &permissions, api), expires);
        let scopes: &[Scope] = if run.is_fork { &[] } else { &sources.scopes };
        let mut secrets = sources.outside_secrets.clone();
        let stored = self.job_secrets(&graph, job, scopes, secret.reveal());
        secrets.extend(stored.await?);
        let has_id_token = permissions.level("id-token") == PermissionLevel::Write;
        let claims = Claims::new(run, job, runner.id, expires, has_id_token, file);

        let (mut payload, mut steps) = payload(&graph, job, run).ok_or(Error::NotFound("job"))?;
        self.apply_stand_ins(repository, &mut payload, &mut steps)
            .await?;
        let names = ["devflow", "inputs", "matrix", "strategy", "needs"];
        let details = TaskDetails {
            contexts: Value::object(names.map(|name| (name, contexts.values.get(name).clone()))),
            has_id_token,
            action_policy: sources.action_policy.clone(),
            has_github_api: api == JobApi::Github,
            fallback_env: api.add_fallback_env(&mut payload, runner.server_url),
        };
        let retention_days = policy.retention_days.unwrap_or_default();
        let mut github = contexts.values.get("github").clone();
        for (name, value) in [
            ("job", job.job_key.as_str()),
            ("job_workflow_sha", &file.sha),
            ("retention_days", &retention_days.to_string()),
            ("token", secret.reveal()),
            ("triggering_actor", &sources.triggering_actor),
            ("gitea_default_actions_url", &self.config.actions_upstream),
            ("gitea_runtime_token", &self.sign(&claims).await?),
            (DETAILS_KEY, &Json(details).text()),
        ] {
            github.set(name, value);
        }
        let task = Task {
            id: job.id.0,
            workflow_payload: Json(payload).text().into_bytes(),
            context: Some(to_struct(&github)),
            secrets,
            needs: needs(&contexts),
            vars: sources.vars.clone(),
        };
        Ok(Prepared {
            task,
            steps,
            token: [account, token, Tokens::set_job_origin(job.id.0, &origin)],
            starts_run: run.status != Status::InProgress,
            limit: (policy.max_running_jobs).map(|most| is_below_limit(repository.owner.id, most)),
        })
    }

    /// Returns the secrets of the owner and the repository as the job's calls pass them on, and then
    /// those of its environment.
    async fn job_secrets(
        &self,
        graph: &Graph<'_>,
        job: &Job,
        scopes: &[Scope],
        token: &str,
    ) -> Result<BTreeMap<String, String>> {
        let (outer, environment) = scopes.split_at(scopes.len().min(2));
        let (mut secrets, environment) =
            tokio::try_join!(self.secrets(outer), self.secrets(environment))?;
        let tokens =
            ["GITHUB_TOKEN", "GITEA_TOKEN"].map(|name| (name.to_owned(), token.to_owned()));
        let calls =
            std::iter::successors(graph.caller(&job.scope), |call| graph.caller(&call.scope));
        for call in Vec::from_iter(calls).into_iter().rev() {
            let Some(JobBody::Call(source)) = graph.source(call).map(|source| &source.body) else {
                continue;
            };
            if let Secrets::Listed(listed) = &source.secrets {
                let contexts = graph.contexts(call);
                let mut github = contexts.values.get("github").clone();
                github.set("token", token);
                let known = Value::object(secrets.into_iter().chain(tokens.clone()));
                let passed = listed
                    .strings(&contexts.with("github", github).with("secrets", known))
                    .map_err(invalid)?;
                secrets = passed
                    .into_iter()
                    .map(|(name, value)| (name.to_ascii_uppercase(), value))
                    .collect();
            }
        }
        secrets.extend(environment.into_iter().chain(tokens));
        Ok(secrets)
    }
}

fn invalid(error: impl ToString) -> Error {
    Error::Invalid(error.to_string())
}

/// Returns the permissions of a job that names none. A step that publishes stands for
/// `packages: write`, unless a policy makes tokens read-only or an outsider can cause the event.
fn default_permissions(graph: &Graph<'_>, job: &Job, run: &Run, policy: &Policy) -> Permissions {
    const EVENTS: [&str; 4] = ["push", "release", "schedule", "workflow_dispatch"];
    let publishes = |step: &ci_workflow::Step| match &step.body {
        StepBody::Action { uses, .. } => uses.to_string().starts_with("devflow/registry-publish@"),
        _ => false,
    };
    let mut permissions = policy.default_permissions();
    if policy.token_can_write.is_none()
        && EVENTS.contains(&run.event.as_str())
        && let Some(JobBody::Steps(body)) = graph.source(job).map(|it| &it.body)
        && body.steps.iter().any(publishes)
    {
        permissions
            .0
            .insert("packages".to_owned(), PermissionLevel::Write);
    }
    permissions
}

fn permissions(graph: &Graph<'_>, job: &Job, run: &Run, policy: &Policy) -> Permissions {
    let mut permissions = graph
        .permissions(job)
        .unwrap_or_else(|| default_permissions(graph, job, run, policy));
    // A called workflow never has more than its caller, and a fork's code never writes.
    let ceiling = graph
        .caller(&job.scope)
        .map(|call| self::permissions(graph, call, run, policy));
    for (scope, level) in &mut permissions.0 {
        let most = if run.is_fork {
            PermissionLevel::Read
        } else {
            PermissionLevel::Write
        };
        *level = (*level).min(
            ceiling
                .as_ref()
                .map_or(most, |ceiling| ceiling.level(scope)),
        );
    }
    if run.is_fork {
        // Findings are for the repository's writers only.
        permissions.0.remove(JobPermission::SecurityEvents.name());
    }
    permissions
}

fn grant(repository: &Repository, permissions: &Permissions, api: JobApi) -> JobGrant {
    let held = |permission: JobPermission| match permissions.level(permission.name()) {
        PermissionLevel::None => None,
        PermissionLevel::Read => Some((permission, Level::Read)),
        PermissionLevel::Write => Some((permission, Level::Write)),
    };
    let held = Vec::from_iter(JobPermission::ALL.into_iter().filter_map(held));
    let grant = JobGrant::new(repository, &held);
    match api {
        JobApi::Gitea => grant.without_metadata(),
        JobApi::Github => grant,
    }
}

/// Returns the workflow of one job, without what the server has decided, and the job's steps.
fn payload(graph: &Graph<'_>, job: &Job, run: &Run) -> Option<(Value, Vec<Step>)> {
    const DECIDED: [&str; 6] = ["name", "if", "needs", "strategy", "concurrency", "runs-on"];
    let (workflow, source) = (
        graph.workflows.get(graph.file(&job.scope))?,
        graph.source(job)?,
    );
    let JobBody::Steps(body) = &source.body else {
        return None;
    };
    let written = source.source.to_value();
    let kept = written
        .entries()
        .filter(|(key, _)| !DECIDED.contains(&key.as_str()));
    let mut mapping = Value::object(kept.map(|(key, value)| (key, value.clone())));
    mapping.set("if", "always()");
    let labels = if job.labels.is_empty() {
        vec!["self-hosted".to_owned()]
    } else {
        job.labels.to_vec()
    };
    mapping.set("runs-on", Value::array(labels));
    if !job.plan.matrix.is_null() {
        let values = job
            .plan
            .matrix
            .entries()
            .map(|(key, value)| (key, Value::array([defuse(value)])));
        mapping.set(
            "strategy",
            Value::object([("matrix", Value::object(values))]),
        );
    }
    let mut payload = Value::object([
        ("name", defuse(&run.name.as_str().into())),
        ("on", "push".into()),
    ]);
    for (key, node) in [("env", &workflow.env), ("defaults", &workflow.defaults)] {
        if !node.is_null() {
            payload.set(key, node.to_value());
        }
    }
    payload.set("jobs", Value::object([(&source.id, mapping)]));
    let steps = body.steps.iter().map(|step| Step {
        name: one_line(&match &step.name.kind {
            NodeKind::Null => step.default_name(),
            _ => step.name.to_value().to_text(),
        }),
        ..Step::default()
    });
    Some((payload, steps.collect()))
}

/// Makes evaluated text evaluate to itself, so that a runner does not execute expressions in it.
fn defuse(value: &Value) -> Value {
    match value {
        Value::String(text) => text.replace("${{", "${{ '${{' }}").into(),
        Value::Array(items) => Value::array(items.iter().map(defuse)),
        Value::Object(_) => Value::object(value.entries().map(|(key, value)| (key, defuse(value)))),
        other => other.clone(),
    }
}

fn needs(contexts: &Contexts) -> BTreeMap<String, TaskNeed> {
    let need = |value: &Value| TaskNeed {
        outputs: value
            .get("outputs")
            .entries()
            .map(|(name, it)| (name.clone(), it.to_text()))
            .collect(),
        result: i32::from(match value.get("result").to_text().as_str() {
            "success" => TaskResult::Success,
            "failure" => TaskResult::Failure,
            "cancelled" => TaskResult::Cancelled,
            _ => TaskResult::Skipped,
        }),
    };
    let needs = contexts.values.get("needs").entries();
    needs
        .map(|(key, value)| (key.clone(), need(value)))
        .collect()
}

fn to_struct(value: &Value) -> Struct {
    let fields = value
        .entries()
        .map(|(key, value)| (key.clone(), to_field(value)));
    Struct {
        fields: fields.collect(),
    }
}

fn to_field(value: &Value) -> ci_protocol::runner::Value {
    let kind = match value {
        Value::Null => Kind::NullValue(0),
        Value::Bool(value) => Kind::BoolValue(*value),
        Value::Number(number) => Kind::NumberValue(*number),
        Value::String(text) => Kind::StringValue(text.to_string()),
        Value::Array(items) => Kind::ListValue(ListValue {
            values: items.iter().map(to_field).collect(),
        }),
        Value::Object(_) => Kind::StructValue(to_struct(value)),
    };
    ci_protocol::runner::Value { kind: Some(kind) }
}

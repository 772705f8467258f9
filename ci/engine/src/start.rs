//! Creates runs.

use ci_workflow::{Contexts, Value, Workflow};
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{AccountId, Repository};
use platform_db::{Batch, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::Event;
use runtime::Timestamp;

use crate::concurrency::Group;
use crate::definition::{Definition, Fault, File};
use crate::limits::{INPUT_BYTES, PAYLOAD_BYTES, message, one_line};
use crate::required::NAME_PREFIX;
use crate::run::derive_id;
use crate::{
    CentralFile, Conclusion, Engine, Error, ForkApproval, JobApi, Json, Result, Run, RunChanged,
    RunId, Scope, Status, WorkflowId, contexts,
};

/// A workflow that an event starts. Fields without a comment are as in [`Run`].
#[derive(Clone, Debug, Default)]
#[expect(missing_docs, reason = "`Run` describes them")]
pub struct NewRun {
    /// Text that tells this event from all others. A workflow runs once per occurrence.
    pub occurrence: String,
    /// When the event happened, which orders the runs of a concurrency group.
    pub time: Timestamp,
    pub path: String,
    /// The workflow's file, which may be faulty. It is from the commit `sha`, unless `central` is set.
    pub content: Vec<u8>,
    /// The place of the file of a required workflow. `path` is then its [`required_path`](crate::required_path).
    pub central: Option<CentralFile>,
    pub event: String,
    /// `github.event`, of at most [`PAYLOAD_BYTES`] as JSON.
    pub payload: Value,
    /// The API in whose shape the payload is. Every attempt of the run gets it.
    pub api: JobApi,
    /// The `inputs` context.
    pub inputs: Value,
    /// The title, unless the workflow has a `run-name`.
    pub title: String,
    pub git_ref: String,
    /// `github.ref_protected`.
    pub is_ref_protected: bool,
    pub sha: String,
    pub head_sha: String,
    pub head_branch: String,
    pub base_branch: String,
    pub pull_number: Option<u64>,
    pub actor_id: Option<AccountId>,
    pub is_fork: bool,
    pub needs_approval: bool,
    pub depth: u32,
    /// The run whose job or completion caused this one.
    pub cause: Option<RunId>,
    /// The secrets that its jobs get even though it is untrusted.
    pub named_secrets: Vec<String>,
    /// An event that is published with the run.
    pub change: Option<domain::ObjectChanged>,
}

impl NewRun {
    fn check_size(&self) -> Result<()> {
        let (payload, inputs) = (Json(&self.payload).text(), Json(&self.inputs).text());
        if payload.len() > PAYLOAD_BYTES || inputs.len() > INPUT_BYTES {
            let (payload, inputs) = (PAYLOAD_BYTES >> 10, INPUT_BYTES >> 10);
            return Err(Error::Invalid(format!(
                "an event has at most {payload} KiB, and its inputs {inputs} KiB"
            )));
        }
        Ok(())
    }

    fn to_file(&self, repository: &Repository) -> File {
        let (name, path, reference, sha) = match &self.central {
            Some(it) => (it.repository.clone(), &it.path, &it.reference, &it.sha),
            None => (repository.full_name(), &self.path, &self.git_ref, &self.sha),
        };
        File::new(name, path, reference, sha.clone(), &self.content)
    }

    fn to_row(&self, repository: &Repository, now: Timestamp) -> Run {
        let workflow_id = WorkflowId::of(repository.key, &self.path);
        Run {
            id: RunId(0),
            repository_id: repository.key,
            workflow_id,
            path: self.path.clone(),
            name: one_line(&self.path),
            number: 0,
            attempt: 1,
            version: 0,
            event: self.event.clone(),
            title: one_line(&self.title),
            git_ref: self.git_ref.clone(),
            sha: self.sha.clone(),
            head_sha: self.head_sha.clone(),
            head_branch: self.head_branch.clone(),
            base_branch: self.base_branch.clone(),
            pull_number: self.pull_number,
            actor_id: self.actor_id,
            triggering_actor_id: self.actor_id,
            is_fork: self.is_fork,
            needs_approval: self.needs_approval,
            depth: self.depth,
            status: if self.needs_approval {
                Status::Waiting
            } else {
                Status::Queued
            },
            conclusion: None,
            cancellations: 0,
            message: String::new(),
            error_line: None,
            reported: None,
            created: self.time,
            started: now,
            completed: None,
        }
    }
}

impl Engine {
    /// Starts a run, or returns the one that this occurrence has started. A faulty workflow gives a
    /// failed run. Returns `None` if the workflow is disabled.
    #[boxed::future]
    pub async fn start_run(&self, repository: &Repository, mut new: NewRun) -> Result<Option<Run>> {
        new.check_size()?;
        self.restrict_mirror(repository, &mut new).await?;
        let mut row = new.to_row(repository, self.db.now());
        let occurrence = derive_id(&format!(
            "run {} {} {}",
            row.workflow_id, new.event, new.occurrence
        ));
        let cause = self.origin_of(repository, new.cause).await?;
        let mut definition = Definition {
            files: vec![new.to_file(repository)],
            github: contexts::fixed_github(&new, &self.account_name(new.actor_id).await?),
            api: new.api,
            inputs: new.inputs,
            named_secrets: new.named_secrets,
            cause,
            ..Definition::default()
        };
        let workflows = self.load_calls(repository, &mut definition.files).await?;
        let scopes = [
            Scope::Owner(repository.owner.id),
            Scope::Repository(repository.key),
        ];
        let variables = self.variables(&scopes).await?;
        // Expressions can read the run's number, so it is chosen first and guarded.
        loop {
            let query = "SELECT last_number, is_disabled FROM ci_workflows WHERE id = $1";
            let workflow: Option<(u64, bool)> =
                self.db.fetch_optional(sql!(query, row.workflow_id)).await?;
            // A run that is created after this read changes the workflow's number, which the batch guards.
            let existing = self.run_of(occurrence).await?;
            let (last_number, is_disabled) = workflow.unwrap_or_default();
            if existing.is_some() || is_disabled {
                return Ok(existing);
            }
            (row.id, row.number) = (RunId(self.db.new_rising_id()), last_number + 1);
            let mut run = row.clone();
            match &workflows {
                Ok(workflows) => {
                    let contexts = |run: &Run, it: &Definition| {
                        self.run_contexts(repository, run, it, &variables)
                    };
                    if let Err(error) = evaluate(&workflows[0], &mut run, &mut definition, contexts)
                    {
                        fail(&mut run, &Fault::new(&definition.files, 0, error));
                    }
                }
                Err(fault) => {
                    definition.keep_for_restart(&mut run);
                    fail(&mut run, fault);
                }
            }
            let mut batch = self.insert(&run, &definition, occurrence)?;
            if let Some(change) = new.change.clone() {
                change.add_to(&self.db, &mut batch)?;
            }
            match self.db.execute(batch).await {
                Ok(_) => return Ok(Some(run)),
                // Another run took the number, or another delivery of the event was faster.
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Restricts a pull mirror's run like a fork's, because anyone who can push to the remote wrote its workflow.
    async fn restrict_mirror(&self, repository: &Repository, new: &mut NewRun) -> Result<()> {
        if repository.mirror.is_none() {
            return Ok(());
        }
        let policy = self.policy(repository).await?;
        if policy.trust_mirror != Some(true) {
            let is_chosen =
                new.event == "workflow_dispatch" && new.actor_id != Some(ACTIONS_ACCOUNT);
            new.is_fork = true;
            new.needs_approval |= !is_chosen && policy.fork_approval != Some(ForkApproval::Never);
        }
        Ok(())
    }

    /// Finds the run of an event.
    async fn run_of(&self, occurrence: i64) -> Result<Option<Run>, DbError> {
        self.db
            .fetch_optional(crate::select_runs(sql!(
                "WHERE occurrence_hash = $1",
                occurrence
            )))
            .await
    }

    /// Returns the name of an account, even a disabled one; empty if there is none.
    pub(crate) async fn account_name(&self, id: Option<AccountId>) -> Result<String, DbError> {
        let query = sql!(
            "SELECT name FROM users WHERE id = $1 AND is_deleted = 0",
            id.map_or(0, |id| id.0)
        );
        Ok(self.db.fetch_optional(query).await?.unwrap_or_default())
    }

    fn insert(
        &self,
        run: &Run,
        definition: &Definition,
        occurrence: i64,
    ) -> Result<Batch, DbError> {
        let workflow = sql!(
            "INSERT INTO ci_workflows (id, repository_id, path, name, last_number, created, updated) \
             VALUES ($1, $2, $3, $4, $5, $6, $6) ON CONFLICT (id) DO UPDATE SET last_number = $5 \
             WHERE ci_workflows.last_number + 1 = $5",
            run.workflow_id,
            run.repository_id,
            run.path,
            run.name,
            run.number,
            run.started
        );
        let mut batch = Batch::from(vec![
            workflow.guarded(Guard::Rows(1)),
            insert_run(run, occurrence),
        ]);
        batch.push(definition.api.save_if_unset(run.repository_id));
        if run.conclusion.is_none() || definition.unstarted.is_some() {
            let insert =
                "INSERT INTO ci_definitions (run_id, created, definition) VALUES ($1, $2, $3)";
            batch.push(sql!(insert, run.id, run.started, Json(definition)));
        }
        let status = if run.conclusion.is_some() {
            Status::Completed
        } else {
            Status::Queued
        };
        RunChanged::new(run, status).publish(&self.db, &mut batch)?;
        self.wake(run.id, &mut batch)?;
        Ok(batch)
    }
}

impl RunChanged {
    pub(crate) fn new(run: &Run, status: Status) -> Self {
        Self {
            repository: run.repository_id,
            run: run.id,
            attempt: run.attempt,
            status,
            conclusion: run.conclusion,
        }
    }
}

/// Evaluates the name, the title and the concurrency group of a run.
pub(crate) fn evaluate(
    workflow: &Workflow,
    run: &mut Run,
    definition: &mut Definition,
    contexts: impl Fn(&Run, &Definition) -> Contexts,
) -> Result<(), ci_workflow::Error> {
    take_name(run, workflow);
    let contexts = contexts(run, definition);
    let title = one_line(&workflow.run_name.text(&contexts)?);
    if !title.is_empty() {
        run.title = title;
    }
    definition.group = Group::evaluate(&workflow.concurrency, &contexts)?;
    Ok(())
}

pub(crate) fn take_name(run: &mut Run, workflow: &Workflow) {
    if !workflow.name.trim().is_empty() {
        let prefix = if run.is_required() { NAME_PREFIX } else { "" };
        run.name = one_line(&format!("{prefix}{}", workflow.name.trim()));
    }
}

fn fail(run: &mut Run, fault: &Fault) {
    run.status = Status::Completed;
    run.conclusion = Some(Conclusion::Failure);
    run.completed = Some(run.started);
    run.needs_approval = false;
    run.message = message(&fault.message);
    run.error_line = fault.line;
}

fn insert_run(r: &Run, occurrence: i64) -> Statement {
    let columns = "INSERT INTO ci_runs (id, repository_id, workflow_id, path, name, number, event, \
        title, git_ref, sha, head_sha, head_branch, base_branch, pull_number, actor_id, \
        triggering_actor_id, is_fork, needs_approval, depth, status, conclusion, message, error_line, \
        created, started, completed, occurrence_hash)";
    let row = values![
        r.id,
        r.repository_id,
        r.workflow_id,
        r.path,
        r.name,
        r.number,
        r.event,
        r.title,
        r.git_ref,
        r.sha,
        r.head_sha,
        r.head_branch,
        r.base_branch,
        r.pull_number,
        r.actor_id,
        r.triggering_actor_id,
        r.is_fork,
        r.needs_approval,
        r.depth,
        r.status,
        r.conclusion,
        r.message,
        r.error_line,
        r.created,
        r.started,
        r.completed,
        occurrence
    ];
    SqlBuilder::new(sql!(columns)).push_values([row]).build()
}

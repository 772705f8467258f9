//! Jobs as they are stored.

use std::collections::BTreeMap;

use ci_workflow::{JobBody, NodeKind, Permissions, Value};
use domain::{AccountId, RepositoryKey, Tokens};
use platform_db::{Batch, Db, Guard, SqlBuilder, Statement, id_type, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::concurrency::Group;
use crate::job_names::qualified_name;
use crate::policy::month;
use crate::{Conclusion, Json, Run, RunId, Status};

id_type! {
    /// The id of a job, which is also that of its task. A job that is run again gets a new one.
    pub struct JobId;
}

/// A job of a run. A matrix is one job while it is blocked or if it is skipped, and otherwise one per
/// combination.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct Job {
    /// Its id.
    pub id: JobId,
    /// Its run.
    pub run_id: RunId,
    /// Its repository.
    pub repository_id: RepositoryKey,
    /// The attempt that created it. It also belongs to later ones, until it is superseded.
    pub attempt: u32,
    /// The attempt that replaced it.
    pub superseded: Option<u32>,
    pub(crate) version: i64,
    /// Empty in the run's own workflow, and otherwise the [`inner_scope`](Self::inner_scope) of its call.
    pub scope: String,
    /// Its key in `jobs`.
    pub job_key: String,
    /// The position of that key in the file.
    pub ordinal: u32,
    /// The index of its combination of the matrix.
    pub combination: u32,
    /// The keys of the jobs in its scope that it needs.
    pub needs: Json<Vec<String>>,
    /// When it was created.
    pub created: Timestamp,
    /// Its name, with its matrix values and the names of its calls.
    pub name: String,
    /// Whether it calls a workflow, and so has no steps and no log.
    pub is_call: bool,
    /// Its state.
    pub status: Status,
    /// Its result. While it is being stopped, this is the result that it will get.
    pub conclusion: Option<Conclusion>,
    /// The reason why the server ended it, or why no runner takes it; may be empty.
    pub message: String,
    /// The labels that its runner must have, in lower case.
    pub labels: Json<Vec<String>>,
    /// The group that its runner must be in; may be empty.
    pub runner_group: String,
    /// Queued jobs with a higher number start first.
    pub priority: i64,
    /// The name of its environment; may be empty.
    pub environment: String,
    pub(crate) plan: Json<Plan>,
    /// Its runner.
    pub runner_id: Option<i64>,
    /// That runner's name; may be empty.
    pub runner_name: String,
    /// When it got its status.
    pub since: Timestamp,
    /// When its runner was required to stop it.
    pub stopped: Option<Timestamp>,
    pub(crate) suspected: Option<Timestamp>,
    /// When a runner took it.
    pub started: Option<Timestamp>,
    /// When it was completed.
    pub completed: Option<Timestamp>,
    pub(crate) heartbeat: Option<Timestamp>,
    /// The decision of its environment's reviewer.
    pub review: Json<Option<Review>>,
    /// The `http` or `https` address of its deployment; may be empty.
    pub environment_url: String,
    /// Its outputs.
    pub outputs: Json<BTreeMap<String, String>>,
    /// Its steps, once a runner has taken it.
    pub steps: Json<Vec<Step>>,
    /// The status that its commit status shows.
    pub(crate) reported: Option<Status>,
}

/// The evaluated settings of a job that no query needs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Plan {
    pub(crate) matrix: Value,
    /// The number of combinations; 0 if the job was never expanded.
    pub(crate) total: usize,
    pub(crate) fail_fast: bool,
    pub(crate) max_parallel: Option<usize>,
    pub(crate) continue_on_error: bool,
    /// Whether its environment has `deployment: false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) skips_deployment: bool,
    /// Whether a rule ended it because no runner could take it. That does not trigger `fail-fast`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) had_no_runner: bool,
    pub(crate) timeout_seconds: u64,
    /// How often a runner took it without reporting on it.
    pub(crate) deliveries: u32,
    pub(crate) group: Option<Group>,
    /// For a call: the index of the called file, and its `inputs` context.
    pub(crate) callee: usize,
    pub(crate) inputs: Value,
    /// For a call: the permissions that the called jobs have unless they name their own.
    pub(crate) permissions: Option<Permissions>,
}

/// A step of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Step {
    /// Its name.
    pub name: String,
    /// Its result.
    pub conclusion: Option<Conclusion>,
    /// When it started.
    pub started: Option<Timestamp>,
    /// When it ended.
    pub completed: Option<Timestamp>,
    /// The index of its first row in the job's log.
    pub log_index: u64,
    /// The number of its rows.
    pub log_length: u64,
}

/// The approval or rejection of a deployment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    /// The reviewer.
    pub reviewer: AccountId,
    /// Whether the job may run.
    pub is_approved: bool,
    /// The reviewer's comment; may be empty.
    pub comment: String,
}

/// The columns that never change.
pub(crate) const FIXED: &str =
    "id, run_id, repository_id, attempt, scope, job_key, ordinal, combination, needs, created";

/// The columns that advancing a run changes.
pub(crate) const STATE: &str = "superseded, version, name, is_call, status, conclusion, message, \
    labels, runner_group, priority, environment, plan, runner_id, runner_name, since, stopped, \
    suspected, started, completed";

/// The rows of one `INSERT`.
const INSERTED_ROWS: usize = 16;

impl Job {
    /// Creates a blocked job.
    pub(crate) fn new(id: JobId, run: &Run, scope: &str, job_key: &str, now: Timestamp) -> Self {
        Self {
            id,
            run_id: run.id,
            repository_id: run.repository_id,
            attempt: run.attempt,
            superseded: None,
            version: 0,
            scope: scope.to_owned(),
            job_key: job_key.to_owned(),
            ordinal: 0,
            combination: 0,
            needs: Json::default(),
            created: now,
            name: String::new(),
            is_call: false,
            status: Status::Blocked,
            conclusion: None,
            message: String::new(),
            labels: Json::default(),
            runner_group: String::new(),
            priority: 0,
            environment: String::new(),
            plan: Json::default(),
            runner_id: None,
            runner_name: String::new(),
            since: now,
            stopped: None,
            suspected: None,
            started: None,
            completed: None,
            heartbeat: None,
            review: Json::default(),
            environment_url: String::new(),
            outputs: Json::default(),
            steps: Json::default(),
            reported: None,
        }
    }

    /// Creates the blocked job that stands for a job of a file.
    pub(crate) fn blocked(
        db: &Db,
        run: &Run,
        caller: Option<&Self>,
        source: &ci_workflow::Job,
        ordinal: u32,
    ) -> Self {
        let name = match &source.name.kind {
            NodeKind::Text(name) if !name.contains("${{") => name,
            _ => &source.id,
        };
        let scope = caller.map(Self::inner_scope).unwrap_or_default();
        Self {
            ordinal,
            needs: Json(source.needs.clone()),
            name: Self::full_name(caller, name),
            is_call: matches!(source.body, JobBody::Call(_)),
            ..Self::new(JobId(db.new_id()), run, &scope, &source.id, db.now())
        }
    }

    pub(crate) fn full_name(caller: Option<&Self>, name: &str) -> String {
        qualified_name(caller.map(|call| call.name.as_str()), name)
    }

    /// Returns the statements that end its token and count its minutes, if a runner has taken it.
    pub(crate) fn end_task(&self, now: Timestamp) -> Vec<Statement> {
        let Some(started) = self.started else {
            return Vec::new();
        };
        let usage = sql!(
            "INSERT INTO ci_usage (owner_id, period, minutes) \
             SELECT owner_id, $2, $3 FROM repositories WHERE id = $1 \
             ON CONFLICT (owner_id, period) DO UPDATE SET minutes = ci_usage.minutes + $3",
            self.repository_id,
            month(now),
            now.since(started).as_secs().div_ceil(60).max(1)
        );
        vec![Tokens::revoke_for_job(self.id.0), usage]
    }

    /// Returns the scope of the jobs that this call starts.
    pub fn inner_scope(&self) -> String {
        format!("{}{}#{}/", self.scope, self.job_key, self.combination)
    }

    /// Returns the path of its page below the repository's.
    pub fn page_path(&self) -> String {
        format!("actions/runs/{}/jobs/{}", self.run_id, self.id)
    }

    /// Returns whether it counts as a deployment to its environment.
    pub fn is_deployment(&self) -> bool {
        !self.environment.is_empty() && !self.plan.skips_deployment
    }

    /// Returns whether it has ended.
    pub fn is_completed(&self) -> bool {
        self.status == Status::Completed
    }

    /// Returns whether it is queued and no runner can take it now. Its message says why.
    pub fn lacks_runner(&self) -> bool {
        self.status == Status::Queued && !self.message.is_empty()
    }

    /// Returns whether it ended because its runner was lost or shut down.
    pub fn is_interrupted(&self) -> bool {
        let is_lost = self.suspected.is_some() && self.conclusion == Some(Conclusion::Failure);
        self.is_completed()
            && self.runner_id.is_some()
            && self.stopped.is_none()
            && (is_lost || self.conclusion == Some(Conclusion::Cancelled))
    }

    /// Returns its result for later jobs and for the run, after `continue-on-error`.
    pub fn result(&self) -> Option<Conclusion> {
        match self.conclusion.filter(|_| self.is_completed())? {
            Conclusion::Failure if self.plan.continue_on_error => Some(Conclusion::Success),
            conclusion => Some(conclusion),
        }
    }

    /// Returns whether both are combinations of one job.
    pub(crate) fn is_beside(&self, other: &Self) -> bool {
        self.scope == other.scope && self.job_key == other.job_key
    }

    fn state(&self) -> Vec<platform_db::Value> {
        let j = self;
        values![
            j.superseded,
            j.version + 1,
            j.name,
            j.is_call,
            j.status,
            j.conclusion,
            j.message,
            j.labels,
            j.runner_group,
            j.priority,
            j.environment,
            j.plan,
            j.runner_id,
            j.runner_name,
            j.since,
            j.stopped,
            j.suspected,
            j.started,
            j.completed
        ]
    }

    /// Returns the statement that writes its state, unless the row has changed since it was read.
    pub(crate) fn update(&self) -> Statement {
        let columns = STATE
            .split(", ")
            .zip(1..)
            .map(|(name, n)| format!("{name} = ${n}"));
        let update = format!("UPDATE ci_jobs SET {}", Vec::from_iter(columns).join(", "));
        SqlBuilder::new(Statement::new(update, self.state()))
            .push(sql!(
                "WHERE id = $1 AND version = $2",
                self.id,
                self.version
            ))
            .build()
            .guarded(Guard::Rows(1))
    }

    /// Adds the statements that insert jobs.
    pub(crate) fn insert(jobs: &[Self], batch: &mut Batch) {
        for jobs in jobs.chunks(INSERTED_ROWS) {
            let rows = jobs.iter().map(|j| {
                let fixed = values![
                    j.id,
                    j.run_id,
                    j.repository_id,
                    j.attempt,
                    j.scope,
                    j.job_key,
                    j.ordinal,
                    j.combination,
                    j.needs,
                    j.created
                ];
                [fixed, j.state()].concat()
            });
            let insert = sql!(format!("INSERT INTO ci_jobs ({FIXED}, {STATE})"));
            batch.push(SqlBuilder::new(insert).push_values(rows).build());
        }
    }
}

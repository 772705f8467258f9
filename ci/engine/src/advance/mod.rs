//! Moves a run and its jobs to their next states.

mod expand;
mod queued;
mod transitions;

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use ci_workflow::{Contexts, Workflow};
use domain::Repository;
use platform_db::{Batch, DbError, Guard, sql};
use platform_jobs::{Event, Job as _, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::concurrency::Member;
use crate::contexts::Graph;
use crate::definition::Definition;
use crate::job_events::publish_statuses;
use crate::limits::APPROVAL_TIMEOUT;
use crate::rules::RuleChain;
use crate::{
    CheckMatcher, Conclusion, DeployingRunAdvanced, Engine, EnvironmentRules, Job, Json, Policy,
    QUEUE_TOPIC, Result, Run, RunChanged, RunId, RunnerPool, Scope, Status, Verdict,
};

/// The number of statements at which a step is committed. One more transition adds at most 70.
const STATEMENTS_PER_STEP: usize = 150;

/// The bytes of new plans and outputs at which a step is committed.
const BYTES_PER_STEP: usize = 128 << 10;

/// Advances a run, and enqueues itself for the next time at which something expires.
#[derive(Serialize, Deserialize)]
pub(crate) struct Advance {
    pub(crate) run: RunId,
}

impl platform_jobs::Job for Advance {
    const NAME: &'static str = "ci.advance";
    const MAX_ATTEMPTS: u32 = u32::MAX;

    fn dedup_key(&self) -> Option<String> {
        Some(self.run.to_string())
    }
}

impl Engine {
    /// Adds the statement that makes a run advance.
    pub fn wake(&self, run: RunId, batch: &mut Batch) -> Result<(), DbError> {
        Advance { run }.enqueue(&self.db, batch)
    }
}

pub(crate) async fn advance(
    engine: Engine,
    Advance { run }: Advance,
) -> Result<Progress, JobError> {
    let Some(run) = engine.find_run(run).await? else {
        return Ok(Progress::Done);
    };
    let repository = engine
        .state
        .forge
        .repositories
        .by_key(run.repository_id)
        .await?;
    if run.status != Status::Completed {
        let step = Box::pin(Step::load(&engine, run.clone(), repository.as_ref())).await?;
        if Box::pin(step.run()).await? == Progress::More {
            return Ok(Progress::More);
        }
    }
    match repository {
        Some(repository) => Ok(Box::pin(engine.report_statuses(&repository, run.id)).await?),
        None => Ok(Progress::Done),
    }
}

/// A run in memory, with the changes that one batch commits.
struct Step<'a> {
    engine: &'a Engine,
    now: Timestamp,
    run: Run,
    stored_run: Run,
    /// The stored jobs in their new states, followed by the new jobs.
    jobs: Vec<Job>,
    stored_jobs: Vec<Job>,
    definition: Definition,
    workflows: Vec<Workflow>,
    contexts: Contexts,
    members: Vec<Member>,
    environments: HashMap<String, EnvironmentRules>,
    /// The verdicts of the deployment gate for the jobs that were waiting, by severity.
    verdicts: HashMap<String, Verdict>,
    policy: Policy,
    rules: RuleChain,
    /// The repository's runners, if they are known.
    pools: Option<Vec<RunnerPool>>,
    required_checks: Option<CheckMatcher>,
    used_minutes: u64,
    /// The last time at which the owner was read-only, if that is recent.
    last_read_only: Option<Timestamp>,
    /// The statements besides those that write the run and its jobs.
    batch: Batch,
    transitions: usize,
    bytes: usize,
    wake: Option<Timestamp>,
}

impl<'a> Step<'a> {
    async fn load(engine: &'a Engine, run: Run, repository: Option<&Repository>) -> Result<Self> {
        let (jobs, definition, members) = tokio::try_join!(
            engine.jobs(run.id, run.attempt),
            engine.definition(run.id),
            Member::of_run(&engine.db, run.id)
        )?;
        let definition = definition.unwrap_or_default();
        let workflows: Result<Vec<_>, _> =
            definition.files.iter().map(|file| file.parse()).collect();
        let mut step = Self {
            engine,
            now: engine.db.now(),
            stored_run: run.clone(),
            run,
            stored_jobs: jobs.clone(),
            jobs,
            definition,
            workflows: workflows.unwrap_or_default(),
            contexts: Contexts::default(),
            members,
            environments: HashMap::new(),
            verdicts: HashMap::new(),
            policy: Policy::default(),
            rules: RuleChain::default(),
            pools: None,
            required_checks: None,
            used_minutes: 0,
            last_read_only: None,
            batch: Batch::new(),
            transitions: 0,
            bytes: 0,
            wake: None,
        };
        let Some(repository) = repository.filter(|_| !step.workflows.is_empty()) else {
            let reason = "The repository was deleted, or the workflow cannot be read any more.";
            step.cancel(2, reason);
            return Ok(step);
        };
        let scopes = [
            Scope::Owner(repository.owner.id),
            Scope::Repository(repository.key),
        ];
        let environments = "SELECT name_key, rules FROM ci_environments WHERE repository_id = $1";
        let (variables, environments, policy, used_minutes) = tokio::try_join!(
            engine.variables(&scopes),
            engine
                .db
                .fetch_all::<(String, Json<EnvironmentRules>)>(sql!(environments, repository.key)),
            engine.policy(repository),
            engine.used_minutes(repository.owner.id)
        )?;
        step.contexts = engine.run_contexts(repository, &step.run, &step.definition, &variables);
        for (name, Json(mut rules)) in environments {
            // The transitions do no I/O, so the protection of this run's branch is looked up here.
            if rules.protected_branches
                && engine
                    .may_deploy(repository, &rules, &step.run.git_ref)
                    .await?
            {
                (rules.branches, rules.tags) = Default::default();
            }
            step.environments.insert(name, rules);
        }
        (step.policy, step.used_minutes) = (policy, used_minutes);
        let windows = engine.db.windows();
        step.last_read_only = windows.last_covered(repository.owner.id.0, step.now);
        step.load_verdicts(repository).await?;
        step.load_rules(repository).await?;
        Ok(step)
    }

    async fn load_verdicts(&mut self, repository: &Repository) -> Result<()> {
        let mut severities = BTreeSet::new();
        for job in &self.jobs {
            if job.status == Status::Waiting
                && let Some(rules) = self.environments.get(&job.environment.to_lowercase())
            {
                severities.extend(rules.block_on_findings.clone());
            }
        }
        let (engine, commit) = (self.engine, self.run.sha.clone());
        for severity in severities {
            let verdict = engine.check_deployment(repository, &commit, &severity);
            let verdict = verdict.await?;
            self.verdicts.insert(severity, verdict);
        }
        Ok(())
    }

    fn graph(&self) -> Graph<'_> {
        Graph {
            base: &self.contexts,
            workflows: &self.workflows,
            jobs: &self.jobs,
        }
    }

    fn member(&self, id: i64) -> Option<&Member> {
        self.members.iter().find(|member| member.id == id)
    }

    fn leave(&mut self, id: i64) -> Result<(), DbError> {
        match self.members.iter().position(|member| member.id == id) {
            Some(index) => (self.members.remove(index)).leave(
                &self.engine.db,
                self.run.repository_id,
                &mut self.batch,
            ),
            None => Ok(()),
        }
    }

    /// Returns whether a time has come, and otherwise makes the run advance then.
    fn has_passed(&mut self, start: Timestamp, duration: Duration) -> bool {
        let time = start.plus(duration);
        if time > self.now {
            self.wake = Some(self.wake.map_or(time, |wake| wake.min(time)));
        }
        time <= self.now
    }

    fn cancel(&mut self, level: u32, message: &str) {
        if self.run.cancellations == 0 {
            message.clone_into(&mut self.run.message);
        }
        self.run.cancellations = self.run.cancellations.max(level);
    }

    fn is_full(&self) -> bool {
        self.batch.len() + self.transitions >= STATEMENTS_PER_STEP || self.bytes >= BYTES_PER_STEP
    }

    /// Makes all transitions that fit in one batch. Returns `More` if any remain.
    async fn run(mut self) -> Result<Progress> {
        if self.jobs.is_empty() && !self.workflows.is_empty() && !self.add_jobs(None) {
            self.cancel(2, &expand::too_many_jobs());
        }
        let is_admitted = self.admit()?;
        let mut is_changing = is_admitted || self.run.cancellations > 0;
        while std::mem::take(&mut is_changing) {
            let mut index = 0;
            while index < self.jobs.len() && !self.is_full() {
                if self.transition(index)? {
                    is_changing = true;
                    if let Some(stored) = self.stored_jobs.get(index) {
                        self.transitions += 1;
                        self.bytes += stored.plan.text().len() + self.jobs[index].message.len();
                    }
                } else {
                    index += 1;
                }
            }
        }
        let is_full = self.is_full();
        self.update_run(is_admitted)?;
        Ok(Progress::more_if(!self.commit().await? || is_full))
    }

    /// Returns whether the run is approved and active in its concurrency group.
    fn admit(&mut self) -> Result<bool, DbError> {
        if self.run.needs_approval {
            if self.has_passed(self.run.started, APPROVAL_TIMEOUT) {
                self.cancel(2, "The run was not approved in 30 days.");
            }
            return Ok(false);
        }
        let Some(group) = self.definition.group.clone() else {
            return Ok(true);
        };
        let Some(member) = self.member(self.run.id.0).cloned() else {
            if self.run.cancellations == 0 {
                let time = self.run.order_time();
                let member = group.join(
                    &self.engine.db,
                    &self.run,
                    self.run.id.0,
                    time,
                    &mut self.batch,
                )?;
                self.members.push(member);
            }
            return Ok(false);
        };
        if member.is_displaced {
            self.cancel(
                1,
                &format!(
                    "A newer run in the concurrency group “{}” replaced this one.",
                    group.name
                ),
            );
        }
        Ok(member.is_active)
    }

    fn update_run(&mut self, is_admitted: bool) -> Result<(), DbError> {
        let has = |status| {
            self.jobs
                .iter()
                .any(|job| job.status == status && !job.is_call)
        };
        let has_started = self.stored_run.status == Status::InProgress || has(Status::InProgress);
        // A completed run never advances again, so its jobs must have left their groups.
        let is_over = self.jobs.iter().all(Job::is_completed)
            && self.members.iter().all(|member| member.id == self.run.id.0);
        self.run.status = match () {
            () if is_over => Status::Completed,
            () if self.run.needs_approval => Status::Waiting,
            () if !is_admitted => Status::Pending,
            () if has_started && (has(Status::InProgress) || has(Status::Queued)) => {
                Status::InProgress
            }
            () if has(Status::Queued) => Status::Queued,
            () if has(Status::Waiting) => Status::Waiting,
            () => Status::Pending,
        };
        if self.run.status == Status::Completed {
            let results = self
                .jobs
                .iter()
                .filter(|job| job.scope.is_empty())
                .filter_map(Job::result);
            let cancelled = (self.run.cancellations > 0).then_some(Conclusion::Cancelled);
            self.run.conclusion = cancelled.or(results.max());
            self.run.completed = Some(self.now);
            self.leave(self.run.id.0)?;
        }
        let status = self.run.status;
        if status != self.stored_run.status
            && matches!(status, Status::InProgress | Status::Completed)
        {
            RunChanged::new(&self.run, status).publish(&self.engine.db, &mut self.batch)?;
        }
        Ok(())
    }

    /// Returns `false` if a row has changed since it was read.
    async fn commit(mut self) -> Result<bool, DbError> {
        let (old, new) = self.jobs.split_at(self.stored_jobs.len());
        let mut batch = Batch::new();
        let changed = Vec::from_iter(
            old.iter()
                .zip(&self.stored_jobs)
                .filter(|(job, stored)| job != stored)
                .map(|it| it.0),
        );
        // The guard comes first, so that a lost race is not reported as a violated constraint.
        if self.run != self.stored_run
            || !changed.is_empty()
            || !new.is_empty()
            || !self.batch.is_empty()
        {
            let update = "UPDATE ci_runs SET version = version + 1, status = $3, conclusion = $4, \
                cancellations = $5, message = $6, completed = $7 \
                WHERE id = $1 AND version = $2";
            let r = &self.run;
            let update = sql!(
                update,
                r.id,
                r.version,
                r.status,
                r.conclusion,
                r.cancellations,
                r.message,
                r.completed
            );
            batch.push(update.guarded(Guard::Rows(1)));
        }
        batch.extend(changed.iter().map(|job| job.update()));
        Job::insert(new, &mut batch);
        let moved = old.iter().zip(&self.stored_jobs);
        let moved = moved.filter(|(job, stored)| job.status != stored.status);
        let statuses = moved.map(|it| it.0).chain(new).map(|job| (job, job.status));
        publish_statuses(statuses, &self.engine.db, &mut batch)?;
        let concerns_runners = |job: &Job| job.status == Status::Queued || job.stopped.is_some();
        if changed.into_iter().chain(new).any(concerns_runners) {
            batch.notify(QUEUE_TOPIC);
        }
        if let Some(wake) = self.wake.filter(|_| self.run.status != Status::Completed) {
            Advance { run: self.run.id }.enqueue_after(
                &self.engine.db,
                &mut self.batch,
                wake.since(self.now),
            )?;
        }
        if self.jobs.iter().any(Job::is_deployment) {
            DeployingRunAdvanced { run: self.run.id }.publish(&self.engine.db, &mut batch)?;
        }
        batch.append(self.batch);
        Ok(batch.is_empty() || self.engine.try_execute(batch).await?)
    }
}

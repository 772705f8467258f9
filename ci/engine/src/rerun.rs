//! Starts another attempt of a run.

use std::collections::BTreeSet;

use ci_workflow::{Contexts, Workflow};
use domain::AccountId;
use platform_db::{Batch, Db, Guard, SqlBuilder, sql};
use platform_jobs::Event;

use crate::concurrency::Member;
use crate::contexts::Graph;
use crate::job::Plan;
use crate::limits::{RERUN_WINDOW, RUN_ATTEMPTS};
use crate::{Conclusion, Engine, Error, Job, JobId, Json, Result, Run, RunChanged, Status};

/// The jobs to run again. Those that need them run again too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rerun {
    /// All.
    All,
    /// Those that failed or were cancelled.
    Failed,
    /// One of the latest attempt.
    Job(JobId),
}

/// The jobs that a new attempt replaces, and their replacements.
struct Attempt<'a> {
    db: &'a Db,
    run: &'a Run,
    graph: Graph<'a>,
    which: Rerun,
    superseded: Vec<JobId>,
    new: Vec<Job>,
}

impl Attempt<'_> {
    fn is_chosen(&self, job: &Job) -> bool {
        job.is_completed()
            && match self.which {
                Rerun::All => true,
                Rerun::Failed => job.conclusion >= Some(Conclusion::Cancelled),
                Rerun::Job(id) => job.id == id,
            }
    }

    fn has_chosen_inside(&self, job: &Job) -> bool {
        let scope = job.inner_scope();
        job.is_call
            && (self.graph.jobs.iter()).any(|it| it.scope.starts_with(&scope) && self.is_chosen(it))
    }

    fn supersede_with_inner_jobs(&mut self, job: &Job) {
        let scope = job.inner_scope();
        let inner = self
            .graph
            .jobs
            .iter()
            .filter(|it| job.is_call && it.scope.starts_with(&scope));
        self.superseded
            .extend(inner.map(|it| it.id).chain([job.id]));
    }

    /// Replaces the jobs of the run's workflow, or of one that it calls.
    fn reopen(&mut self, caller: Option<&Job>) {
        let scope = caller.map(Job::inner_scope).unwrap_or_default();
        let jobs = self.graph.jobs.iter().filter(|job| job.scope == scope);
        let chosen = Vec::from_iter(
            jobs.clone()
                .filter(|job| self.is_chosen(job) || self.has_chosen_inside(job)),
        );
        let keys = BTreeSet::from_iter(chosen.iter().map(|job| job.job_key.clone()));
        for job in jobs {
            let is_chosen = chosen.iter().any(|it| it.id == job.id);
            let is_outdated = !self.graph.ancestors(job).is_disjoint(&keys);
            if is_outdated || (is_chosen && job.plan.total == 0) {
                self.supersede_with_inner_jobs(job);
                if let Some(source) = self.graph.source(job).filter(|_| job.combination == 0) {
                    self.new
                        .push(Job::blocked(self.db, self.run, caller, source, job.ordinal));
                }
            } else if is_chosen && !job.is_completed() {
                self.reopen(Some(job));
            } else if is_chosen && self.which != Rerun::Job(job.id) && self.has_chosen_inside(job) {
                self.superseded.push(job.id);
                self.new.push(self.copy(job, Status::Pending));
                self.reopen(Some(job));
            } else if is_chosen {
                self.supersede_with_inner_jobs(job);
                self.new.push(self.copy(job, Status::Waiting));
            }
        }
    }

    /// Refuses to replace nothing, or a job that is under way. The run's version guards the others.
    fn check(&self) -> Result<()> {
        if self.superseded.is_empty() {
            return Err(conflict("the latest attempt has no such job to run again"));
        }
        let is_under_way = |job: &&Job| {
            !matches!(job.status, Status::Blocked | Status::Completed)
                && self.superseded.contains(&job.id)
        };
        match self.graph.jobs.iter().find(is_under_way) {
            Some(job) => Err(Error::Conflict(format!(
                "“{}” depends on that result and has not ended; wait for it or cancel the run",
                job.name
            ))),
            None => Ok(()),
        }
    }

    /// Adds the statements that replace the jobs.
    fn write(&self, batch: &mut Batch) {
        let (run, attempt) = (self.run.id, self.run.attempt);
        for ids in self.superseded.chunks(500) {
            let supersede = sql!("UPDATE ci_jobs SET superseded = $1 WHERE", attempt);
            batch.push(SqlBuilder::new(supersede).push_in("id", ids).build());
        }
        let skip = "UPDATE ci_jobs SET version = version + 1, status = 'completed', \
            conclusion = 'skipped', since = $3, completed = $3 \
            WHERE run_id = $1 AND superseded = $2 AND status <> 'completed'";
        batch.push(sql!(skip, run, attempt, self.db.now()));
        Job::insert(&self.new, batch);
    }

    /// Returns a job with the same plan that has not run.
    fn copy(&self, job: &Job, status: Status) -> Job {
        Job {
            ordinal: job.ordinal,
            combination: job.combination,
            needs: job.needs.clone(),
            name: job.name.clone(),
            is_call: job.is_call,
            status,
            labels: job.labels.clone(),
            runner_group: job.runner_group.clone(),
            environment: job.environment.clone(),
            plan: Json(Plan {
                deliveries: 0,
                had_no_runner: false,
                ..job.plan.0.clone()
            }),
            ..Job::new(
                JobId(self.db.new_id()),
                self.run,
                &job.scope,
                &job.job_key,
                self.db.now(),
            )
        }
    }
}

impl Run {
    /// Returns whether its completed jobs can be run again: once it has ended, or while one of `jobs`
    /// waits for a runner that is not there.
    pub fn can_rerun_jobs(&self, jobs: &[Job]) -> bool {
        self.status == Status::Completed
            || (self.cancellations == 0 && jobs.iter().any(Job::lacks_runner))
    }
}

fn conflict(problem: &str) -> Error {
    Error::Conflict(problem.to_owned())
}

impl Engine {
    /// Runs jobs again, with the same commit and event. Unfinished jobs pass into the new attempt.
    #[boxed::future]
    pub async fn rerun(&self, run: &Run, which: Rerun, actor: Option<AccountId>) -> Result<()> {
        let (jobs, definition) =
            tokio::try_join!(self.jobs(run.id, run.attempt), self.definition(run.id))?;
        if !run.can_rerun_jobs(&jobs) || (which == Rerun::All && run.status != Status::Completed) {
            return Err(conflict("only a completed run can be run again"));
        } else if run.attempt >= RUN_ATTEMPTS {
            return Err(conflict(&format!(
                "a run has at most {RUN_ATTEMPTS} attempts"
            )));
        } else if run.created.plus(RERUN_WINDOW) <= self.db.now() {
            return Err(conflict("a run can be run again for 30 days"));
        }
        if let Some(definition) = definition.as_ref().filter(|it| it.unstarted.is_some()) {
            return Box::pin(self.restart(run, definition.clone(), actor)).await;
        }
        let files = definition.iter().flat_map(|definition| &definition.files);
        let workflows: Option<Vec<Workflow>> = files.map(|file| file.parse().ok()).collect();
        let workflows = workflows.filter(|workflows| !workflows.is_empty());
        let workflows =
            workflows.ok_or_else(|| conflict("the workflow is faulty; correct it and push"))?;
        let next = Run {
            attempt: run.attempt + 1,
            conclusion: None,
            ..run.clone()
        };
        let mut attempt = Attempt {
            db: &self.db,
            run: &next,
            graph: Graph {
                base: &Contexts::default(),
                workflows: &workflows,
                jobs: &jobs,
            },
            which,
            superseded: Vec::new(),
            new: Vec::new(),
        };
        // Without jobs, the run adds those of its workflow when it advances.
        match which {
            Rerun::All => attempt.superseded.extend(jobs.iter().map(|job| job.id)),
            _ => attempt.reopen(None),
        }
        attempt.check()?;
        let update = "UPDATE ci_runs SET version = version + 1, attempt = $3, status = 'queued', \
            conclusion = NULL, completed = NULL, cancellations = 0, message = '', reported = NULL, \
            triggering_actor_id = $4, started = $5 WHERE id = $1 AND version = $2";
        let update = sql!(
            update,
            run.id,
            run.version,
            next.attempt,
            actor,
            self.db.now()
        );
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        attempt.write(&mut batch);
        // A job that has just ended may still be in its concurrency group.
        for member in Member::of_run(&self.db, run.id).await? {
            if attempt.superseded.contains(&JobId(member.id)) {
                member.leave(&self.db, run.repository_id, &mut batch)?;
            }
        }
        RunChanged::new(&next, Status::Queued).publish(&self.db, &mut batch)?;
        self.wake(run.id, &mut batch)?;
        let is_started = self.try_execute(batch).await?;
        is_started
            .then_some(())
            .ok_or_else(|| conflict("the run was changed meanwhile"))
    }
}

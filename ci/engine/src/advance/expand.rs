//! Evaluates a job once those that it needs are completed.

use std::collections::BTreeMap;

use ci_workflow::matrix::Strategy;
use ci_workflow::{Contexts, Error, JobBody, NodeKind, StepsJob, Value};

use super::Step;
use crate::concurrency::Group;
use crate::job::Plan;
use crate::job_names::expanded_name;
use crate::limits::{LABELS, PLAN_BYTES, RUN_JOBS, one_line};
use crate::{Conclusion, Job, JobId, Json, Status};

/// The `timeout-minutes` of a job that has none.
const DEFAULT_TIMEOUT_MINUTES: f64 = 360.0;

pub(super) fn too_many_jobs() -> String {
    format!("A run has at most {RUN_JOBS} jobs.")
}

impl Step<'_> {
    /// Adds the blocked jobs of the run's workflow, or of the one that the job at `call` calls. Returns
    /// `false` if there would be too many.
    pub(super) fn add_jobs(&mut self, call: Option<usize>) -> bool {
        let call = call.map(|index| &self.jobs[index]);
        let workflow = &self.workflows[call.map_or(0, |call| call.plan.callee)];
        if self.jobs.len() + workflow.jobs.len() > RUN_JOBS {
            return false;
        }
        let jobs = workflow.jobs.iter().zip(0..);
        let jobs = jobs.map(|(source, ordinal)| {
            Job::blocked(&self.engine.db, &self.run, call, source, ordinal)
        });
        let jobs = Vec::from_iter(jobs);
        self.push_jobs(jobs);
        true
    }

    fn push_jobs(&mut self, jobs: Vec<Job>) {
        self.bytes += jobs
            .iter()
            .map(|job| 512 + job.plan.text().len())
            .sum::<usize>();
        self.jobs.extend(jobs);
    }

    /// Prefixes an error with the path of a scope's file.
    pub(super) fn describe(&self, scope: &str, error: &Error) -> String {
        let file = self.definition.files.get(self.graph().file(scope));
        format!("{}: {error}", file.map_or("", |file| &file.path))
    }

    /// Evaluates a job's `if`.
    pub(super) fn condition(&self, job: &Job) -> Result<bool, Error> {
        let graph = self.graph();
        let ancestors = graph.ancestors(job);
        let results = Vec::from_iter(
            ancestors
                .iter()
                .filter_map(|key| graph.result(&job.scope, key)),
        );
        let mut contexts = graph.contexts(job);
        let cancelled = self.is_cancelled(job);
        contexts.status = ci_workflow::Status {
            success: !cancelled && results.iter().all(|result| *result == Conclusion::Success),
            failure: results.contains(&Conclusion::Failure),
            cancelled,
        };
        graph
            .source(job)
            .map_or(Ok(false), |source| source.condition.evaluate(&contexts))
    }

    /// Skips or expands a blocked job, unless it still waits for another.
    pub(super) fn unblock(&mut self, index: usize) -> bool {
        let job = self.jobs[index].clone();
        if job
            .needs
            .iter()
            .any(|key| self.graph().result(&job.scope, key).is_none())
        {
            return false;
        }
        let expanded = self
            .condition(&job)
            .and_then(|runs| runs.then(|| self.expand(&job)).transpose());
        match expanded {
            Err(error) => self.fail(index, &self.describe(&job.scope, &error)),
            Ok(None) if self.is_cancelled(&job) => {
                self.complete(index, Conclusion::Cancelled, &self.run.message.clone())
            }
            Ok(None) => self.skip_unless_required(index),
            Ok(Some(jobs)) if self.jobs.len() + jobs.len() > RUN_JOBS + 1 => {
                self.fail(index, &too_many_jobs())
            }
            Ok(Some(mut jobs)) => {
                self.jobs[index] = jobs.remove(0);
                self.bytes += self.jobs[index].plan.text().len();
                self.push_jobs(jobs);
                true
            }
        }
    }

    /// Returns one job per combination. The first replaces the blocked job.
    fn expand(&self, blocked: &Job) -> Result<Vec<Job>, Error> {
        let graph = self.graph();
        let source = graph
            .source(blocked)
            .ok_or_else(|| Error::new(Default::default(), "the job is missing"))?;
        let strategy = Strategy::evaluate(&source.strategy, &graph.contexts(blocked))?;
        let (total, mut jobs, mut bytes) = (strategy.combinations.len(), Vec::new(), 0);
        for (matrix, combination) in strategy.combinations.into_iter().zip(0..) {
            let mut job = Job {
                id: if combination == 0 {
                    blocked.id
                } else {
                    JobId(self.engine.db.new_id())
                },
                combination,
                status: Status::Waiting,
                since: self.now,
                plan: Json(Plan {
                    matrix,
                    total,
                    fail_fast: strategy.fail_fast && total > 1,
                    max_parallel: strategy.max_parallel,
                    ..Plan::default()
                }),
                ..blocked.clone()
            };
            let contexts = graph.contexts(&job);
            self.plan(
                &mut job,
                source,
                &contexts,
                &strategy.descriptions[combination as usize],
            )?;
            bytes += Json((&job.plan.matrix, &job.plan.inputs)).text().len();
            if bytes > PLAN_BYTES {
                let message = format!(
                    "a job's matrix values and inputs have at most {} KiB in all",
                    PLAN_BYTES >> 10
                );
                return Err(Error::new(source.position, message));
            }
            jobs.push(job);
        }
        Ok(jobs)
    }

    fn plan(
        &self,
        job: &mut Job,
        source: &ci_workflow::Job,
        contexts: &Contexts,
        values: &str,
    ) -> Result<(), Error> {
        let graph = self.graph();
        let (caller, file) = (graph.caller(&job.scope), graph.file(&job.scope));
        let name = expanded_name(source, source.name.text(contexts)?, values);
        job.name = Job::full_name(caller, &name);
        job.plan.group = Group::evaluate(&source.concurrency, contexts)?;
        let call = match &source.body {
            JobBody::Steps(steps) => return self.plan_steps(job, steps, contexts),
            JobBody::Call(call) => call,
        };
        let invalid = |message: String| Error::new(call.position, message);
        let callee = self.definition.files[file]
            .calls
            .get(&source.id)
            .copied()
            .unwrap_or_default();
        let workflow = &self.workflows[callee];
        let trigger = workflow
            .trigger("workflow_call")
            .ok_or_else(|| invalid("the workflow lacks workflow_call".to_owned()))?;
        job.plan.callee = callee;
        job.plan.inputs = trigger
            .resolve_inputs(&call.with.evaluate(contexts)?, contexts)
            .map_err(invalid)?;
        job.plan.permissions = graph.permissions(job);
        if job.plan.group.is_none() {
            let inner = contexts.with("inputs", job.plan.inputs.clone());
            job.plan.group = Group::evaluate(&workflow.concurrency, &inner)?;
        }
        Ok(())
    }

    fn plan_steps(
        &self,
        job: &mut Job,
        steps: &StepsJob,
        contexts: &Contexts,
    ) -> Result<(), Error> {
        let runs_on = steps.runs_on.evaluate(contexts)?;
        let labels = match runs_on {
            Value::Object(_) => runs_on.get("labels"),
            _ => &runs_on,
        };
        let labels = labels
            .items()
            .iter()
            .map(|label| one_line(&label.to_text()).to_lowercase());
        job.labels = Json(labels.filter(|label| !label.is_empty()).collect());
        job.runner_group = one_line(&runs_on.get("group").to_text());
        if job.labels.len() > LABELS || (job.labels.is_empty() && job.runner_group.is_empty()) {
            let message = format!("runs-on needs a group, or 1 to {LABELS} labels");
            return Err(Error::new(steps.runs_on.position, message));
        }
        let deployment = steps.environment.get("deployment").text(contexts);
        job.plan.skips_deployment = deployment.is_ok_and(|text| text == "false");
        job.environment = one_line(&match &steps.environment.kind {
            NodeKind::Mapping(_) => steps.environment.get("name").text(contexts)?,
            _ => match steps.environment.evaluate(contexts)? {
                object @ Value::Object(_) => object.get("name").to_text(),
                name => name.to_text(),
            },
        });
        job.plan.continue_on_error = steps.continue_on_error.boolean(contexts)?.unwrap_or(false);
        let minutes = steps
            .timeout_minutes
            .number(contexts)?
            .filter(|minutes| *minutes > 0.0);
        let seconds = (minutes.unwrap_or(DEFAULT_TIMEOUT_MINUTES) * 60.0).ceil() as u64;
        job.plan.timeout_seconds = seconds.min(self.engine.config.max_job_time.as_secs());
        Ok(())
    }

    /// Evaluates the outputs of the workflow that a job has called.
    pub(super) fn call_outputs(&self, call: &Job) -> Result<BTreeMap<String, String>, Error> {
        let (graph, scope) = (self.graph(), call.inner_scope());
        let Some(workflow) = self.workflows.get(call.plan.callee) else {
            return Ok(BTreeMap::new());
        };
        let results = graph.results(&scope, workflow.jobs.iter().map(|job| &job.id));
        let contexts = graph.scope_contexts(&scope).with("jobs", results);
        let outputs = workflow
            .trigger("workflow_call")
            .into_iter()
            .flat_map(|it| &it.outputs);
        outputs
            .map(|(name, value)| Ok((name.clone(), value.text(&contexts)?)))
            .collect()
    }
}

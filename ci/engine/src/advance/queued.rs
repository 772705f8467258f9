//! The transitions of a job that waits for a runner.

use domain::Repository;
use platform_db::{DbError, sql};

use super::Step;
use crate::availability::Requirement;
use crate::limits::QUEUE_TIMEOUT;
use crate::{Conclusion, Job, Status, status_context};

impl Step<'_> {
    /// Reads the rules and the runners, unless all jobs are past the queue.
    pub(super) async fn load_rules(&mut self, repository: &Repository) -> Result<(), DbError> {
        let has_started = |job: &Job| matches!(job.status, Status::InProgress | Status::Completed);
        if !self.jobs.is_empty() && self.jobs.iter().all(has_started) {
            return Ok(());
        }
        let engine = self.engine;
        (self.rules, self.pools) =
            tokio::try_join!(engine.rules(repository), engine.pools(repository))?;
        let skips = (self.rules.0.iter()).any(|it| !it.label_rules.skip.is_empty());
        if let Some(checks) = engine.required_checks.get().filter(|_| skips) {
            self.required_checks = Some(checks.matcher(repository).await?);
        }
        Ok(())
    }

    /// Ends a queued job by its time limit or a rule, or else notes why no runner takes it.
    pub(super) fn watch_queue(&mut self, index: usize) -> bool {
        let job = self.jobs[index].clone();
        // No runner gets a job during a read-only window, so the time limit starts again at its end.
        let since = job.since.max(self.last_read_only.unwrap_or(job.since));
        if self.has_passed(since, QUEUE_TIMEOUT) {
            let labels = job.labels.join(", ");
            let reason = format!("No runner with the labels {labels} took the job in 24 hours.");
            return self.fail(index, &reason);
        }
        let Some(pools) = &self.pools else {
            return false;
        };
        let needed = Requirement {
            labels: &job.labels,
            group: &job.runner_group,
        };
        let availability = needed.availability(pools);
        let note = needed.message(availability);
        if availability.is_none()
            && let Some((level, conclusion)) = needed.ending_rule(&self.rules)
        {
            let (conclusion, reason) = match conclusion {
                Conclusion::Skipped if self.is_required(&job) => (
                    Conclusion::Failure,
                    "It is not skipped, because a required check depends on it.".to_owned(),
                ),
                Conclusion::Skipped => (conclusion, format!("The {level}'s rules skip such jobs.")),
                _ => (conclusion, format!("The {level}'s rules fail such jobs.")),
            };
            self.jobs[index].plan.had_no_runner = true;
            return self.complete(index, conclusion, &format!("{note} {reason}"));
        }
        if note == job.message {
            return false;
        }
        if job.reported.is_some() {
            let report_again = "UPDATE ci_jobs SET reported = NULL WHERE id = $1";
            self.batch.push(sql!(report_again, job.id));
        }
        self.bytes += note.len();
        self.jobs[index].message = note;
        true
    }

    /// Skips a job whose `if` is false. A required check fails instead if a rule skipped what it needs.
    pub(super) fn skip_unless_required(&mut self, index: usize) -> bool {
        let job = &self.jobs[index];
        if self.is_required(job) && self.needs_job_without_runner(job) {
            self.jobs[index].plan.had_no_runner = true;
            let reason = "This required check needs a job that was skipped for lack of a runner.";
            return self.fail(index, reason);
        }
        self.complete(index, Conclusion::Skipped, "")
    }

    /// Returns whether a rule skipped all of a job or a call that `job` needs, directly or not.
    fn needs_job_without_runner(&self, job: &Job) -> bool {
        let graph = self.graph();
        let mut skipped = graph.ancestors(job);
        skipped.retain(|key| graph.result(&job.scope, key) == Some(Conclusion::Skipped));
        let ended = self.jobs.iter().filter(|it| it.plan.had_no_runner);
        ended
            .flat_map(|it| std::iter::successors(Some(it), |it| graph.caller(&it.scope)))
            .any(|it| it.scope == job.scope && skipped.contains(&it.job_key))
    }

    /// Returns whether branch protection lists a job, one of its calls or its workflow. A skipped check would pass.
    fn is_required(&self, job: &Job) -> bool {
        if self.run.is_required() {
            return true;
        }
        let Some(is_listed) = &self.required_checks else {
            return false;
        };
        std::iter::successors(Some(job), |job| self.graph().caller(&job.scope)).any(|job| {
            status_context(&self.run.name, Some(&job.name), &self.run.event)
                .is_some_and(|context| is_listed(&context, &job.name))
        })
    }
}

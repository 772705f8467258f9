//! The attempts of a run.

use ci_engine::{Conclusion, Engine, Error, Job, Result, Run, Status};

/// An attempt of a run.
#[derive(Debug)]
pub struct Attempt {
    /// The run as it is or was in this attempt.
    pub run: Run,
    /// Its jobs, with those that it kept from earlier attempts.
    pub jobs: Vec<Job>,
    /// The number of the run's latest attempt.
    pub latest: u32,
}

impl Attempt {
    /// Returns an attempt of a run. Only the latest has a row, so an earlier one is derived from its jobs.
    #[boxed::future]
    pub async fn load(engine: &Engine, mut run: Run, number: u32) -> Result<Self> {
        let latest = run.attempt;
        if !(1..=latest).contains(&number) {
            return Err(Error::NotFound("attempt"));
        }
        let jobs = engine.jobs(run.id, number).await?;
        if number < latest {
            let own = jobs.iter().filter(|job| job.attempt == number);
            let outer = jobs.iter().filter(|job| job.scope.is_empty());
            let results = outer.filter_map(Job::result);
            (run.attempt, run.status, run.needs_approval) = (number, Status::Completed, false);
            run.conclusion = results.max().or(Some(Conclusion::Cancelled));
            run.started = own.map(|job| job.created).min().unwrap_or(run.created);
            run.completed = jobs.iter().filter_map(|job| job.completed).max();
            run.triggering_actor_id = run.actor_id.filter(|_| number == 1);
            run.message.clear();
        }
        Ok(Self { run, jobs, latest })
    }

    /// Returns whether no other attempt followed.
    pub fn is_latest(&self) -> bool {
        self.run.attempt == self.latest
    }

    /// Returns the path of an attempt's page below the repository's.
    pub fn page_path(&self, number: u32) -> String {
        match number == self.latest {
            true => self.run.page_path(),
            false => format!("{}/attempts/{number}", self.run.page_path()),
        }
    }

    /// Returns the jobs of a scope in the file's order, with called jobs in place of their calls.
    pub fn flatten(&self, scope: &str) -> Vec<&Job> {
        let mut jobs = Vec::new();
        for job in self.jobs.iter().filter(|job| job.scope == scope) {
            let called = job.is_call.then(|| self.flatten(&job.inner_scope()));
            jobs.extend(
                called
                    .filter(|called| !called.is_empty())
                    .unwrap_or_else(|| vec![job]),
            );
        }
        jobs
    }
}

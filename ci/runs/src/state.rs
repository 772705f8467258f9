//! The states of runs, jobs and steps as people and clients see them.

use ci_engine::{Conclusion, Job, Run, Status, Step};

/// A status, with the conclusion once it is completed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum State {
    /// It has not ended.
    Active(Status),
    /// It has ended.
    Done(Conclusion),
}

impl State {
    /// It runs.
    pub const RUNNING: Self = Self::Active(Status::InProgress);
    /// It has failed.
    pub const FAILED: Self = Self::Done(Conclusion::Failure);

    fn new(status: Status, conclusion: Option<Conclusion>) -> Self {
        let conclusion = conclusion.filter(|_| status == Status::Completed);
        conclusion.map_or(Self::Active(status), Self::Done)
    }

    /// Returns the state of a run.
    pub fn of_run(run: &Run) -> Self {
        Self::new(run.status, run.conclusion)
    }

    /// Returns the state of a job.
    pub fn of_job(job: &Job) -> Self {
        Self::new(job.status, job.conclusion)
    }

    /// Returns the state of a step. One whose end was never reported ends with its job.
    pub fn of_step(job: &Job, step: &Step) -> Self {
        match (step.conclusion, step.started) {
            (Some(conclusion), _) => Self::Done(conclusion),
            (None, Some(_)) => Self::of_job(job),
            (None, None) if job.is_completed() => Self::Done(Conclusion::Skipped),
            (None, None) => Self::Active(Status::Pending),
        }
    }

    /// Returns `status` of the REST API.
    pub fn status(self) -> &'static str {
        match self {
            Self::Active(Status::Blocked) => "pending",
            Self::Active(status) => status.as_str(),
            Self::Done(_) => "completed",
        }
    }

    /// Returns `conclusion` of the REST API.
    pub fn conclusion(self) -> Option<&'static str> {
        match self {
            Self::Active(_) => None,
            Self::Done(conclusion) => Some(conclusion.as_str()),
        }
    }

    /// Returns the conclusion, or else the status.
    pub fn name(self) -> &'static str {
        self.conclusion().unwrap_or(self.status())
    }
}

//! The division of a job's log into its set-up, its steps and its completion.

use std::ops::Range;

use ci_engine::{Conclusion, Job, Status};
use runtime::Timestamp;

use crate::state::State;

/// A step of a job, its set-up or its completion.
#[derive(Debug, Hash)]
pub struct Section<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its state.
    pub state: State,
    /// When it started.
    pub started: Option<Timestamp>,
    /// When it ended.
    pub completed: Option<Timestamp>,
    /// Its rows. The last section that has any ends at `u64::MAX`.
    pub rows: Range<u64>,
}

/// Returns the sections of a job that a runner has taken. Each row is in exactly one of them, whatever
/// the runner reports.
pub fn sections(job: &Job) -> Vec<Section<'_>> {
    if job.started.is_none() {
        return Vec::new();
    }
    let (own, success) = (State::of_job(job), State::Done(Conclusion::Success));
    let first_start = job.steps.iter().filter_map(|step| step.started).min();
    let has_begun = first_start.is_some()
        || job
            .steps
            .iter()
            .any(|step| step.conclusion == Some(Conclusion::Success));
    let mut sections = vec![Section {
        name: "Set up job",
        state: if has_begun { success } else { own },
        started: job.started,
        completed: first_start.or(job.completed),
        rows: 0..u64::MAX,
    }];
    // The index of the section that has the end of the log, and where its own rows end.
    let (mut last, mut end) = (0, None);
    let mut add = |sections: &mut Vec<Section<'_>>, start: u64| {
        let start = start.max(sections[last].rows.start);
        sections[last].rows.end = start;
        last = sections.len();
        start..u64::MAX
    };
    for step in job.steps.iter() {
        let is_running = step.started.is_some() && step.conclusion.is_none();
        let mut rows = 0..0;
        if step.log_length > 0 || (is_running && step.log_index > 0) {
            rows = add(&mut sections, step.log_index);
            end = step
                .conclusion
                .map(|_| step.log_index.saturating_add(step.log_length));
        }
        let completed = step.completed.or(job.completed);
        sections.push(Section {
            name: &step.name,
            state: State::of_step(job, step),
            started: step.started,
            completed,
            rows,
        });
    }
    let is_ending = job.is_completed() || job.steps.iter().all(|step| step.conclusion.is_some());
    let has_cause = sections.iter().any(|section| section.state == own);
    let rows = end
        .filter(|_| is_ending)
        .map_or(0..0, |end| add(&mut sections, end));
    sections.push(Section {
        name: "Complete job",
        state: match own {
            State::Done(_) if has_cause => success,
            _ if is_ending => own,
            _ => State::Active(Status::Pending),
        },
        started: job
            .steps
            .iter()
            .filter_map(|step| step.completed)
            .max()
            .filter(|_| is_ending),
        completed: job.completed,
        rows,
    });
    sections
}

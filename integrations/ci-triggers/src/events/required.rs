//! Starts the workflows that rules require for a pull request.

use std::sync::Arc;

use ci_engine::NewRun;
use domain::{AccountId, DbError, Repository};
use platform_db::Batch;
use platform_jobs::Job;
use review_pulls::{Mergeability, Pull};
use serde::{Deserialize, Serialize};
use tracker_core::{Change, EntryId, IssueChanged};

use super::pull::{code_ref, describe, is_default_type, load, restrictions};
use super::{DONE, JobResult};
use crate::Triggers;
use crate::error::Result;
use crate::limits::MERGE_REF_PAUSE;
use crate::required::PULL_EVENTS;
use crate::source::{Query, Source};

/// Starts the required workflows for a change.
#[derive(Serialize, Deserialize)]
pub(super) struct StartRequired {
    event: IssueChanged,
    /// Whether a head that has its runs gets new ones, from the central files as they are then.
    repeats: bool,
    /// How often it has waited for the test merge.
    waits: u32,
}

impl Job for StartRequired {
    const NAME: &'static str = "ci.start_required";
}

impl Triggers {
    /// Enqueues the start of those required workflows that have no run for a pull request's head.
    pub(crate) async fn start_missing(&self, pull: &Pull, actor: AccountId) -> Result<(), DbError> {
        // Workflows get the payload that reopening would give them.
        let event = IssueChanged {
            repository: pull.issue.repository_id,
            issue: pull.issue.id,
            is_pull: true,
            actor,
            entry: EntryId(self.db.new_id()),
            time: self.db.now(),
            change: Change::Reopened,
            mentioned: Vec::new(),
        };
        let (job, mut batch) = (
            StartRequired {
                event,
                repeats: false,
                waits: 0,
            },
            Batch::new(),
        );
        job.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(())
    }
}

pub(super) async fn on_change(
    triggers: &Triggers,
    repository: &Repository,
    event: &IssueChanged,
    pull: &Pull,
) -> Result<()> {
    if !is_default_type(event) && !matches!(event.change, Change::BaseChanged { .. }) {
        return Ok(());
    }
    let job = StartRequired {
        event: event.clone(),
        repeats: matches!(event.change, Change::Reopened),
        waits: 0,
    };
    start(triggers, repository, pull, job).await
}

pub(super) async fn run(triggers: Triggers, job: StartRequired) -> JobResult {
    let event = &job.event;
    let Some(repository) = triggers
        .repository(event.repository, Some(event.actor))
        .await?
    else {
        return DONE;
    };
    let Some(pull) = load(&triggers, &repository, event).await? else {
        return DONE;
    };
    Box::pin(start(&triggers, &repository, &pull, job)).await?;
    DONE
}

async fn start(
    triggers: &Triggers,
    repository: &Repository,
    pull: &Pull,
    mut job: StartRequired,
) -> Result<()> {
    let has_conflicts = pull.analysis.mergeability == Mergeability::Conflicts;
    if !pull.is_open() || has_conflicts || pull.refusal.is_some() || pull.is_purged() {
        return Ok(());
    }
    let files =
        Box::pin(triggers.required_files(repository, &pull.base_branch, PULL_EVENTS)).await?;
    if files.is_empty() {
        return Ok(());
    }
    let view = triggers.view(repository).await?;
    let Some(code) = code_ref(&view, &job.event, pull, job.waits).await? else {
        let mut batch = Batch::new();
        job.waits += 1;
        job.enqueue_after(&triggers.db, &mut batch, MERGE_REF_PAUSE)?;
        triggers.db.execute(batch).await?;
        return Ok(());
    };
    let default = view
        .refs()
        .head_target()
        .and_then(|name| view.refs().get(name));
    let default = default.map(|tip| (tip.name.as_str().to_owned(), tip.id));
    // As for the repository's own workflows, only the runs of the pull request's code are restricted.
    let targets = [
        (Some(code), restrictions(triggers, repository, pull).await?),
        (default, (false, false)),
    ];
    let mut source = Source {
        view: Arc::clone(&view),
        git_ref: String::new(),
        commit: pull.head(),
        message: String::new(),
        files,
    };
    for (index, (target, (is_fork, needs_approval))) in targets.into_iter().enumerate() {
        let Some(target) = target else {
            continue;
        };
        (source.git_ref, source.commit) = target;
        let name = PULL_EVENTS[index];
        let query = Query {
            event: name,
            reports_faults: index == 0,
            ..Query::default()
        };
        let occurrence = match job.repeats {
            true => String::new(),
            false => format!("{} {} {}", pull.number(), pull.head(), pull.base_branch),
        };
        let run = NewRun {
            is_fork,
            needs_approval,
            occurrence,
            ..describe(name, &job.event, pull).1
        };
        Box::pin(triggers.start_activities(repository, &job.event, &source, query, run)).await?;
    }
    Ok(())
}

//! The `schedule` event. Each repository has one job, which waits in the queue for its next tick.

use ci_engine::WorkflowId;
use ci_workflow::Cron;
use domain::automations::Place;
use domain::{AccountId, Repository, RepositoryKey};
use platform_db::Batch;
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::Triggers;
use crate::error::Result;
use crate::index::{self, Index};
use crate::limits::{SCHEDULE_GAP, SCHEDULES};
use crate::source::{File, Source};

/// One entry of a workflow's `schedule`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Schedule {
    pub(crate) path: String,
    cron: String,
    timezone: Option<String>,
    /// The account that pushed the entry.
    pub(crate) actor: AccountId,
    /// The first tick that has not run; `None` if no date matches.
    due: Option<Timestamp>,
}

impl Schedule {
    /// Returns the schedules of some workflows. Those that are among `previous` keep their state.
    pub(crate) fn all(
        files: &[File],
        previous: &[Self],
        actor: AccountId,
        now: Timestamp,
    ) -> Vec<Self> {
        let mut all = Vec::new();
        for file in files {
            for cron in file
                .trigger("schedule")
                .iter()
                .flat_map(|trigger| &trigger.schedules)
            {
                let is_same = |it: &&Self| {
                    it.path == file.path
                        && it.cron == cron.expression
                        && it.timezone == cron.timezone
                };
                if all.len() == SCHEDULES || all.iter().any(|it| is_same(&it)) {
                    continue;
                }
                all.push(
                    previous
                        .iter()
                        .find(is_same)
                        .cloned()
                        .unwrap_or_else(|| Self {
                            path: file.path.clone(),
                            cron: cron.expression.clone(),
                            timezone: cron.timezone.clone(),
                            actor,
                            due: tick_after(cron, now),
                        }),
                );
            }
        }
        all
    }

    fn is_due(&self, now: Timestamp) -> bool {
        self.due.is_some_and(|due| due <= now)
    }

    /// Moves past all ticks until now, and those that are less than the gap after this minute's start.
    fn advance(&mut self, now: Timestamp) {
        let cron = Cron {
            expression: self.cron.clone(),
            timezone: self.timezone.clone(),
        };
        let earliest = Timestamp(now.seconds() / 60 * 60_000).plus(SCHEDULE_GAP);
        self.due = tick_after(&cron, Timestamp(earliest.millis() - 1000));
    }
}

fn tick_after(cron: &Cron, time: Timestamp) -> Option<Timestamp> {
    let time = jiff::Timestamp::from_second(time.seconds().cast_signed()).ok()?;
    cron.next_after(time)?
        .as_millisecond()
        .try_into()
        .ok()
        .map(Timestamp)
}

/// Starts the due schedules of a repository.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunSchedules {
    repository: RepositoryKey,
}

impl Job for RunSchedules {
    const NAME: &'static str = "ci.schedules";

    /// A dead job would end the schedules without notice.
    const MAX_ATTEMPTS: u32 = u32::MAX;

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

pub(crate) async fn run(triggers: Triggers, job: RunSchedules) -> Result<Progress, JobError> {
    let (key, now) = (job.repository, triggers.db.now());
    let repositories = &triggers.state.forge.repositories;
    // The schedules of an inactive or deleted repository keep ticking, so that they can resume.
    let mut index = match repositories.by_key(key).await? {
        Some(repository) if triggers.is_active(&repository) => {
            triggers.db.check_writable(repository.owner.id.0).await?;
            Box::pin(triggers.start_due(&repository, now)).await?
        }
        None if repositories.removed(key).await?.is_none() => {
            triggers.db.execute(index::delete(key)).await?;
            return Ok(Progress::Done);
        }
        _ => triggers.load_index(key).await?,
    };
    if index.schedules.is_empty() {
        return Ok(Progress::Done);
    }
    for schedule in index
        .schedules
        .iter_mut()
        .filter(|schedule| schedule.is_due(now))
    {
        schedule.advance(now);
    }
    let mut batch = Batch::new();
    triggers.wake_schedules(key, &index, &mut batch)?;
    Ok(Progress::more_if(
        !triggers.save_index(key, &mut index, batch).await?,
    ))
}

impl Triggers {
    /// Adds a statement that runs the job at the next tick.
    pub(crate) fn wake_schedules(
        &self,
        repository: RepositoryKey,
        index: &Index,
        batch: &mut Batch,
    ) -> Result<()> {
        if let Some(due) = index
            .schedules
            .iter()
            .filter_map(|schedule| schedule.due)
            .min()
        {
            RunSchedules { repository }.enqueue_after(&self.db, batch, due.since(self.db.now()))?;
        }
        Ok(())
    }

    async fn start_due(&self, repository: &Repository, now: Timestamp) -> Result<Index> {
        let (index, view) = self.refresh(repository, None).await?;
        let due = Vec::from_iter(
            index
                .schedules
                .iter()
                .filter(|schedule| schedule.is_due(now)),
        );
        let head = view.refs().head_target().filter(|_| !due.is_empty());
        if let Some(source) = Source::at(&view, head).await? {
            for Schedule {
                path,
                cron,
                timezone,
                actor,
                due,
            } in due
            {
                let (key, automations) = (repository.key, &self.state.forge.automations);
                let found = automations
                    .find(Place::Repository(key), WorkflowId::of(key, path).0)
                    .await?;
                if found.as_ref().is_some_and(|it| it.pause.is_some()) {
                    continue;
                }
                let actor = found.and_then(|it| it.responsible_id).unwrap_or(*actor);
                let zone = timezone.as_deref().unwrap_or_default();
                let occurrence = format!("{} {cron} {zone}", due.unwrap_or(now).millis());
                let run = self.new_run("schedule", occurrence, Some(actor));
                let payload = self
                    .payload(repository, run.actor_id, json!({ "schedule": cron }))
                    .await?;
                self.start(
                    repository,
                    &source,
                    source.file(path).as_slice(),
                    payload,
                    run,
                )
                .await?;
            }
        }
        Ok(index)
    }
}

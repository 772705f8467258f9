//! Getting the disk space of deleted packages and versions back without the usual waits.

use std::ops::Range;
use std::time::Duration;

use domain::audit::Event;
use frontend_core::permission::Administer;
use frontend_core::time::{parse_period, rfc3339};
use platform_db::Batch;
use platform_jobs::{Job, JobError, Progress};
use registry_core::{Deletions, OwnerAccess, RegistryError};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::measure::{MeasureSpace, Scope};
use crate::limits::{RECLAIM_PATIENCE, RECLAIM_POLL, RECLAIM_PURGE_BATCHES};
use crate::packages::Packages;
use crate::storage::Storage;

/// The deleted packages and versions of an owner to purge. An empty field matches all.
#[derive(Debug, Default, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = RegistryPurgeOptions)]
pub(super) struct PurgeOptions {
    /// The package type or an alias of it.
    #[serde(rename = "type")]
    pub(super) package_type: String,
    /// The name of one package. It needs a type.
    pub(super) name: String,
    /// Only what was deleted at this time or later: RFC 3339, or a date in UTC.
    pub(super) since: String,
    /// Only what was deleted at this time or earlier.
    pub(super) until: String,
    /// Only what this run of a retention rule deleted: the rule's `run_id`.
    pub(super) retention_run: Option<i64>,
}

fn period(field: &'static str, text: &str) -> Result<Option<Range<Timestamp>>, RegistryError> {
    if text.is_empty() {
        return Ok(None);
    }
    let rule = "use a time such as 2030-01-31T12:00:00Z, or a date";
    let period = parse_period(text).ok_or(RegistryError::Invalid { field, rule })?;
    Ok(Some(period))
}

impl Packages {
    /// Checks the options of a purge. The selection includes nothing that is deleted later.
    pub(super) fn deletions(
        &self,
        access: &OwnerAccess<Administer>,
        options: &PurgeOptions,
    ) -> Result<Deletions, RegistryError> {
        let (owner, now) = (access.owner(), self.registry().db.now());
        let package_type = self.type_filter(&options.package_type)?;
        let name = match (options.name.as_str(), package_type) {
            ("", _) => None,
            (name, Some(package_type)) => Some(self.key(&owner.name, package_type, name)?.name),
            (_, None) => {
                let (field, rule) = ("name", "give the package's type too");
                return Err(RegistryError::Invalid { field, rule });
            }
        };
        let until = period("until", &options.until)?;
        Ok(Deletions {
            owner: Some(owner.id),
            package_type: package_type.map(str::to_owned),
            name,
            retention_run: options.retention_run,
            since: period("since", &options.since)?.map(|it| it.start),
            until: Some(until.map_or(now, |it| now.min(Timestamp(it.end.0.saturating_sub(1))))),
        })
    }

    /// Starts a purge. The caller checks that the viewer is a site administrator.
    pub(super) async fn reclaim(
        &self,
        access: &OwnerAccess<Administer>,
        selection: Deletions,
    ) -> Result<(), RegistryError> {
        let (db, owner) = (&self.registry().db, access.owner());
        let mut event = Event::new("package.purge_deleted", &owner.name).owner(owner.id);
        for (name, value) in [
            ("type", selection.package_type.clone()),
            ("name", selection.name.clone()),
            ("since", selection.since.map(rfc3339)),
            ("until", selection.until.map(rfc3339)),
            (
                "retention_run",
                selection.retention_run.map(|it| it.to_string()),
            ),
        ] {
            if let Some(value) = value {
                event = event.detail(name, value);
            }
        }
        let mut batch = Batch::from(event.statement(db));
        let job = Reclaim {
            selection,
            stage: Stage::Expire,
            entered: db.now(),
        };
        job.enqueue(db, &mut batch)?;
        db.execute(batch).await?;
        Ok(())
    }
}

/// The stages of [`Reclaim`], in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Stage {
    /// Ends the undelete windows of the selection.
    Expire,
    /// Removes its rows, and releases their blobs.
    Purge,
    /// Removes those blobs, which releases the contents of converted archives. Other released blobs go too, because
    /// the parts of a recent upload hold the same chunks. Uploads in progress are not released, so they stay.
    Collect,
    /// Removes those contents. It waits for a running backup.
    CollectContents,
    /// Has the nodes drop the chunks and rewrite their volumes, however little of each is unused.
    Erase,
}

/// The job that frees the space of a selection. Each stage enqueues the next.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Reclaim {
    selection: Deletions,
    stage: Stage,
    /// The time at which the stage began. It is also the key of the erasure.
    entered: Timestamp,
}

impl Job for Reclaim {
    const NAME: &'static str = "registry.reclaim";
    const TIMEOUT: Duration = Duration::from_secs(3600);
}

impl Reclaim {
    pub(crate) async fn run(storage: Storage, mut job: Self) -> Result<Progress, JobError> {
        let (registry, mut batch) = (&storage.registry, Batch::new());
        let (db, blobs) = (&registry.db, &registry.state.forge.blobs);
        let waited = db.now().since(job.entered);
        let grace = registry.state.short_grace();
        // The further second covers the differences between the clocks of frontends.
        let pause = grace + Duration::from_secs(1);
        let poll = (waited / 10).clamp(RECLAIM_POLL.0, RECLAIM_POLL.1);
        let (next, delay) = match job.stage {
            Stage::Expire => {
                registry.end_undelete_windows(&job.selection).await?;
                (Stage::Purge, Duration::ZERO)
            }
            Stage::Purge => {
                let mut batches = 0;
                while registry.purge_due().await? {
                    batches += 1;
                    if batches == RECLAIM_PURGE_BATCHES {
                        return Ok(Progress::More);
                    }
                }
                if let Some(owner) = job.selection.owner {
                    MeasureSpace::new(Scope::Owner(owner), db.now()).enqueue(db, &mut batch)?;
                }
                (Stage::Collect, pause)
            }
            Stage::Collect => {
                blobs.collect_released(grace).await?;
                (Stage::CollectContents, pause)
            }
            stage if waited > RECLAIM_PATIENCE => {
                tracing::warn!(
                    ?stage,
                    "stopped waiting for a backup or a storage node; the space of purged packages returns with later collections"
                );
                return Ok(Progress::Done);
            }
            Stage::CollectContents => {
                blobs.collect_released(grace).await?;
                match blobs.finish_discards().await? {
                    true => (Stage::Erase, Duration::ZERO),
                    false => (Stage::CollectContents, poll),
                }
            }
            Stage::Erase => match &storage.cluster {
                Some(cluster) if !cluster.erase(job.entered).await?.is_done => (Stage::Erase, poll),
                _ => return Ok(Progress::Done),
            },
        };
        if next != job.stage {
            (job.stage, job.entered) = (next, db.now());
        }
        job.enqueue_after(db, &mut batch, delay)?;
        db.execute(batch).await?;
        Ok(Progress::Done)
    }
}

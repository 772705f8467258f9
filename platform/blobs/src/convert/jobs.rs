//! Finds the blobs that are due, and checks recipes.

use std::time::Duration;

use futures_util::TryStreamExt;
use futures_util::future::{Either, select};
use platform_db::{Batch, ReadPoint, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress, Registry, Schedule};
use serde::{Deserialize, Serialize};
use storage_node_api::DedupDomain;

use super::{Row, Stage};
use crate::limits::{COLLECT_BATCH, CONVERTED_MIN_BYTES};
use crate::recipe::Recipe;
use crate::session::REFERENCE_KIND as SESSION;
use crate::{BlobError, Blobs};

/// Frontends of 1.1.0 cannot read converted blobs. They are replaced before the nodes raise the machine version to this.
const FIRST_MACHINE_VERSION: u32 = 18;

/// The time after which a run leaves its worker to other jobs, once its current blob is done.
const TURN: Duration = Duration::from_secs(10);

/// The time after which a blob's examination fails, so that those behind it get their turn. It is below the job's.
const BLOB_TIMEOUT: Duration = Duration::from_secs(4 * 3600);

/// The time for which a blob is put off after a failure.
const RETRY_DELAY: Duration = Duration::from_secs(3600);

/// The recipes of which one segment is restored each day.
const CHECKED_RECIPES: u32 = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Task {
    /// Drops the patches against a base that is gone, so that its contents go too. The blob is converted again later.
    Rebase,
    MakeWhole,
    Examine,
}

/// In the order of their priority.
const TASKS: [Task; 3] = [Task::Rebase, Task::MakeWhole, Task::Examine];

#[derive(Default, Serialize, Deserialize)]
struct FindDue;

impl Job for FindDue {
    const NAME: &'static str = "blob.find_archives";
}

/// Each domain has a job of its own, which can move to a region that may read it.
#[derive(Serialize, Deserialize)]
struct Convert {
    domain: i64,
}

impl Job for Convert {
    const NAME: &'static str = "blob.convert";
    const TIMEOUT: Duration = Duration::from_secs(6 * 3600);
    const LANE: Lane = Lane::Bulk;

    fn dedup_key(&self) -> Option<String> {
        Some(self.domain.to_string())
    }
}

#[derive(Default, Serialize, Deserialize)]
struct CheckRecipes;

impl Job for CheckRecipes {
    const NAME: &'static str = "blob.check_recipes";
    const LANE: Lane = Lane::Bulk;
}

impl Blobs {
    pub(crate) fn register_conversion(&self, registry: &mut Registry) {
        let schedule = self.0.config.collect_schedule.clone();
        registry.schedule(schedule, self.clone(), find_due);
        registry.register(self.clone(), |blobs, Convert { domain }| async move {
            Ok(blobs.convert_some(domain).await?)
        });
        let daily = Schedule::every(Duration::from_secs(24 * 3600));
        registry.schedule(daily, self.clone(), |blobs, CheckRecipes| async move {
            Ok(blobs.check_recipes().await.map(|()| Progress::Done)?)
        });
    }

    /// Does the jobs' work now: examines all blobs that are due, and makes popular ones whole.
    #[boxed::future]
    pub async fn convert(&self) -> Result<(), BlobError> {
        for domain in self.due_domains().await? {
            while self.convert_some(domain).await? == Progress::More {}
        }
        Ok(())
    }

    /// Returns the condition that a blob is to be examined. An upload in progress counts on the owner record.
    pub(super) fn is_due(&self) -> Statement {
        sql!(
            "stage = $1 AND used <= $2 AND stored = 1 AND idle_since IS NULL AND NOT EXISTS \
             (SELECT 1 FROM blob_references r WHERE r.blob_id = blobs.id AND r.kind = $3)",
            Stage::Waiting,
            self.cutoff(self.0.config.keep_original),
            SESSION,
        )
    }

    fn condition(&self, task: Task) -> Statement {
        let now = self.0.db.now();
        match task {
            Task::Rebase => sql!(
                "id IN (SELECT blob_id FROM blob_recipes WHERE base_id = 0) AND used + 0 <= $1 \
                 AND EXISTS (SELECT 1 FROM blob_references r WHERE r.blob_id = blobs.id)",
                now
            ),
            Task::MakeWhole => sql!("stage = $1 AND used <= $2", Stage::Popular, now),
            Task::Examine => self.is_due(),
        }
    }

    async fn due_domains(&self) -> Result<Vec<i64>, BlobError> {
        if self.0.storage.map().await?.machine_version < FIRST_MACHINE_VERSION {
            return Ok(Vec::new());
        }
        let mut query = SqlBuilder::new(sql!(""));
        for (task, start) in TASKS.into_iter().zip(["", "UNION", "UNION"]) {
            let select = format!("{start} SELECT domain FROM blobs WHERE");
            query.push(sql!(select)).push(self.condition(task));
        }
        let query = query.push(sql!("LIMIT $1", COLLECT_BATCH)).build();
        Ok(self.0.db.fetch_all(query).await?)
    }

    /// Returns the first task that has rows. The latest come first, because they make the bases that last longest.
    async fn next_rows(&self, domain: i64) -> Result<Option<(Task, Vec<Row>)>, BlobError> {
        for task in TASKS {
            // `+ 0` keeps the planner on the few recipes.
            let column = if task == Task::Rebase {
                "domain + 0"
            } else {
                "domain"
            };
            let select = format!("{} WHERE {column} = $1 AND", Row::SELECT);
            let query = SqlBuilder::new(sql!(select, domain))
                .push(self.condition(task))
                .push(sql!("ORDER BY used DESC LIMIT $1", COLLECT_BATCH))
                .build();
            let rows: Vec<Row> = self.0.db.fetch_all(query).await?;
            if !rows.is_empty() {
                return Ok(Some((task, rows)));
            }
        }
        Ok(None)
    }

    /// Works for one turn. The changes to rows that are not converted share one batch.
    #[boxed::future]
    async fn convert_some(&self, domain: i64) -> Result<Progress, BlobError> {
        // Only a refusal in this task moves the job to another region.
        self.require_resident(DedupDomain(domain.cast_unsigned()))
            .await?;
        let Some((task, rows)) = self.next_rows(domain).await? else {
            return Ok(Progress::Done);
        };
        let (db, started, mut batch) = (&self.0.db, self.0.db.now(), Vec::new());
        let needs_no_reading =
            |row: &Row| task == Task::Examine && (row.size < CONVERTED_MIN_BYTES || row.used == 0);
        let (old, rows): (Vec<_>, Vec<_>) = rows.into_iter().partition(needs_no_reading);
        if !old.is_empty() {
            // These are from an earlier release.
            let update =
                "UPDATE blobs SET used = $1, stage = CASE WHEN size < $2 THEN $3 ELSE stage END";
            let mut update =
                SqlBuilder::new(sql!(update, started, CONVERTED_MIN_BYTES, Stage::Whole));
            batch.push(
                update
                    .push_in("WHERE id", old.iter().map(|it| it.id))
                    .build(),
            );
        }
        for row in &rows {
            let set_used = |time| sql!("UPDATE blobs SET used = $2 WHERE id = $1", row.id, time);
            let result = if task == Task::Rebase {
                self.drop_recipe(row).await.map(|()| None)
            } else if task == Task::MakeWhole {
                self.make_whole(row).await.map(|()| None)
            } else {
                let timeout = self.0.runtime.clock.sleep(BLOB_TIMEOUT);
                match select(self.examine(row), timeout).await {
                    Either::Left((result, _)) => result,
                    Either::Right(_) => Err(BlobError::Expired),
                }
            };
            batch.extend(result.unwrap_or_else(|error| {
                tracing::warn!(blob = row.sha256, %error, "cannot convert a blob; trying again later");
                Some(set_used(db.now().plus(RETRY_DELAY)))
            }));
            if db.now().since(started) >= TURN {
                break;
            }
        }
        if !batch.is_empty() {
            db.execute(batch).await?;
        }
        Ok(Progress::More)
    }

    /// Restores one random segment each of a sample of the recipes that this region may read, and returns the last failure.
    #[boxed::future]
    pub async fn check_recipes(&self) -> Result<(), BlobError> {
        let select = format!(
            "{} WHERE id IN (SELECT blob_id FROM blob_recipes WHERE blob_id >= $1 ORDER BY blob_id LIMIT $2)",
            Row::SELECT
        );
        let from = |first: i64| sql!(select.as_str(), first, CHECKED_RECIPES);
        let mut rows: Vec<Row> = self.0.db.fetch_all(from(self.new_row_id())).await?;
        if rows.len() < CHECKED_RECIPES as usize {
            rows = self.0.db.fetch_all(from(0)).await?;
        }
        let mut outcome = Ok(());
        for row in rows {
            let (blob, offset) = (row.blob()?, self.0.runtime.random.u64() % row.size.max(1));
            if self.require_resident(blob.domain).await.is_ok()
                && let Some(recipe) = Recipe::find(self, &blob, ReadPoint::Linearizable).await?
                && let Err(error) = recipe.restore(offset..offset + 1).try_next().await
            {
                tracing::error!(blob = row.sha256, %error, "a converted blob cannot be restored");
                outcome = Err(error);
            }
        }
        outcome
    }
}

async fn find_due(blobs: Blobs, _: FindDue) -> Result<Progress, JobError> {
    let (db, mut batch) = (&blobs.0.db, Batch::new());
    for domain in blobs.due_domains().await? {
        Convert { domain }.enqueue(db, &mut batch)?;
    }
    if !batch.is_empty() {
        db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

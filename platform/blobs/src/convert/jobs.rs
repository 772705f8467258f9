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

    fn is_popular(&self) -> Statement {
        let now = self.0.db.now();
        sql!("stage = $1 AND used <= $2", Stage::Popular, now)
    }

    async fn due_domains(&self) -> Result<Vec<i64>, BlobError> {
        if self.0.storage.map().await?.machine_version < FIRST_MACHINE_VERSION {
            return Ok(Vec::new());
        }
        let query = SqlBuilder::new(sql!("SELECT domain FROM blobs WHERE"))
            .push(self.is_due())
            .push(sql!("UNION SELECT domain FROM blobs WHERE"))
            .push(self.is_popular())
            .push(sql!("LIMIT $1", COLLECT_BATCH))
            .build();
        Ok(self.0.db.fetch_all(query).await?)
    }

    async fn rows(&self, domain: i64, condition: Statement) -> Result<Vec<Row>, BlobError> {
        let select = format!("{} WHERE domain = $1 AND", Row::SELECT);
        let query = SqlBuilder::new(sql!(select, domain))
            .push(condition)
            .push(sql!("ORDER BY used LIMIT $1", COLLECT_BATCH))
            .build();
        Ok(self.0.db.fetch_all(query).await?)
    }

    /// Works for one turn. The changes to rows that are not converted share one batch.
    #[boxed::future]
    async fn convert_some(&self, domain: i64) -> Result<Progress, BlobError> {
        // Only a refusal in this task moves the job to another region.
        self.require_resident(DedupDomain(domain.cast_unsigned()))
            .await?;
        let (db, mut batch) = (&self.0.db, Vec::new());
        let (popular, started) = (self.rows(domain, self.is_popular()).await?, db.now());
        let is_popular = !popular.is_empty();
        let rows = match is_popular {
            true => popular,
            false => self.rows(domain, self.is_due()).await?,
        };
        for row in &rows {
            let set_used = |time| sql!("UPDATE blobs SET used = $2 WHERE id = $1", row.id, time);
            let result = if is_popular {
                self.make_whole(row).await.map(|()| None)
            } else if row.size < CONVERTED_MIN_BYTES {
                Ok(Some(row.set_stage(Stage::Whole)))
            } else if row.used == 0 {
                Ok(Some(set_used(db.now())))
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
        Ok(Progress::more_if(!rows.is_empty()))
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

//! The job that finds the repositories whose copies are missing, outdated or left over.

use std::collections::BTreeMap;
use std::time::Duration;

use domain::RepositoryKey;
use domain::accounts::USER_IS_LISTED;
use domain::automations::SiteTask;
use platform_db::{Batch, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Neo4jModule;
use super::sync::SyncRepository;

/// The repositories that are read from each side at a time.
const PAGE_ROWS: usize = 1000;
/// The most syncs that one run queues.
const MAX_SYNCS: usize = 200;
/// The time between their starts, which leaves room for other jobs.
const SYNC_SPACING: Duration = Duration::from_millis(250);

const LIST: &str = "MATCH (r:DevFlowRepository) WHERE r.id > $after RETURN r.id, r.revision ORDER BY r.id LIMIT $limit";

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Reconcile;

impl Job for Reconcile {
    const NAME: &'static str = "neo4j.reconcile";
}

/// A repository that must have a copy.
#[derive(Deserialize)]
pub(super) struct Original {
    id: RepositoryKey,
    pub(super) full_name: String,
    pub(super) is_private: bool,
    pushed: Option<Timestamp>,
    updated: Timestamp,
}

impl Original {
    /// Starts a query. Conditions on the repository `r` may follow.
    pub(super) fn select() -> SqlBuilder {
        SqlBuilder::new(sql!(format!(
            "SELECT r.id, u.name || '/' || r.name AS full_name, \
             CASE WHEN r.is_private = 0 AND u.visibility = 'public' THEN 0 ELSE 1 END AS is_private, r.pushed, \
             r.updated FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE r.state || '' = 'active' AND {USER_IS_LISTED}"
        )))
    }

    /// Returns a text that changes whenever the copy may have to.
    pub(super) fn revision(&self) -> String {
        let (pushed, updated) = (
            self.pushed.map_or(0, Timestamp::millis),
            self.updated.millis(),
        );
        format!("{} {} {pushed} {updated}", self.full_name, self.is_private)
    }
}

impl Neo4jModule {
    pub(super) async fn reconcile(self, _: Reconcile) -> Result<Progress, JobError> {
        let automations = &self.state.forge.automations;
        if automations.is_task_paused(SiteTask::GraphExport).await? {
            return Ok(Progress::Done);
        }
        let (mut changed, mut after) = (Vec::new(), 0);
        while after < i64::MAX && changed.len() < MAX_SYNCS {
            after = self.compare_page(after, &mut changed).await?;
        }
        let (db, mut batch) = (&self.state.forge.db, Batch::new());
        for (position, id) in (0_u32..).zip(changed).take(MAX_SYNCS) {
            let job = SyncRepository {
                repository: RepositoryKey(id),
            };
            job.enqueue_after(db, &mut batch, SYNC_SPACING * position)?;
        }
        if !batch.is_empty() {
            db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    /// Compares some repositories with ids above `after`, and returns the id up to which it has compared.
    async fn compare_page(&self, after: i64, changed: &mut Vec<i64>) -> Result<i64, JobError> {
        let page = sql!("AND r.id > $1 ORDER BY r.id LIMIT $2", after, PAGE_ROWS);
        let query = Original::select().push(page).build();
        let originals: Vec<Original> = self.state.forge.db.fetch_all(query).await?;
        let originals =
            BTreeMap::from_iter(originals.iter().map(|it| (it.id.0, Some(it.revision()))));
        let page = json!({ "after": after, "limit": PAGE_ROWS });
        let copies = BTreeMap::from_iter(
            self.client
                .query::<(i64, Option<String>)>(LIST, page)
                .await?,
        );
        let end_of =
            |page: &BTreeMap<i64, _>| page.keys().nth(PAGE_ROWS - 1).copied().unwrap_or(i64::MAX);
        let end = end_of(&originals).min(end_of(&copies));
        let outdated = originals
            .range(..=end)
            .filter(|(id, revision)| copies.get(id) != Some(revision));
        let left_over = copies
            .range(..=end)
            .filter(|(id, _)| !originals.contains_key(id));
        changed.extend(left_over.chain(outdated).map(|(id, _)| *id));
        Ok(end)
    }
}

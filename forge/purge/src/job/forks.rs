//! Finding the forks that a purge covers, and noticing when a target has changed.

use domain::{Failure, Repository, RepositoryKey};
use git_store::{View, ViewError};
use platform_db::{DbError, SqlBuilder, ToValue, sql};
use platform_jobs::JobError;
use sha2::{Digest, Sha256};

use super::FIRST;
use crate::PurgeModule;
use crate::leak::Leak;
use crate::limits::{CLOCK_MARGIN, INSERTED_ROWS, PAGE_TARGETS};
use crate::schema::{Purge, Stage, Target, TargetStage, parse};

impl PurgeModule {
    /// Adds some forks of the targets as targets, and returns whether there were any. A fork has its row before it has
    /// its objects, so none that was made before its parent's objects were dropped is missed. Later ones are clean.
    pub(super) async fn add_forks(&self, purge: &Purge) -> Result<bool, DbError> {
        let forks_in = |table: &str| {
            format!(
                "SELECT r.id, r.storage, r.object_format FROM content_purge_targets t \
                 CROSS JOIN {table} r ON r.fork_of = t.repository_id WHERE t.purge_id = $1 \
                 AND (t.stage <> 'done' OR r.created <= t.updated + $2) AND NOT EXISTS \
                 (SELECT 1 FROM content_purge_targets k WHERE k.purge_id = $1 AND k.repository_id = r.id)"
            )
        };
        // One query, so that a fork that moves between the tables is not missed.
        let (active, removed) = (forks_in("repositories"), forks_in("removed_repositories"));
        let select = format!("{active} UNION ALL {removed} LIMIT $3");
        let select = sql!(
            select,
            purge.id,
            CLOCK_MARGIN.as_secs() * 1000,
            INSERTED_ROWS
        );
        let forks: Vec<(RepositoryKey, String, String)> = self.db.fetch_all(select).await?;
        if forks.is_empty() {
            return Ok(false);
        }
        let rows = forks.iter().map(|(key, storage, hash)| {
            let (purge, stage) = (purge.id.to_value(), TargetStage::Dropping.to_value());
            [
                purge,
                key.to_value(),
                storage.to_value(),
                hash.to_value(),
                stage,
            ]
        });
        let insert = "INSERT INTO content_purge_targets (purge_id, repository_id, storage, object_format, stage)";
        let insert = SqlBuilder::new(sql!(insert))
            .push_values(rows)
            .push(sql!("ON CONFLICT DO NOTHING"))
            .build();
        self.db.execute(insert).await?;
        Ok(true)
    }

    /// Returns a hash of the repository's refs, or `None` while it is being created or erased.
    pub(super) async fn refs_hash(
        &self,
        repository: &Repository,
    ) -> Result<Option<String>, ViewError> {
        let view = match View::open(&self.state.git, repository).await {
            Err(error) if error.failure() == Failure::NotFound => return Ok(None),
            view => view?,
        };
        let mut hash = Sha256::new();
        for reference in view.refs().refs() {
            hash.update(reference.name.as_str());
            hash.update([0]);
            hash.update(reference.id.as_bytes());
        }
        Ok(Some(hex::encode(hash.finalize())))
    }

    /// Makes the waiting or done targets start again whose refs have changed since their last search, and returns whether
    /// there were any. A target that is done must also hold the content again.
    pub(super) async fn reopen_changed(
        &self,
        purge: &Purge,
        stage: TargetStage,
    ) -> Result<bool, JobError> {
        let (db, mut after, mut has_any) = (&self.db, FIRST, false);
        let leak = Leak::load(db, purge.id).await?;
        loop {
            let targets = Target::list(db, (purge.id, stage), after, PAGE_TARGETS).await?;
            let Some(last) = targets.last() else {
                return Ok(has_any);
            };
            after = last.repository_id;
            for target in targets {
                let repositories = &self.state.forge.repositories;
                let is_due = match repositories
                    .code_or_wiki_by_storage(parse(&target.storage)?)
                    .await?
                {
                    None => stage == TargetStage::Waiting,
                    Some(it) => {
                        self.refs_hash(&it).await?.unwrap_or_default() != target.refs_hash
                            && (stage == TargetStage::Waiting
                                || Box::pin(self.holds(&it, &leak)).await?)
                    }
                };
                if is_due {
                    let mut batch = vec![target.enter(TargetStage::Dropping, db.now())];
                    if stage == TargetStage::Done {
                        batch.push(purge.enter(Stage::Removing, db.now()));
                    }
                    db.execute(batch).await?;
                    has_any = true;
                }
            }
        }
    }
}

//! The limit on an owner's jobs that run at once.

use std::collections::{BTreeSet, HashMap};

use domain::AccountId;
use platform_db::{DbError, Guard, SqlBuilder, Statement, sql};

use crate::{Engine, Json, Policy};

/// The owners whose policies one query reads.
const OWNERS_PER_QUERY: usize = 500;

/// Counts the running jobs of the owner `$1`.
const RUNNING: &str = "SELECT count(*) FROM ci_jobs j WHERE j.status = 'in_progress' \
    AND j.is_call = 0 AND (SELECT r.owner_id FROM repositories r WHERE r.id = j.repository_id) = $1";

/// Returns a guard that an owner has fewer than `limit` running jobs.
pub(crate) fn is_below_limit(owner: AccountId, limit: u32) -> Statement {
    let query = format!("SELECT id FROM users WHERE id = $1 AND ({RUNNING}) < $2");
    sql!(query, owner, limit).guarded(Guard::Rows(1))
}

impl Engine {
    /// Returns the limit of the owner who has this policy, if there is one.
    pub(crate) fn job_limit(&self, owner: &Policy) -> Option<u32> {
        let default = self.config.max_running_jobs;
        Some(owner.max_running_jobs.unwrap_or(default)).filter(|limit| *limit > 0)
    }

    /// Returns those of the owners who may start no further job at present.
    #[boxed::future]
    pub async fn owners_at_job_limit(
        &self,
        owners: BTreeSet<i64>,
    ) -> Result<BTreeSet<i64>, DbError> {
        let owners = Vec::from_iter(owners);
        let mut full = BTreeSet::new();
        for chunk in owners.chunks(OWNERS_PER_QUERY) {
            let query = SqlBuilder::new(sql!("SELECT holder_id, policy FROM ci_policies"))
                .push_in("WHERE holder_id", chunk.iter().copied())
                .build();
            let rows: Vec<(i64, Json<Policy>)> = self.db.fetch_all(query).await?;
            let mut policies: HashMap<i64, Json<Policy>> = rows.into_iter().collect();
            for &owner in chunk {
                let policy = policies.remove(&owner).unwrap_or_default().0;
                let Some(limit) = self.job_limit(&policy) else {
                    continue;
                };
                let running: u64 = self.db.fetch_one(sql!(RUNNING, owner)).await?;
                if running >= u64::from(limit) {
                    full.insert(owner);
                }
            }
        }
        Ok(full)
    }
}

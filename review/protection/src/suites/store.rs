//! The table of rule suites, and the removal of its rows.

use std::collections::HashSet;

use async_trait::async_trait;
use domain::limits::DELETE_BATCH;
use domain::repositories::PurgeStep;
use domain::{Forge, Repository};
use frontend_content::short_id;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::Copies;
use platform_db::{Db, RowScan, Statement, sql};
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::limits::{EXPIRY_INTERVAL, RETENTION};

/// `outcomes` is a JSON array of [`RuleOutcome`](super::RuleOutcome). A list reads a period through one of the indexes.
pub(crate) const TABLE: &str = "
CREATE TABLE rule_suites (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    actor_id BIGINT,
    ref_name TEXT NOT NULL,
    before_sha TEXT NOT NULL,
    after_sha TEXT NOT NULL,
    pull_number BIGINT,
    created BIGINT NOT NULL,
    result TEXT NOT NULL,
    evaluation_result TEXT,
    has_active BIGINT NOT NULL,
    omitted_count BIGINT NOT NULL,
    outcomes TEXT NOT NULL
);
CREATE INDEX rule_suites_repository ON rule_suites (repository_id, created, id);
CREATE INDEX rule_suites_time ON rule_suites (created, id)
";

/// Returns the time that was `seconds` ago.
pub(super) fn ago(db: &Db, seconds: u64) -> Timestamp {
    Timestamp(db.now().millis().saturating_sub(seconds * 1000))
}

/// Deletes a bounded number of the suites that meet a condition.
async fn delete_some(db: &Db, mut condition: Statement) -> Result<Progress, JobError> {
    condition.sql = format!(
        "DELETE FROM rule_suites WHERE id IN (SELECT id FROM rule_suites WHERE {} LIMIT {DELETE_BATCH})",
        condition.sql
    );
    let results = db.execute(condition).await?;
    Ok(Progress::more_if(results.changed(0) == DELETE_BATCH))
}

#[derive(Default, Serialize, Deserialize)]
struct Expire;

impl Job for Expire {
    const NAME: &'static str = "rule_suites.expire";
}

pub(crate) fn schedule_expiry(registry: &mut Registry, db: &Db) {
    registry.schedule(
        Schedule::every(EXPIRY_INTERVAL),
        db.clone(),
        |db, Expire| async move {
            let expired = sql!("created < $1", ago(&db, RETENTION.as_secs()));
            delete_some(&db, expired).await
        },
    );
}

/// Removes the suites of a repository that is being erased.
#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Db);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let any = sql!(
            "SELECT id FROM rule_suites WHERE repository_id = $1 LIMIT 1",
            repository.key
        );
        match self.0.fetch_optional::<i64>(any).await? {
            Some(_) => delete_some(&self.0, sql!("repository_id = $1", repository.key)).await,
            None => Ok(Progress::Done),
        }
    }
}

const COPIES: Copies = Copies::new(
    "rule_suite",
    "Entries of Rule insights",
    RowScan {
        candidates: "SELECT id FROM rule_suites WHERE repository_id = $1",
        texts: "SELECT id, after_sha || ' ' || outcomes AS content FROM rule_suites WHERE id IN ({ids})",
        removal: &["DELETE FROM rule_suites WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
);

/// Removes the suites whose details may quote purged content.
#[derive(Debug)]
pub(crate) struct ContentPurge(pub(crate) Forge);

/// Returns the test of a suite's text. The tip of a refused push was never stored, so no purge has it; its details name the
/// offending commit by a short id.
fn matcher(content: &PurgedContent) -> impl Fn(&str) -> bool + Sync {
    let short: HashSet<String> = content.commits.iter().map(short_id).collect();
    move |text: &str| {
        let mut words = text.split(|it: char| !it.is_ascii_hexdigit());
        words.any(|word| short.contains(word)) || content.is_mentioned_in(text)
    }
}

#[async_trait]
impl ContentPurgeStep for ContentPurge {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let is_purged = matcher(content);
        let found = COPIES.holder(&self.0.db, &content.repository, &is_purged);
        Ok(Vec::from_iter(found.await?))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        self.0.audit.flush().await;
        let is_purged = matcher(content);
        COPIES
            .remove(&self.0, &content.repository, &is_purged)
            .await
    }

    /// Writes this frontend's buffered suites, so that the next round of the purge finds them.
    async fn evict(&self, _: &Repository) -> Result<(), JobError> {
        self.0.audit.flush().await;
        Ok(())
    }
}

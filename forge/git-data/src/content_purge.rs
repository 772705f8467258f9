//! Discards a repository's pending objects when content is purged from it.
//!
//! All of them go, because a purge looks only at stored objects, and a pending tree or commit may lead to those.

use async_trait::async_trait;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::Copies;
use platform_db::RowScan;
use platform_jobs::{JobError, Progress};

use crate::GitData;
use crate::store::REFERENCE;

const GROUPS: Copies = Copies::new(
    "pending_object",
    "Recent uploads of git objects through the API",
    RowScan {
        candidates: "SELECT DISTINCT group_id AS id FROM pending_objects WHERE repository_id = $1",
        texts: "SELECT group_id, min(oid) AS content FROM pending_objects WHERE group_id IN ({ids}) GROUP BY group_id",
        removal: &["DELETE FROM pending_objects WHERE group_id IN ({ids})"],
        rows_per_query: RowScan::LONG_TEXTS,
    },
)
.with_blobs(REFERENCE);

fn is_purged(_: &str) -> bool {
    true
}

#[async_trait]
impl ContentPurgeStep for GitData {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let found = GROUPS.holder(&self.state.forge.db, &content.repository, &is_purged);
        Ok(Vec::from_iter(found.await?))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        GROUPS
            .remove(&self.state.forge, &content.repository, &is_purged)
            .await
    }
}

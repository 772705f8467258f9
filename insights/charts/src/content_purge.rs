//! Deletes an index that was made of purged commits, whose authors it names. The next sweep makes it again.

use async_trait::async_trait;
use domain::Repository;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use platform_db::sql;
use platform_jobs::{JobError, Progress};

use crate::InsightsModule;

impl InsightsModule {
    /// Returns whether the index may have purged commits. The tip `-` is that of an unfinished update.
    async fn has_indexed(&self, content: &PurgedContent) -> Result<bool, JobError> {
        let select = "SELECT tip FROM insight_indexes WHERE repository_id = $1";
        let db = &self.state.forge.db;
        let tip: Option<String> = db
            .fetch_optional(sql!(select, content.repository.key))
            .await?;
        Ok(tip.is_some_and(|tip| tip == "-" || content.is_mentioned_in(&tip)))
    }
}

#[async_trait]
impl ContentPurgeStep for InsightsModule {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let holder = Holder {
            kind: "insights",
            description: "The statistics of contributors".to_owned(),
            path: None,
        };
        Ok(Vec::from_iter(
            self.has_indexed(content).await?.then_some(holder),
        ))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        if self.has_indexed(content).await? {
            while self.purge(&content.repository).await? == Progress::More {}
        }
        Ok(Progress::Done)
    }

    async fn evict(&self, _: &Repository) -> Result<(), JobError> {
        self.cache.clear();
        Ok(())
    }
}

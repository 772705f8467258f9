//! Activity in a repository that only modules know of, such as changes to issues.

use std::sync::PoisonError;

use platform_db::{DbError, Statement};
use storage_node_api::Timestamp;

use crate::{Repositories, RepositoryKey};

/// Returns a query for the times of a module's latest changes in a repository.
pub type ActivitySource = fn(RepositoryKey) -> Statement;

impl Repositories {
    /// Registers a source of activity, for all clones of this service.
    pub fn add_activity_source(&self, source: ActivitySource) {
        let sources = self.activity_sources.write();
        sources.unwrap_or_else(PoisonError::into_inner).push(source);
    }

    /// Returns the latest time that any source reports, or else the epoch.
    #[boxed::future]
    pub async fn last_module_activity(&self, key: RepositoryKey) -> Result<Timestamp, DbError> {
        let sources = self
            .activity_sources
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let mut latest = Timestamp(0);
        for source in sources {
            let times: Vec<Timestamp> = self.db.fetch_all(source(key)).await?;
            latest = times.into_iter().fold(latest, Ord::max);
        }
        Ok(latest)
    }
}

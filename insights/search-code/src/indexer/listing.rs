//! Learns which repositories exist. Deleting, restoring and finishing an import are not in the feed.

use std::collections::HashMap;

use domain::RepositoryKey;
use platform_db::sql;
use storage_node_api::RepositoryId;

use super::{Indexer, Result};
use crate::limits::LIST_PAGE;

/// The number of repositories and a sum over their ids, which are random.
type Fingerprint = (i64, i64);

impl Indexer {
    /// Lists the repositories unless they are the same as last time.
    pub(super) async fn list_if_changed(&self, last: &mut Option<Fingerprint>) -> Result<()> {
        let select = sql!(
            "SELECT count(*) AS amount, CAST(coalesce(sum(id % 1000000007), 0) AS BIGINT) AS ids \
             FROM repositories WHERE state = 'active'"
        );
        let current = self.state.stale_forge.db.fetch_one(select).await?;
        if *last != Some(current) {
            self.list().await?;
            *last = Some(current);
        }
        Ok(())
    }

    /// Schedules the repositories that are new or gone.
    pub(super) async fn list(&self) -> Result<()> {
        let (mut all, mut after) = (HashMap::new(), RepositoryKey(-1));
        loop {
            let select = format!(
                "SELECT id, storage FROM repositories WHERE state || '' = 'active' AND id > $1 \
                 ORDER BY id LIMIT {LIST_PAGE}"
            );
            let page: Vec<(RepositoryKey, String)> =
                self.state.forge.db.fetch_all(sql!(select, after)).await?;
            for (key, storage) in &page {
                all.extend(storage.parse().map(|id: RepositoryId| (*key, id.slot())));
                after = *key;
            }
            if page.len() < LIST_PAGE {
                break;
            }
        }
        let index = self.open_index().await?;
        let indexed = self.blocking(move || Ok(index.repositories()?)).await?;
        self.change(|schedule| schedule.listed(&all, indexed));
        Ok(())
    }
}

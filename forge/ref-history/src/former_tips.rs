//! Reporting the old values of entries to maintenance, which keeps their objects.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::{DbError, Repositories};
use frontend_core::AppState;
use git_id::ObjectId;
use git_store::RefLog;
use runtime::Timestamp;
use storage_node_api::RepositoryId;

use crate::list::Filter;
use crate::store::RefHistory;
use crate::subject::history_key;

/// The history as the git store sees it, by the storage id of a repository.
#[derive(Debug)]
pub struct FormerTips {
    history: RefHistory,
    repositories: Repositories,
}

impl FormerTips {
    /// Creates the log.
    pub fn new(state: &AppState) -> Self {
        Self {
            history: RefHistory::new(state),
            repositories: state.forge.repositories.clone(),
        }
    }
}

#[async_trait]
impl RefLog for FormerTips {
    async fn former_tips(
        &self,
        repository: RepositoryId,
        since: Timestamp,
    ) -> Result<Vec<(ObjectId, Timestamp)>, DbError> {
        let Some(repository) = self
            .repositories
            .code_or_wiki_by_storage(repository)
            .await?
        else {
            return Ok(Vec::new());
        };
        let filter = Filter {
            since: Some(since),
            ..Filter::default()
        };
        let mut latest = HashMap::new();
        let scan = self
            .history
            .scan(history_key(&repository), &filter, |entry| {
                latest.extend(entry.old.id().map(|id| (id, entry.created)));
            });
        scan.await?;
        Ok(latest.into_iter().collect())
    }
}

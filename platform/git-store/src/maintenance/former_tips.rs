//! The objects that refs pointed to until recently.
//!
//! A cruft pack records when maintenance first found an object unreachable. That is too early if a
//! ref was restored to the object and moved away again between two runs, so pruning also consults
//! the changes of refs.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::DbError;
use git_id::ObjectId;
use storage_node_api::event::Kind;
use storage_node_api::limits::EVENT_PAGE;
use storage_node_api::order::{Answer, Query};
use storage_node_api::{ReadPoint, RepositoryId, Timestamp};

use super::error::MaintenanceError;
use super::maintainer::Maintainer;
use crate::{CacheError, GitStore};

/// The recorded changes of refs.
#[async_trait]
pub trait RefLog: Debug + Send + Sync {
    /// Returns each object that a ref of the repository was moved away from or deleted at, at `since`
    /// or later, with the time. An object may be listed several times.
    async fn former_tips(
        &self,
        repository: RepositoryId,
        since: Timestamp,
    ) -> Result<Vec<(ObjectId, Timestamp)>, DbError>;
}

impl GitStore {
    /// Installs the log whose objects maintenance keeps. Only the first call has an effect.
    pub fn set_ref_log(&self, log: Arc<dyn RefLog>) {
        self.ref_log.get_or_init(|| log);
    }
}

impl Maintainer {
    /// Returns the objects that refs have left at `since` or later, with the times.
    pub(super) async fn former_tips(
        &self,
        id: RepositoryId,
        since: Timestamp,
    ) -> Result<Vec<(ObjectId, Timestamp)>, MaintenanceError> {
        // The feed is read first, because a change leaves it only after it was relayed to the log.
        let mut tips = self.former_tips_in_feed(id, since).await?;
        if let Some(log) = self.ref_log.get() {
            tips.extend(log.former_tips(id, since).await?);
        }
        Ok(tips)
    }

    async fn former_tips_in_feed(
        &self,
        id: RepositoryId,
        since: Timestamp,
    ) -> Result<Vec<(ObjectId, Timestamp)>, CacheError> {
        let (slot, mut after, mut end, mut tips) = (id.slot(), 0, u64::MAX, Vec::new());
        while after < end {
            let query = Query::Events {
                slot,
                after,
                limit: EVENT_PAGE,
            };
            let read = self
                .cache
                .storage
                .read(slot, ReadPoint::Linearizable, query);
            let Answer::Events(page) = read.await? else {
                return Err(CacheError::UnexpectedResponse);
            };
            end = end.min(page.last);
            after = page.events.last().map_or(end, |event| event.sequence);
            for event in page.events {
                if let Kind::Pushed { changes, .. } = event.kind
                    && event.repository == id
                    && event.time >= since
                {
                    let old = changes.iter().filter_map(|change| change.old);
                    tips.extend(old.map(|old| (old, event.time)));
                }
            }
        }
        Ok(tips)
    }
}

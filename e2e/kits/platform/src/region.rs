//! A fake remote region around the frontends of a test: their requests run in read scopes, and their link can fail.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use storage_node_api::metadata::{ExecuteError, QueryError, Rows, Statement};
use storage_node_api::order::{Answer, Query, ReadError};
use storage_node_api::scope::{self, Location, Options, Reader, Readers};
use storage_node_api::{ReadPoint, Slot};
use tokio::sync::watch;

/// The state of the link to the home region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Link {
    /// Everything works.
    #[default]
    Up,
    /// Batches, and current queries outside a scope, wait until the state changes.
    Stalled,
    /// They fail, and scopes read offline.
    Cut,
}

/// The region. Its clones share the link.
#[derive(Clone, Debug, Default)]
pub struct Region(watch::Sender<Link>);

impl Region {
    /// Changes the state of the link.
    pub fn set(&self, link: Link) {
        self.0.send_replace(link);
    }

    async fn crosses(&self) -> bool {
        let mut link = self.0.subscribe();
        link.wait_for(|it| *it != Link::Stalled)
            .await
            .is_ok_and(|it| *it == Link::Up)
    }

    pub(crate) async fn before_query(&self, point: ReadPoint) -> Result<(), QueryError> {
        let is_served =
            point == ReadPoint::Stale || scope::current().is_some() || self.crosses().await;
        is_served.then_some(()).ok_or(QueryError::Unavailable)
    }

    pub(crate) async fn before_batch(&self) -> Result<(), ExecuteError> {
        let is_served = scope::require_unscoped().await && self.crosses().await;
        is_served.then_some(()).ok_or(ExecuteError::NoLeader)
    }
}

impl Readers for Region {
    fn reader(&self, _: Options) -> Arc<dyn Reader> {
        Arc::new(self.clone())
    }

    fn is_offline(&self) -> bool {
        *self.0.borrow() == Link::Cut
    }

    fn location(&self) -> Location {
        Location::Remote
    }
}

#[async_trait]
impl Reader for Region {
    async fn query(&self, _: ReadPoint, _: Statement) -> Result<Rows, QueryError> {
        unreachable!("the storage in memory serves its own reads")
    }

    async fn read(&self, _: Slot, _: ReadPoint, _: Query) -> Result<Answer, ReadError> {
        unreachable!("the storage in memory serves its own reads")
    }

    fn prepare(&self) {}

    fn rounds(&self) -> u32 {
        0
    }

    fn is_stale(&self) -> bool {
        self.is_offline()
    }

    fn offline_age(&self) -> Option<Duration> {
        self.is_offline().then_some(Duration::from_secs(5))
    }

    fn catch_up(&self) {}

    async fn is_ordered(&self) -> bool {
        true
    }

    async fn has_missed_content(&self) -> bool {
        false
    }
}

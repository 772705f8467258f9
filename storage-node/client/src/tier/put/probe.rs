//! Finds out early that a node in another region has stopped responding.
//!
//! A transfer may take seconds on a slow link, so its duration says little. An empty request on a separate
//! stream tells a slow node from one that is cut off.

use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use runtime::Clock;
use storage_node_api::NodeId;
use storage_node_api::content::Session;
use storage_node_api::node::{Node, NodeError};
use tokio::sync::mpsc;

use super::super::pace::Deadline;
use super::exchange::{Event, Report};

/// Watches the node of one exchange.
pub(super) struct Probe {
    pub(super) id: NodeId,
    pub(super) node: Arc<dyn Node>,
    pub(super) session: Session,
    pub(super) clock: Arc<dyn Clock>,
    /// The pause before each request. Most exchanges end during the first one.
    pub(super) interval: Duration,
    /// How long one request may take.
    pub(super) timeout: Duration,
    pub(super) reports: mpsc::Sender<Report>,
}

impl Probe {
    /// Reports the node as late if it stops responding while the put waits. It never returns.
    pub(super) async fn run(self) -> Infallible {
        loop {
            self.clock.sleep(self.interval).await;
            if self.reports.is_closed() {
                break;
            }
            if !self.responds().await {
                let (node, event) = (self.id, Event::Late);
                // The put may have returned meanwhile.
                drop(self.reports.send(Report { node, event }).await);
                break;
            }
        }
        pending().await
    }

    /// Any response counts, even an error.
    async fn responds(&self) -> bool {
        let deadline = Deadline::after(&self.clock, self.timeout);
        let request = self.node.presence(&self.session, &[]);
        !matches!(
            deadline.within(self.timeout, request).await,
            None | Some(Err(NodeError::Unreachable { .. } | NodeError::Silent { .. }))
        )
    }
}

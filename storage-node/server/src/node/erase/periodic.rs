//! Erases deleted SQL rows and old log entries without a request.
//!
//! Each pass erases only what had been applied an interval earlier, so a member that is less far behind needs no snapshot, and
//! no retry needs a stored result. After the pass that covers the last write, an idle node does nothing.

use std::sync::{Arc, Weak};

use super::super::StorageNode;
use super::databases::Positions;

pub(in crate::node) async fn run(node: Weak<StorageNode>) {
    let mut erased = Positions::new();
    while let Some(strong) = node.upgrade() {
        let interval = strong.parts.erasures.interval;
        if interval.is_zero() {
            return;
        }
        let applied = strong.groups().into_iter();
        let applied = applied.filter_map(|(id, group)| Some((id, group.status().applied?)));
        let positions = Positions::from_iter(applied);
        let clock = Arc::clone(&strong.parts.runtime.clock);
        drop(strong);
        clock.sleep(interval).await;
        if positions != erased
            && let Some(strong) = node.upgrade()
        {
            strong.erase_rows_and_entries(&positions).await;
            erased = positions;
        }
    }
}

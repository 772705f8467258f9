//! Copies several items at once.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use integrations_sources::registries::Task;

use super::copy::{Copier, Done};
use super::items::Pending;
use crate::limits::PARALLEL_REQUESTS;
use crate::run::{Result, Stop};

/// Returns a key that items share if they change the same version or share layers. Those run in their order.
fn lane(item: &Pending) -> &str {
    match &item.task {
        Task::File(file) if matches!(item.kind.as_str(), "conan" | "maven") => {
            file.path.rsplit_once('/').unwrap_or_default().0
        }
        Task::Image(_) => item.name.split([':', '@']).next().unwrap_or_default(),
        Task::DistTag { name, .. } | Task::Deprecation { name, .. } | Task::State { name, .. } => {
            name
        }
        _ => &item.name,
    }
}

impl Copier<'_> {
    /// Returns the results of the items that were started. None starts after `deadline` or after a temporary error.
    pub(super) async fn copy_all<'i>(
        &self,
        items: &'i [Pending],
        deadline: Duration,
    ) -> Vec<(&'i Pending, Result<Done>)> {
        let (mut lanes, is_stopped) = (BTreeMap::<_, Vec<_>>::new(), AtomicBool::new(false));
        for item in items {
            lanes.entry(lane(item)).or_default().push(item);
        }
        let lanes = Vec::from_iter(
            lanes
                .into_values()
                .map(|it| self.copy_lane(it, deadline, &is_stopped)),
        );
        stream::iter(lanes)
            .buffer_unordered(PARALLEL_REQUESTS)
            .concat()
            .await
    }

    async fn copy_lane<'i>(
        &self,
        items: Vec<&'i Pending>,
        deadline: Duration,
        is_stopped: &AtomicBool,
    ) -> Vec<(&'i Pending, Result<Done>)> {
        let mut results = Vec::new();
        for item in items {
            if is_stopped.load(Relaxed) {
                break;
            }
            let result = Box::pin(self.copy(item)).await;
            if !matches!(result, Ok(_) | Err(Stop::Permanent(_)))
                || self.publisher.runtime().clock.monotonic() >= deadline
            {
                is_stopped.store(true, Relaxed);
            }
            results.push((item, result));
        }
        results
    }
}

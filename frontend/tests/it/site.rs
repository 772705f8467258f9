//! Starts forges that also serve the pages of repositories, the dashboard and profiles.

use std::sync::Arc;

use frontend_code::CodeModule;
use frontend_core::config::Config;
use frontend_home::HomeModule;
use frontend_purge::PurgeModule;
use platform_testkit::forge::Builder;
use platform_testkit::{TestForge, manual_clock};
use runtime::ManualClock;
use storage_node_api::Storage;

fn builder() -> Builder {
    TestForge::builder().modules(|_| vec![Box::new(CodeModule), Box::new(HomeModule)])
}

pub(crate) async fn start() -> TestForge {
    builder().start().await
}

pub(crate) async fn start_with(change: impl FnOnce(&mut Config)) -> TestForge {
    builder().start_with(change).await
}

pub(crate) async fn start_on(
    storage: Arc<dyn Storage>,
    change: impl FnOnce(&mut Config),
) -> TestForge {
    builder().storage(storage).start_with(change).await
}

/// Starts a forge that also serves the maintenance extent `drop`.
pub(crate) async fn start_with_purges(storage: Arc<dyn Storage>) -> TestForge {
    let builder = TestForge::builder().storage(storage).modules(|state| {
        let purges = PurgeModule::new(state, Vec::new(), None, None);
        vec![Box::new(CodeModule), Box::new(purges)]
    });
    builder.start().await
}

pub(crate) async fn start_with_manual_clock() -> (TestForge, ManualClock) {
    let (runtime, clock) = manual_clock();
    (builder().runtime(runtime).start().await, clock)
}

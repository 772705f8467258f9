//! The work that a frontend does besides serving requests.

use frontend_core::{AppState, Module};
use futures_util::future::join_all;

use crate::limits::{DISK_INTERVAL, FLUSH_INTERVAL};

/// Runs until the future is dropped.
pub(crate) async fn run(state: &AppState, modules: &[Box<dyn Module>]) {
    let periodic = async {
        loop {
            flush(modules).await;
            state.runtime.clock.sleep(FLUSH_INTERVAL).await;
        }
    };
    tokio::join!(
        periodic,
        balance_disk(state),
        crate::residency::caches::watch(state),
        join_all(modules.iter().map(|module| module.run_background())),
        state.forge.audit.run(),
        state.forge.db.follow_windows(),
        state.git.run_maintenance(),
        state.forge.blobs.run_cache_eviction()
    );
}

/// Keeps the caches and indexes within the disk budget.
async fn balance_disk(state: &AppState) {
    loop {
        let disk = state.config.disk.clone();
        // It fails only at shutdown, or by a panic that is logged.
        let _ = runtime::run_blocking(&*state.runtime.tasks, "balance the disk", move || {
            disk.balance(0)
        })
        .await;
        state.runtime.clock.sleep(DISK_INTERVAL).await;
    }
}

/// Writes what the modules have gathered in memory.
pub(crate) async fn flush(modules: &[Box<dyn Module>]) {
    for module in modules {
        module.flush().await;
    }
}

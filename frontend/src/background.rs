//! The work that a frontend does besides serving requests.

use frontend_core::error::error_chain;
use frontend_core::{AppState, Module};
use futures_util::future::join_all;
use platform_jobs::Worker;
use tokio_util::sync::CancellationToken;

use crate::limits::{DISK_INTERVAL, FLUSH_INTERVAL};
use crate::schema::Migrator;

/// Runs until the future is dropped.
pub(crate) async fn run(state: &AppState, modules: &[Box<dyn Module>], migrator: &Migrator) {
    let periodic = async {
        loop {
            flush(modules).await;
            // The reconciler is a cron job, but jobs wait for the storage nodes' upgrade.
            if !migrator.is_ready()
                && let Err(error) = state.forge.reconcile().await
            {
                tracing::warn!(error = %error_chain(&*error), "the reconciler failed");
            }
            state.runtime.clock.sleep(FLUSH_INTERVAL).await;
        }
    };
    tokio::join!(
        periodic,
        balance_disk(state),
        crate::residency::caches::watch(state),
        join_all(modules.iter().map(|module| module.run_background())),
        state.forge.audit.run(),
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

/// Runs jobs from when their tables exist until `shutdown` is cancelled.
pub(crate) async fn run_jobs(worker: &Worker, migrator: &Migrator, shutdown: CancellationToken) {
    if shutdown
        .run_until_cancelled(migrator.finish())
        .await
        .is_some()
    {
        worker.run(shutdown).await;
    }
}

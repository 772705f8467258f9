//! The work that a frontend does besides serving requests.

use frontend_core::error::error_chain;
use frontend_core::{AppState, Module};

use crate::limits::FLUSH_INTERVAL;
use crate::schema::Migrator;

/// Runs until the future is dropped.
pub(crate) async fn run(state: &AppState, modules: &[Box<dyn Module>], migrator: &Migrator) {
    let periodic = async {
        loop {
            flush(modules).await;
            reconcile(state).await;
            state.runtime.clock.sleep(FLUSH_INTERVAL).await;
        }
    };
    tokio::join!(periodic, migrator.finish(), state.git.run_maintenance());
}

/// Writes what the modules have gathered in memory.
pub(crate) async fn flush(modules: &[Box<dyn Module>]) {
    for module in modules {
        module.flush().await;
    }
}

/// Finishes interrupted work. Every step is idempotent, so every frontend may run it.
async fn reconcile(state: &AppState) {
    if let Err(error) = state.forge.repositories.reconcile().await {
        tracing::warn!(error = %error_chain(&error), "the repository reconciler failed");
    }
    if let Err(error) = state.forge.lfs.reconcile().await {
        tracing::warn!(error = %error_chain(&error), "the LFS reconciler failed");
    }
    if let Err(error) = state.forge.tokens.sweep_sessions().await {
        tracing::warn!(error = %error_chain(&error), "cannot delete expired sessions");
    }
}

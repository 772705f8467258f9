//! Migrations of the platform and the modules.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use frontend_core::{AppState, Module};
use platform_db::{DbError, Schema, scope};
use runtime::Clock;
use storage_node_api::metadata::MigrateError;

use crate::limits::MIGRATION_REPORT_INTERVAL;

/// The schemas that modules build on, in order.
const PLATFORM: &[Schema] = &[
    platform_db::SCHEMA,
    platform_jobs::SCHEMA,
    platform_blobs::SCHEMA,
    frontend_ui::form::SCHEMA,
];

/// A failure to prepare the database.
#[derive(Debug, thiserror::Error)]
pub enum SchemaError {
    /// A module's tables could not be brought up to date.
    #[error("migrate the tables of {0}")]
    Migrate(&'static str, #[source] MigrateError),
    /// The encryption key of a new installation could not be recorded.
    #[error("record the encryption key")]
    EncryptionKey(#[from] DbError),
    /// The stored settings could not be read.
    #[error("read the stored settings")]
    Settings(#[source] DbError),
}

/// Returns the schemas of the platform and of `modules`, in the order in which they are migrated.
pub(crate) fn list(modules: &[Box<dyn Module>]) -> Arc<[Schema]> {
    let of_modules = modules.iter().filter_map(|module| module.schema());
    PLATFORM.iter().copied().chain(of_modules).collect()
}

/// Applies every missing migration.
pub(crate) async fn migrate(state: &AppState, schemas: &[Schema]) -> Result<(), SchemaError> {
    let forge = &state.forge;
    migrate_module(state, "accounts and repositories", forge.migrate()).await?;
    // An installation that can be read offline is not new.
    if scope::offline_age().is_none() {
        forge.secrets.initialize().await?;
    }
    for schema in schemas {
        migrate_module(state, schema.module, forge.db.migrate(schema)).await?;
    }
    if let Err(error) = forge.automations.start_reconciling().await {
        tracing::warn!(%error, "cannot record existing automations, leaving it to their job");
    }
    Ok(())
}

/// Awaits a module's migrations, and logs while they take long.
async fn migrate_module(
    state: &AppState,
    module: &'static str,
    migration: impl Future<Output = Result<(), MigrateError>>,
) -> Result<(), SchemaError> {
    let report = |time: Duration| {
        tracing::info!(module, seconds = time.as_secs(), "migrating the database");
    };
    let result = report_while_pending(&*state.runtime.clock, migration, report).await;
    result.map_err(|source| SchemaError::Migrate(module, source))
}

/// Awaits `work`, and calls `report` at intervals with the time that it has taken so far.
async fn report_while_pending<T>(
    clock: &dyn Clock,
    work: impl Future<Output = T>,
    mut report: impl FnMut(Duration),
) -> T {
    let (mut work, start) = (pin!(work), clock.monotonic());
    loop {
        tokio::select! {
            biased;
            result = &mut work => return result,
            () = clock.sleep(MIGRATION_REPORT_INTERVAL) => {
                report(clock.monotonic().saturating_sub(start));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use runtime::Runtime;

    use super::{MIGRATION_REPORT_INTERVAL as INTERVAL, report_while_pending};

    #[tokio::test]
    async fn only_a_slow_migration_is_reported_and_at_each_interval() {
        for (duration, expected) in [
            (INTERVAL / 2, vec![]),
            (INTERVAL * 3, vec![INTERVAL, INTERVAL * 2]),
        ] {
            let (runtime, clock) = Runtime::simulated(1);
            let (work, mut reports) = (runtime.clock.sleep(duration), Vec::new());
            let report = |time| reports.push(time);
            let mut waiting = Box::pin(report_while_pending(&*runtime.clock, work, report));
            while (&mut waiting).now_or_never().is_none() {
                clock.advance(INTERVAL / 2);
            }
            drop(waiting);
            assert_eq!(reports, expected);
        }
    }
}

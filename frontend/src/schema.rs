//! Migrations of the platform and the modules.
//!
//! Their tables need machine version 14. During a rolling upgrade frontends are replaced before the
//! last storage node, so a frontend serves what it can and migrates once the version has risen.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use frontend_core::api::ApiError;
use frontend_core::error::error_chain;
use frontend_core::request::drain_body;
use frontend_core::{AppState, Module};
use http::StatusCode;
use platform_db::{DbError, Schema, scope};
use runtime::Clock;
use storage_node_api::metadata::MigrateError;
use tokio::sync::watch;

use crate::limits::{MIGRATION_REPORT_INTERVAL, MIGRATION_RETRY, MIGRATION_WAIT};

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

/// Applies migrations and tracks whether all are applied.
#[derive(Debug)]
pub(crate) struct Migrator {
    state: Arc<AppState>,
    pub(crate) schemas: Vec<Schema>,
    is_ready: watch::Sender<bool>,
}

impl Migrator {
    pub(crate) fn new(state: &Arc<AppState>, modules: &[Box<dyn Module>]) -> Self {
        let of_modules = modules.iter().filter_map(|module| module.schema());
        Self {
            state: Arc::clone(state),
            schemas: PLATFORM.iter().copied().chain(of_modules).collect(),
            is_ready: watch::Sender::new(false),
        }
    }

    /// Applies every migration that the cluster's machine version allows.
    pub(crate) async fn migrate(&self) -> Result<(), SchemaError> {
        let module = "accounts and repositories";
        let migrated = self.logged(module, self.state.forge.migrate()).await;
        migrated.map_err(|source| SchemaError::Migrate(module, source))?;
        // An installation that can be read offline is not new.
        if scope::offline_age().is_none() {
            self.state.forge.secrets.initialize().await?;
        }
        self.migrate_modules().await?;
        if !*self.is_ready.borrow() {
            tracing::info!("packages and jobs start when all storage nodes are upgraded");
        }
        Ok(())
    }

    async fn migrate_modules(&self) -> Result<(), SchemaError> {
        for schema in &self.schemas {
            let migration = self.state.forge.db.migrate(schema);
            match self.logged(schema.module, migration).await {
                Ok(()) => {}
                Err(MigrateError::UpgradePending) => return Ok(()),
                Err(source) => return Err(SchemaError::Migrate(schema.module, source)),
            }
        }
        if let Err(error) = self.state.forge.automations.start_reconciling().await {
            tracing::warn!(%error, "cannot record existing automations, leaving it to their job");
        }
        self.is_ready.send_replace(true);
        Ok(())
    }

    /// Awaits a module's migrations, and logs while they take long.
    async fn logged<T>(&self, module: &str, migration: impl Future<Output = T>) -> T {
        let report = |time: Duration| {
            tracing::info!(module, seconds = time.as_secs(), "migrating the database");
        };
        report_while_pending(&*self.state.runtime.clock, migration, report).await
    }

    /// Returns whether every migration is applied.
    pub(crate) fn is_ready(&self) -> bool {
        *self.is_ready.borrow()
    }

    /// Retries until every migration is applied.
    pub(crate) async fn finish(&self) {
        while !*self.is_ready.borrow() {
            self.state.runtime.clock.sleep(MIGRATION_RETRY).await;
            if let Err(error) = self.migrate_modules().await {
                tracing::warn!(error = %error_chain(&error), "migration failed, retrying");
            }
        }
    }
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

/// Middleware for routes that need their module's tables.
pub(crate) async fn require_tables(
    State(migrator): State<Arc<Migrator>>,
    request: Request,
    next: Next,
) -> Response {
    if !*migrator.is_ready.borrow() {
        let (mut is_ready, runtime) = (migrator.is_ready.subscribe(), &migrator.state.runtime);
        let is_ready = tokio::select! {
            _ = is_ready.wait_for(|is_ready| *is_ready) => true,
            () = runtime.clock.sleep(MIGRATION_WAIT) => false,
        };
        if !is_ready {
            let (parts, body) = request.into_parts();
            drain_body(&parts.headers, body, runtime).await;
            let message = "this feature is available once all storage nodes are upgraded";
            return ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message).into_response();
        }
    }
    next.run(request).await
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

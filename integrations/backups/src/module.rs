use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use backup::Location;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use platform_db::{DbError, ReadPoint, Schema};
use platform_outbound::Password;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use runtime::Timestamp;

use crate::history::{self, Run};
use crate::{Config, routes};

const METRICS_INTERVAL: Duration = Duration::from_secs(10);

/// The module of scheduled backups.
#[derive(Clone, Debug)]
pub struct BackupsModule(Arc<Backups>);

#[derive(Debug)]
pub(crate) struct Backups {
    pub(crate) state: Arc<AppState>,
    pub(crate) config: Config,
    pub(crate) location: Option<Location>,
    pub(crate) environment: Vec<(String, Password)>,
    started: Timestamp,
    age: Gauge,
    overdue: Gauge,
    failed: Gauge,
}

impl Backups {
    /// Returns when the time without a backup began.
    fn unprotected_since(&self, runs: &[Run]) -> Timestamp {
        history::last_success(runs)
            .or(runs.last().map(|it| it.started))
            .unwrap_or(self.started)
    }

    /// Returns whether two scheduled times have passed without a backup.
    pub(crate) fn is_overdue(&self, runs: &[Run]) -> bool {
        let next = |time| self.config.schedule.next_after(time);
        self.location.is_some()
            && next(self.unprotected_since(runs))
                .and_then(next)
                .is_none_or(|it| it < self.state.forge.db.now())
    }
}

impl BackupsModule {
    /// Creates the module. `environment` holds the object store's options from variables.
    pub fn new(
        state: &Arc<AppState>,
        config: Config,
        environment: Vec<(String, String)>,
    ) -> Result<Self, String> {
        Ok(Self(Arc::new(Backups {
            state: Arc::clone(state),
            location: config.location()?,
            config,
            environment: environment
                .into_iter()
                .map(|(name, value)| (name, Password(value)))
                .collect(),
            started: state.forge.db.now(),
            age: Gauge::default(),
            overdue: Gauge::default(),
            failed: Gauge::default(),
        })))
    }

    /// Returns whether this frontend schedules backups, and a recent one exists.
    #[boxed::future]
    pub async fn is_current(&self) -> Result<bool, DbError> {
        let runs = history::runs(&self.0.state.forge.db).await?;
        Ok(self.0.location.is_some()
            && history::last_success(&runs).is_some()
            && !self.0.is_overdue(&runs))
    }
}

#[async_trait]
impl Module for BackupsModule {
    fn schema(&self) -> Option<Schema> {
        Some(history::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        routes::api().layer(extension(self.0.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        routes::pages().layer(extension(self.0.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        vec![
            NavigationEntry::new(NavigationArea::Administration, "Backups", routes::PATH)
                .order(86)
                .icon(frontend_ui::icons::LuArchive),
        ]
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        if self.0.location.is_some() {
            registry.schedule(self.0.config.schedule.clone(), self.0.clone(), Backups::run);
        }
    }

    fn register_metrics(&self, registry: &mut Registry) {
        // Without a schedule, an age of 0 would look like a fresh backup.
        if self.0.location.is_some() {
            registry.register(
                "devflow_backup_age_seconds",
                "Time since the newest scheduled backup began, or since 1970 if there is none",
                self.0.age.clone(),
            );
            registry.register(
                "devflow_backup_overdue",
                "Whether two scheduled times have passed without a backup",
                self.0.overdue.clone(),
            );
            registry.register(
                "devflow_backup_failed",
                "Whether the last finished run had an error",
                self.0.failed.clone(),
            );
        }
    }

    async fn run_background(&self) {
        let (backups, mut runs) = (&self.0, Vec::new());
        let db = backups.state.forge.db.at(ReadPoint::Stale);
        while backups.location.is_some() {
            // While the database cannot be read, the last known backup keeps ageing.
            runs = history::runs(&db).await.unwrap_or(runs);
            backups.age.set(
                db.now()
                    .since(history::last_success(&runs).unwrap_or(Timestamp(0)))
                    .as_secs()
                    .cast_signed(),
            );
            backups.overdue.set(backups.is_overdue(&runs).into());
            backups.failed.set(
                runs.iter()
                    .find(|it| it.finished.is_some())
                    .is_some_and(|it| it.error.is_some())
                    .into(),
            );
            db.runtime().clock.sleep(METRICS_INTERVAL).await;
        }
    }
}

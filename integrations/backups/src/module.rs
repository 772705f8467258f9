use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use backup::{Holders, Location};
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use platform_db::{DbError, ReadPoint, Schema};
use platform_outbound::Password;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use runtime::Timestamp;

use crate::alert::Level;
use crate::history::{self, Run};
use crate::lost::{self, Search};
use crate::run::Task;
use crate::{Config, KeyError, routes};

const METRICS_INTERVAL: Duration = Duration::from_secs(10);

/// The module of scheduled backups.
#[derive(Clone, Debug)]
pub struct BackupsModule(Arc<Backups>);

#[derive(Debug)]
pub(crate) struct Backups {
    pub(crate) state: Arc<AppState>,
    pub(crate) config: Config,
    pub(crate) location: Option<Location>,
    /// The name under which the runs at that location are recorded.
    pub(crate) destination: String,
    /// The options of the object store, of which later ones override earlier ones.
    pub(crate) options: Vec<(String, Password)>,
    search: Option<Arc<Search>>,
    started: Timestamp,
    age: Gauge,
    overdue: Gauge,
    failed: Gauge,
}

impl Backups {
    /// Returns the runs of the present destination. A frontend without one gets those of the destination last used.
    pub(crate) async fn runs(&self) -> Result<Vec<Run>, DbError> {
        let db = &self.state.forge.db;
        if self.location.is_some() {
            return history::runs(db, &self.destination).await;
        }
        let mut runs = history::all_runs(db).await?;
        let last = runs.first().and_then(|it| it.destination.clone());
        runs.retain(|it| it.destination == last);
        Ok(runs)
    }

    pub(crate) fn warning(&self, runs: &[Run]) -> Option<String> {
        self.location.as_ref()?;
        match self.status(runs) {
            Some(status) if status.level != Level::Working => Some(status.text),
            _ if self.config.lacks_key_choice() => Some(format!(
                "Scheduled backups have a configuration error: {}.",
                KeyError::Undecided
            )),
            _ => None,
        }
    }

    /// Keeps the metrics up to date, and reports backups that become overdue.
    async fn watch(&self) {
        let (db, mut runs) = (self.state.forge.db.at(ReadPoint::Stale), Vec::new());
        loop {
            // While the database cannot be read, the last known backup keeps ageing.
            runs = history::runs(&db, &self.destination).await.unwrap_or(runs);
            let newest = history::last_success(&runs).unwrap_or(Timestamp(0));
            self.age.set(db.now().since(newest).as_secs().cast_signed());
            self.overdue.set(self.is_overdue(&runs).into());
            let last = runs.iter().find(|it| it.finished.is_some());
            self.failed
                .set(last.is_some_and(|it| it.error.is_some()).into());
            if let Err(error) = self.alert_if_changed(&db, &runs).await {
                tracing::debug!(%error, "cannot report the state of the backups");
            }
            db.runtime().clock.sleep(METRICS_INTERVAL).await;
        }
    }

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
    /// Creates the module. `environment` holds the object store's options from variables. Without `holders`, it does not
    /// search for lost content.
    pub fn new(
        state: &Arc<AppState>,
        config: Config,
        environment: Vec<(String, String)>,
        holders: Option<Arc<dyn Holders>>,
    ) -> Result<Self, String> {
        let location = config.location()?;
        let environment = environment.into_iter();
        let mut options = Vec::from_iter(environment.map(|(name, value)| (name, Password(value))));
        options.extend(config.options.clone());
        let destination = location.as_ref().map(|it| destination_name(it, &options));
        let search = holders.map(|holders| Search {
            forge: state.forge.clone(),
            holders,
            last: (0, Timestamp(0)).into(),
        });
        Ok(Self(Arc::new(Backups {
            search: search.map(Arc::new),
            state: Arc::clone(state),
            destination: destination.unwrap_or_default(),
            location,
            config,
            options,
            started: state.forge.db.now(),
            age: Gauge::default(),
            overdue: Gauge::default(),
            failed: Gauge::default(),
        })))
    }

    /// Returns whether this frontend schedules backups, and a recent one exists that can be restored.
    #[boxed::future]
    pub async fn is_current(&self) -> Result<bool, DbError> {
        let runs = self.0.runs().await?;
        Ok(self.0.location.is_some()
            && !self.0.config.lacks_key_choice()
            && history::last_success(&runs).is_some()
            && !self.0.is_overdue(&runs))
    }

    /// Returns a sentence about lost content, and one about what is wrong with the backups that this frontend schedules.
    #[boxed::future]
    pub async fn warning(&self) -> Result<Option<String>, DbError> {
        let lost = lost::listed(&self.0.state.forge.db).await?;
        let lost = lost
            .split_first()
            .map(|(first, others)| match others.len() {
                0 => format!("Content is lost: {first}."),
                count => format!("Content is lost: {first}, and {count} more."),
            });
        let sentences = lost
            .into_iter()
            .chain(self.0.warning(&self.0.runs().await?));
        Ok(sentences.reduce(|first, second| format!("{first} {second}")))
    }
}

/// Returns a name that differs between destinations. Buckets of one name can be on several servers.
fn destination_name(location: &Location, options: &[(String, Password)]) -> String {
    let is_endpoint = |name: &str| {
        let name = name.to_ascii_lowercase();
        name.ends_with("endpoint")
            || name.ends_with("endpoint_url")
            || name.ends_with("account_name")
    };
    match (location, options.iter().rfind(|it| is_endpoint(&it.0))) {
        (Location::Directory(path), _) => {
            let path = std::path::absolute(path).unwrap_or_else(|_| path.clone());
            PathBuf::from_iter(path.components()).display().to_string()
        }
        // An address may begin with credentials.
        (_, Some((_, server))) => {
            let server = server.0.rsplit('@').next().unwrap_or_default();
            format!("{location} at {server}")
        }
        (_, None) => location.to_string(),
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
        if let Some(search) = &self.0.search {
            search.register(registry);
        }
        if self.0.location.is_some() {
            registry.schedule(self.0.config.schedule.clone(), self.0.clone(), Backups::run);
        }
    }

    fn register_metrics(&self, registry: &mut Registry) {
        // Without a schedule, an age of 0 would look like a fresh backup.
        if self.0.location.is_some() {
            registry.register(
                "devflow_backup_age_seconds",
                "Time since the newest scheduled backup at this destination began, or since 1970 if there is none",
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
        if self.0.location.is_none() {
            return;
        }
        if self.0.config.lacks_key_choice() {
            tracing::warn!("{}", KeyError::Undecided);
        }
        let assign = async {
            if let Err(error) = Arc::clone(&self.0).run_on_thread(Task::AssignRuns).await {
                tracing::warn!(%error, "cannot match the recorded backups with the destination");
            }
        };
        tokio::join!(assign, self.0.watch());
    }
}

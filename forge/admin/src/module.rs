//! The module: routes, jobs, the quota check and navigation.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::accounts::OwnedData;
use domain::permissions::Audience;
use domain::quotas::QUOTA_ROWS;
use frontend_core::cluster::ClusterSource;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons::{
    LuActivity, LuBookMarked, LuBuilding2, LuGauge, LuHardDrive, LuListChecks, LuLock,
    LuScrollText, LuServer, LuUsers,
};
use git_store::PushCheck;
use platform_db::Schema;
use platform_jobs::{Registry, Schedule};

use crate::cluster::Cluster;
use crate::limits::{SAMPLE_INTERVAL, SIZE_SWEEP_INTERVAL};
use crate::quotas::push::{GitQuota, MeasureSizes};
use crate::schema::{ACCOUNT_ROWS, SCHEMA};
use crate::storage::reclaim::Reclaimer;
use crate::storage::sample::TakeSample;
use crate::{api, audit, pages, quotas, reference, storage};

/// The administration module.
#[derive(Debug)]
pub struct AdminModule {
    state: Arc<AppState>,
    cluster: Cluster,
    warnings: pages::Warnings,
    git_quota: Arc<GitQuota>,
    reclaimer: Arc<Reclaimer>,
}

impl AdminModule {
    /// Creates the module, without a source for the cluster's state.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self {
            state: Arc::clone(state),
            cluster: Cluster::default(),
            reclaimer: Reclaimer::new(state),
            warnings: pages::Warnings::default(),
            git_quota: Arc::new(GitQuota::new(state.forge.quotas.clone())),
        }
    }

    /// Sets the warnings about the server's configuration that the overview shows.
    #[must_use]
    pub fn with_warnings(mut self, warnings: &[String]) -> Self {
        self.warnings.fixed = warnings.into();
        self
    }

    /// Adds a check to the overview.
    #[must_use]
    pub fn with_check(mut self, check: Arc<dyn pages::SiteCheck>) -> Self {
        self.warnings.checks.push(check);
        self
    }

    /// Shows on the overview what is still to set up.
    pub fn with_checklist(mut self, checklist: Arc<dyn frontend_core::site::Checklist>) -> Self {
        self.warnings.checklist = Some(checklist);
        self
    }

    /// Sets the source of the cluster's state.
    #[must_use]
    pub fn with_cluster(mut self, source: Arc<dyn ClusterSource>) -> Self {
        self.cluster = Cluster(Some(source));
        self
    }
}

#[async_trait]
impl Module for AdminModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .merge(audit::api::routes())
            .merge(quotas::api::routes())
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .merge(audit::page::routes())
            .merge(quotas::page::routes())
            .merge(storage::page::routes())
            .merge(reference::routes())
            .layer(extension(self.warnings.clone()))
            .layer(extension(self.reclaimer.clone()))
            .layer(extension(self.cluster.clone()))
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![self.git_quota.clone()]
    }

    fn register_jobs(&self, jobs: &mut Registry) {
        let forge = &self.state.forge;
        self.state.config.audit.register_job(&forge.db, jobs);
        jobs.schedule(
            Schedule::every(SIZE_SWEEP_INTERVAL),
            forge.quotas.clone(),
            MeasureSizes::run,
        );
        let context = (forge.clone(), self.cluster.clone());
        jobs.schedule(Schedule::every(SAMPLE_INTERVAL), context, TakeSample::run);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![QUOTA_ROWS, ACCOUNT_ROWS]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        use NavigationArea::{Administration, Footer, OrganizationSettings, UserSettings};
        let site = [
            (10, "Overview", "/-/admin", LuGauge),
            (20, "Users", "/-/admin/users", LuUsers),
            (30, "Organisations", "/-/admin/orgs", LuBuilding2),
            (35, "Reserved names", "/-/admin/reserved-names", LuLock),
            (36, "Bound names", "/-/admin/bound-names", LuLock),
            (40, "Repositories", "/-/admin/repos", LuBookMarked),
            (70, "Audit log", "/-/admin/audit", LuScrollText),
            (75, "Jobs", "/-/admin/jobs", LuListChecks),
            (77, "Load", "/-/admin/load", LuActivity),
            (80, "Cluster", "/-/admin/cluster", LuServer),
            (85, "Storage", "/-/admin/storage", LuHardDrive),
        ];
        let user = [
            (80, "Storage", "/user/settings/usage", LuHardDrive),
            (85, "Security log", "/user/settings/audit", LuScrollText),
        ];
        let usage = (80, "Storage", "/settings/usage", LuHardDrive);
        let log = (85, "Audit log", "/settings/audit", LuScrollText);
        let entry = |area, (order, label, path, icon)| {
            NavigationEntry::new(area, label, path)
                .order(order)
                .icon(icon)
        };
        let mut entries = vec![
            entry(OrganizationSettings, usage).audience(Audience::Billing),
            entry(OrganizationSettings, log),
            NavigationEntry::new(Footer, "API", reference::PATH),
        ];
        entries.extend(site.map(|link| entry(Administration, link)));
        entries.extend(user.map(|link| entry(UserSettings, link)));
        entries
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("admin.css"))]
    }

    async fn prepare(&self) -> Result<(), platform_db::DbError> {
        self.state.forge.accounts.refresh_reservations().await
    }

    async fn run_background(&self) {
        if let Some(cluster) = &self.cluster.0 {
            self.reclaimer.run(&**cluster).await;
        }
    }

    async fn flush(&self) {
        self.git_quota.measure_pushed().await;
    }
}

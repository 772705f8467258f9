//! Purges, which remove leaked commits and files from a repository and its forks for good.
//!
//! A purge has one *target* for each repository. The job in [`job`] drops the objects of each, has every frontend evict
//! its caches, and then has the storage nodes erase what was deleted. Other modules take part through
//! [`ContentPurgeStep`]. Their removal and the eviction form a *round*, which is repeated for the sake of work that was in
//! progress. The *leak* is what the administrator named. It is blocked afterwards, unlike the history that was only dropped with it.
//!
//! A purge never changes a user's branch or tag, and never touches the parent of a fork.

mod api;
mod cleanup;
mod commands;
mod error;
mod evictions;
mod job;
mod leak;
mod limits;
mod objects;
mod pages;
mod preview;
mod push_check;
mod schema;
mod start;
mod status;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::Repository;
use domain::repositories::PurgeStep;
use frontend_core::cluster::ClusterSource;
use frontend_core::content_purge::{ContentPurgeStep, FindingSource};
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use git_store::PushCheck;
use platform_db::{Db, DbError, Schema};
use platform_jobs::Registry;

/// The module of purges. Cheap to clone.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct PurgeModule {
    state: Arc<AppState>,
    db: Db,
    steps: Arc<[Arc<dyn ContentPurgeStep>]>,
    cluster: Option<Arc<dyn ClusterSource>>,
    findings: Option<Arc<dyn FindingSource>>,
    follower: Arc<tokio::sync::Mutex<evictions::Follower>>,
}

impl PurgeModule {
    /// Creates the module with the steps of all others. `cluster` is `None` only for storage without files.
    pub fn new(
        state: &Arc<AppState>,
        steps: Vec<Arc<dyn ContentPurgeStep>>,
        cluster: Option<Arc<dyn ClusterSource>>,
        findings: Option<Arc<dyn FindingSource>>,
    ) -> Self {
        let forge = &state.forge;
        forge.lfs.set_blocks(objects::blocked_lfs_query);
        state
            .purges
            .get_or_init(|| Arc::new(start::Starter(forge.clone())));
        Self {
            state: Arc::clone(state),
            db: forge.db.clone(),
            steps: steps.into(),
            cluster,
            findings,
            follower: Arc::default(),
        }
    }

    /// Returns the steps that apply to a repository or a wiki.
    fn steps_for(&self, repository: &Repository) -> Vec<Arc<dyn ContentPurgeStep>> {
        let steps = self.steps.iter().filter(|it| it.applies_to(repository));
        steps.cloned().collect()
    }
}

#[async_trait]
impl Module for PurgeModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let area = NavigationArea::RepositorySettings;
        let entry = NavigationEntry::new(area, "Purge content", "/settings/purges");
        vec![entry.order(90).icon(icons::LuEraser)]
    }

    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        vec![Arc::new(push_check::PurgeCheck(Arc::downgrade(
            &self.state,
        )))]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::run_job);
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Cleanup(self.db.clone()))]
    }

    async fn prepare(&self) -> Result<(), DbError> {
        Box::pin(self.evict_at_start()).await
    }

    async fn run_background(&self) {
        Box::pin(self.follow_evictions()).await;
    }
}

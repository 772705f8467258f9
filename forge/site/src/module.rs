use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons::{LuGlobe, LuLock, LuScale, LuSettings};
use platform_db::{DbError, Schema};

use crate::settings::{Configuration, Settings};
use crate::{allow_list, api, pages, policy, read_only, store};

/// The longest that a frontend keeps old settings if it misses the notification of a change.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The module of stored settings and policies.
#[derive(Debug)]
pub struct SiteModule(Arc<Settings>);

impl SiteModule {
    /// Creates the module. It applies the stored settings before the first request.
    pub fn new(state: &Arc<AppState>, configuration: Box<dyn Configuration>) -> Self {
        Self(Arc::new(Settings::new(state, configuration)))
    }
}

#[async_trait]
impl Module for SiteModule {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
            .merge(policy::api::routes())
            .merge(allow_list::api::routes())
            .merge(read_only::api::routes())
            .layer(extension(self.0.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .merge(policy::pages::routes())
            .merge(allow_list::pages::routes())
            .merge(read_only::pages::routes())
            .layer(extension(self.0.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let policy = |area| {
            NavigationEntry::new(area, "Policy", "/settings/policy")
                .order(45)
                .icon(LuScale)
        };
        vec![
            NavigationEntry::new(NavigationArea::Administration, "Settings", pages::PATH)
                .order(15)
                .icon(LuSettings),
            NavigationEntry::new(
                NavigationArea::Administration,
                "Read-only mode",
                read_only::pages::PATH,
            )
            .order(16)
            .icon(LuLock),
            policy(NavigationArea::OrganizationSettings),
            NavigationEntry::new(
                NavigationArea::OrganizationSettings,
                "IP allow list",
                "/settings/ip_allow_list",
            )
            .order(46)
            .icon(LuGlobe),
            policy(NavigationArea::RepositorySettings),
        ]
    }

    async fn prepare(&self) -> Result<(), DbError> {
        self.0.reload(&self.0.state.forge.db).await
    }

    async fn run_background(&self) {
        // The notification comes from the nearest replica, so that one has the change.
        let db = self.0.state.forge.db.at(platform_db::ReadPoint::Stale);
        let mut changes = db.watch(store::TOPIC);
        loop {
            changes.wait(POLL_INTERVAL).await;
            if let Err(error) = self.0.reload(&db).await {
                tracing::debug!(%error, "cannot read the stored settings, retrying");
            }
        }
    }
}

//! The actions that jobs use: their archives from this forge or an upstream, and the marketplace. Also
//! the OIDC provider for jobs.

mod archives;
mod error;
mod limits;
mod marketplace;
mod oidc;
mod sources;
mod upstream;
mod usage;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use ci_engine::Engine;
use ci_protocol::extension::ACTION_ROUTE;
use domain::accounts::Published;
use domain::name_bindings::subjects;
use domain::repositories::PurgeStep;
use frontend_core::id_token::IdTokenSigner;
use frontend_core::portable::Portable;
use frontend_core::routing::{ApiRouter, extension, get};
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::{DbError, Schema};
use platform_jobs::{RefsPushed, Registry, RepositoryChanged, Schedule};
use platform_outbound::HttpClient;

use crate::marketplace::{PendingUses, index};
use crate::upstream::Upstream;
use crate::usage::PendingDownloads;
pub use crate::usage::{
    ActionFiles, ActionFinding, ActionScan, ActionScanner, ActionUsage, ScanError, UsageScope,
    list_usage,
};

/// The condition that the account `u` has, or has transferred, a listed or recently used action.
const HAS_ACTIONS: &str = "EXISTS (SELECT 1 FROM (SELECT id FROM repositories WHERE owner_id = u.id \
     UNION ALL SELECT id FROM removed_repositories WHERE owner_id = u.id \
     UNION ALL SELECT repository_id FROM repository_redirects WHERE owner_id = u.id) AS r \
     WHERE EXISTS (SELECT 1 FROM ci_marketplace m WHERE m.repository_id = r.id) \
     OR EXISTS (SELECT 1 FROM ci_action_uses n WHERE n.repository_id = r.id))";

/// Returns the cached actions of the upstream, for export and import.
pub fn portable_actions(engine: &Engine, http: HttpClient) -> Arc<dyn Portable> {
    Arc::new(Upstream::new(engine, http))
}

/// The module of actions and ID tokens. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ActionsModule {
    engine: Engine,
    upstream: Upstream,
    uses: Arc<PendingUses>,
    downloads: Arc<PendingDownloads>,
    scanner: Option<Arc<dyn ActionScanner>>,
    signer: IdTokenSigner,
}

impl ActionsModule {
    /// Creates the module, and lets the engine call workflows on the upstream.
    pub fn new(engine: &Engine, http: HttpClient) -> Self {
        let upstream = Upstream::new(engine, http);
        engine.set_upstream(upstream.clone());
        let accounts = &engine.state.forge.accounts;
        accounts.add_publisher_condition(Published::Actions, HAS_ACTIONS);
        Self {
            engine: engine.clone(),
            upstream,
            uses: Arc::default(),
            downloads: Arc::default(),
            scanner: None,
            signer: IdTokenSigner::new(oidc::KEY_KIND),
        }
    }

    /// Scans the actions that jobs use. Without a scanner, each report says that nothing was checked.
    #[must_use]
    pub fn with_scanner(mut self, scanner: impl ActionScanner + 'static) -> Self {
        self.scanner = Some(Arc::new(scanner));
        self
    }
}

#[async_trait]
impl Module for ActionsModule {
    fn schema(&self) -> Option<Schema> {
        Some(Schema {
            module: "ci_actions",
            migrations: &[
                ("cache and marketplace", include_str!("schema.sql")),
                ("usage and scans", include_str!("usage/schema.sql")),
                ("sources", include_str!("sources/schema.sql")),
                ("bindings", sources::binding::TABLE),
            ],
        })
    }

    fn api_routes(&self) -> ApiRouter {
        marketplace::api::routes()
            .merge(sources::api::routes())
            .layer(extension(self.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        marketplace::pages::routes()
            .merge(sources::page::routes())
            .layer(extension(self.clone()))
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        oidc::routes()
            .route(ACTION_ROUTE, get(archives::download))
            .route(sources::checkout::ROUTE, get(sources::checkout::locate))
            .layer(extension(self.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe(
                "ci.marketplace",
                Arc::clone(&self.engine.state),
                index::on_push,
            )
            .when(RefsPushed::has_branch);
        registry
            .subscribe(
                "ci.marketplace",
                Arc::clone(&self.engine.state),
                index::on_change,
            )
            .when(RepositoryChanged::moves_head);
        registry.register(self.clone(), Self::scan_action);
        registry.schedule(
            Schedule::every(limits::SWEEP_INTERVAL),
            self.upstream.clone(),
            upstream::sweep,
        );
        registry.schedule(
            Schedule::every(limits::DAY),
            self.engine.db.clone(),
            marketplace::expire_uses,
        );
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(index::Purge(self.engine.db.clone()))]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = |area| NavigationEntry::new(area, "Marketplace", marketplace::pages::EXPLORE);
        vec![
            entry(NavigationArea::Account)
                .icon(icons::LuStore)
                .order(72),
            entry(NavigationArea::Footer),
            NavigationEntry::new(
                NavigationArea::Administration,
                "Action sources",
                sources::page::PATH,
            )
            .icon(icons::LuStore)
            .order(55),
        ]
    }

    async fn prepare(&self) -> Result<(), DbError> {
        sources::binding::import(&self.engine.db).await?;
        subjects::import_former_names(&self.engine.db).await
    }

    async fn flush(&self) {
        self.uses.flush(&self.engine.db).await;
        if let Err(error) = self.downloads.flush(&self.engine.db).await {
            tracing::warn!(%error, "cannot write the usage of actions");
        }
    }
}

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use git_store::PushCheck;
use platform_db::Schema;
use prometheus_client::registry::Registry;
use utoipa_axum::router::OpenApiRouter;

use crate::AppState;

/// A feature that plugs into a frontend. Every method has a default that adds nothing.
///
/// A module is constructed with the [`AppState`] and its own settings. It passes its own state to
/// its handlers with `Router::with_state` or an `Extension` layer.
#[async_trait]
pub trait Module: Debug + Send + Sync {
    /// Returns the module's tables. While a cluster upgrade delays their creation, the module's
    /// routes respond with 503.
    fn schema(&self) -> Option<Schema> {
        None
    }

    /// Returns REST routes, relative to `/api/v1`, with their OpenAPI description. They run
    /// authenticated and admitted, with the `Viewer` in the request's extensions.
    fn api_routes(&self) -> OpenApiRouter<Arc<AppState>> {
        OpenApiRouter::new()
    }

    /// Returns web pages. They run with the session's `Viewer` and `Visitor` in the extensions.
    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
    }

    /// Returns the routes of a native protocol, such as git or OCI. No middleware is added: the
    /// protocol has its own authentication and error form.
    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
    }

    /// Returns checks that every push and every server-side commit must pass.
    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        Vec::new()
    }

    /// Registers the module's job handlers, cron jobs and event subscribers. They start once every
    /// module's tables exist.
    fn register_jobs(&self, _registry: &mut platform_jobs::Registry) {}

    /// Returns the steps that remove the module's data when a repository is erased.
    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        Vec::new()
    }

    /// Returns the module's kinds of data that accounts own, and that go when one is deleted.
    fn owned_data(&self) -> Vec<OwnedData> {
        Vec::new()
    }

    /// Returns links to the module's pages.
    fn navigation(&self) -> Vec<NavigationEntry> {
        Vec::new()
    }

    /// Registers the module's metrics.
    fn register_metrics(&self, _registry: &mut Registry) {}

    /// Writes values gathered in memory, such as download counts. Every frontend calls it at
    /// start, once a minute and at shutdown.
    async fn flush(&self) {}
}

/// A link that a module adds to the pages of other modules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NavigationEntry {
    /// The menu that shows the link.
    pub area: NavigationArea,
    /// The link's text.
    pub label: &'static str,
    /// The link's path, relative to the area's base.
    pub path: &'static str,
}

/// A menu to which modules add links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NavigationArea {
    /// The signed-in user's links in the top bar. Paths are absolute.
    Account,
    /// The tabs of an owner's pages. Paths are appended to `/{owner}`.
    Owner,
}

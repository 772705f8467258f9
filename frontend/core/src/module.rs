use std::borrow::Cow;
use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::accounts::OwnedData;
use domain::automations::Source;
use domain::repositories::PurgeStep;
use git_store::{BranchDelegation, PushCheck};
use platform_db::Schema;
use prometheus_client::registry::Registry;

use crate::content_purge::ContentPurgeStep;
use crate::routing::ApiRouter;
use crate::setup::RepositorySetup;
use crate::{AppState, HelpLookup, NavigationEntry};

/// A feature that plugs into a frontend. Every method has a default that adds nothing.
///
/// A module is constructed with the [`AppState`] and its own settings. It passes its own state to
/// its handlers with `Router::with_state` or an [`extension`](crate::routing::extension) layer.
#[async_trait]
pub trait Module: Debug + Send + Sync {
    /// Returns the module's tables.
    fn schema(&self) -> Option<Schema> {
        None
    }

    /// Returns REST routes, relative to `/api/v1`, with their OpenAPI description. They run
    /// authenticated and admitted, with the `Viewer` in the request's extensions.
    fn api_routes(&self) -> ApiRouter {
        ApiRouter::new()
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

    /// Returns protocol routes whose paths may also be those of a repository.
    fn overlay(&self) -> Option<Arc<dyn Overlay>> {
        None
    }

    /// Returns routes that respond by calling other routes in process. `site` has all other routes
    /// with their middleware. No middleware is added to the returned ones.
    fn gateway_routes(&self, _site: &Router) -> Option<Router> {
        None
    }

    /// Adds the module's middleware to the pages of all modules.
    fn wrap_pages(&self, pages: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
        pages
    }

    /// Adds the module's middleware to all routes except overlays and gateways.
    fn wrap_site(&self, site: Router<Arc<AppState>>) -> Router<Arc<AppState>> {
        site
    }

    /// Returns checks that every push and every server-side commit must pass.
    fn push_checks(&self) -> Vec<Arc<dyn PushCheck>> {
        Vec::new()
    }

    /// Returns what opens single branches to pushes by readers. At most one module has it.
    fn branch_delegation(&self) -> Option<Arc<dyn BranchDelegation>> {
        None
    }

    /// Registers the module's job handlers, cron jobs and event subscribers. They start once every
    /// module's tables exist.
    fn register_jobs(&self, _registry: &mut platform_jobs::Registry) {}

    /// Returns the steps that remove the module's data when a repository is erased.
    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        Vec::new()
    }

    /// Returns the steps that remove the module's copies of commits and files that are purged from a repository.
    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        Vec::new()
    }

    /// Returns what adds the module's settings to a new repository, such as from a template.
    fn repository_setup(&self) -> Option<Arc<dyn RepositorySetup>> {
        None
    }

    /// Returns the module's kinds of data that accounts own, and that go when one is deleted.
    fn owned_data(&self) -> Vec<OwnedData> {
        Vec::new()
    }

    /// Returns the module's kinds of automation, which pause when their user loses access.
    fn automations(&self) -> Vec<Source> {
        Vec::new()
    }

    /// Returns statements that delete the module's credentials of the account `$1`. They run when an
    /// identity provider deactivates it.
    fn credential_revocations(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns links to the module's pages.
    fn navigation(&self) -> Vec<NavigationEntry> {
        Vec::new()
    }

    /// Returns the lookup of the links from pages to the manual. At most one module has it.
    fn help(&self) -> Option<HelpLookup> {
        None
    }

    /// Returns the module's style sheets and scripts. Every page loads them.
    fn assets(&self) -> Vec<Asset> {
        Vec::new()
    }

    /// Registers the module's metrics.
    fn register_metrics(&self, _registry: &mut Registry) {}

    /// Writes values gathered in memory, such as download counts. Every frontend calls it at
    /// start, once a minute and at shutdown.
    async fn flush(&self) {}

    /// Loads what the module needs before the first request. It runs after the migrations, and a failure stops the start.
    async fn prepare(&self) -> Result<(), platform_db::DbError> {
        Ok(())
    }

    /// Does the background work that every frontend needs for itself, such as updating a local
    /// index. It is dropped at shutdown. Work that is done once for the site belongs in a job.
    async fn run_background(&self) {}
}

/// Routes that take precedence over all others, but only for the paths that they claim.
#[async_trait]
pub trait Overlay: Send + Sync {
    /// Returns the routes. No middleware is added.
    fn routes(&self) -> Router<Arc<AppState>>;

    /// Returns whether the routes serve a path. It is called for every request.
    async fn claims(&self, path: &str) -> bool;
}

/// A file that a module adds to every page.
#[derive(Clone, Debug)]
pub enum Asset {
    /// CSS, appended to the site's style sheet. Its class names must be unique to the module.
    Style(Cow<'static, str>),
    /// An ES module. It must do nothing on pages that lack its elements.
    Script {
        /// A unique file name, such as `code.js`.
        name: &'static str,
        /// The source text.
        source: &'static str,
    },
}

impl Asset {
    /// Creates a style sheet.
    pub fn style(css: impl Into<Cow<'static, str>>) -> Self {
        Self::Style(css.into())
    }

    /// Creates a script.
    pub fn script(name: &'static str, source: &'static str) -> Self {
        Self::Script { name, source }
    }
}

//! The part of the dashboard that another feature renders, since this crate cannot read its tables.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationEntry};
use frontend_ui::error::PageError;
use frontend_ui::visitor::Visitor;
use maud::Markup;

use crate::HomeModule;

type Rendering = Pin<Box<dyn Future<Output = Result<Markup, PageError>> + Send>>;

/// Renders the open work of a signed-in visitor.
pub(crate) type OpenWork = Arc<dyn Fn(Visitor) -> Rendering + Send + Sync>;

impl HomeModule {
    /// Returns the module with a dashboard that begins with the visitor's open work.
    pub fn with_open_work<F>(
        render: impl Fn(Visitor) -> F + Send + Sync + 'static,
    ) -> Box<dyn Module>
    where
        F: Future<Output = Result<Markup, PageError>> + Send + 'static,
    {
        Box::new(WithOpenWork(Arc::new(move |visitor| {
            Box::pin(render(visitor))
        })))
    }
}

struct WithOpenWork(OpenWork);

impl fmt::Debug for WithOpenWork {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("WithOpenWork")
    }
}

impl Module for WithOpenWork {
    fn api_routes(&self) -> ApiRouter {
        HomeModule.api_routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        HomeModule
            .page_routes()
            .layer(extension(Arc::clone(&self.0)))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        HomeModule.navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        HomeModule.assets()
    }
}

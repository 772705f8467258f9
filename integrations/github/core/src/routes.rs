//! The route table.

use std::sync::Arc;

use axum::Router;
use axum::handler::Handler;
use axum::routing::MethodRouter;
use frontend_core::AppState;
use frontend_core::routing::{self, ResponseFuture, extension};
use http::Method;

use crate::template::Template;

/// Handlers by method and GitHub's path template.
///
/// One parameter of a template may be written `{*name}`, and then may hold slashes. As the last
/// segment, `{*name?}` may also be absent. Of several matching routes, the one with the most literal
/// segments is chosen.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Routes {
    router: Router<Arc<AppState>>,
    templates: Vec<(Method, Template)>,
}

macro_rules! methods {
    ($($name:ident $method:ident),*) => {$(
        #[doc = concat!("Adds a route for ", stringify!($method), ".")]
        pub fn $name<H: Handler<T, Arc<AppState>, Future = ResponseFuture>, T>(self, template: &str, handler: H) -> Self {
            self.route(Method::$method, template, routing::$name(handler))
        }
    )*};
}

impl Routes {
    /// Creates an empty table.
    pub fn new() -> Self {
        Self::default()
    }

    methods!(get GET, post POST, put PUT, patch PATCH, delete DELETE);

    fn route(
        mut self,
        method: Method,
        template: &str,
        handler: MethodRouter<Arc<AppState>>,
    ) -> Self {
        let template = Template::parse(template);
        if let Some(path) = template.short_form() {
            self.router = self.router.route(path, handler.clone());
        }
        self.router = self.router.route(template.as_str(), handler);
        self.templates.push((method, template));
        self
    }

    /// Adds the routes of another table.
    pub fn merge(mut self, other: Self) -> Self {
        self.router = self.router.merge(other.router);
        self.templates.extend(other.templates);
        self
    }

    /// Gives the routes that were added so far an `Extension<T>`.
    pub fn with<T: Clone + Send + Sync + 'static>(mut self, value: T) -> Self {
        self.router = self.router.layer(extension(value));
        self
    }

    /// Returns each route as a line such as `GET /user`, ordered by path.
    pub fn list(&self) -> Vec<String> {
        let routes = self.templates.iter();
        let mut routes: Vec<_> = routes
            .map(|(method, path)| (path.as_str(), method.as_str()))
            .collect();
        routes.sort_unstable();
        routes
            .iter()
            .map(|(path, method)| format!("{method} {path}"))
            .collect()
    }

    pub(crate) fn into_parts(self) -> (Router<Arc<AppState>>, Vec<(Method, Template)>) {
        (self.router, self.templates)
    }
}

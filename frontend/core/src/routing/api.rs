//! REST routes with their OpenAPI description, which is built only when somebody reads it.

use std::sync::Arc;

use axum::Router;
use axum::handler::Handler;
use axum::routing::{MethodFilter, MethodRouter};
use utoipa::__dev::{SchemaReferences, Tags};
use utoipa::openapi::path::{HttpMethod, Operation, PathItem};
use utoipa::openapi::{OpenApi, RefOr, Schema};

use super::ExtensionLayer;
use super::handler::{BoxedHandler, ResponseFuture};
use crate::AppState;

/// Makes an [`ApiRoute`] of handlers that carry `#[utoipa::path]` with the same path.
#[macro_export]
macro_rules! routes {
    (@description [$($module:ident)*] $name:ident) => {
        $crate::routing::paste!($($module::)*[<__path_ $name>])
    };
    (@description [$($module:ident)*] $next:ident $($rest:ident)+) => {
        $crate::routes!(@description [$($module)* $next] $($rest)+)
    };
    ($($($part:ident)::+),+ $(,)?) => {
        $crate::routing::ApiRoute::new(&[$(
            $crate::routing::Endpoint::new($crate::routes!(@description [] $($part)+), $($part)::+)
        ),+])
    };
}

type Schemas = Vec<(String, RefOr<Schema>)>;

/// A handler with the functions that `#[utoipa::path]` generated for it. Use [`routes!`](crate::routes).
#[derive(Clone)]
pub struct Endpoint {
    handler: BoxedHandler<Arc<AppState>>,
    path: fn() -> String,
    methods: fn() -> Vec<HttpMethod>,
    operation: fn() -> Operation,
    tags: fn() -> Vec<&'static str>,
    schemas: fn(&mut Schemas),
    /// Replaces the operation's own id.
    id: Option<&'static str>,
}

impl Endpoint {
    #[doc(hidden)]
    pub fn new<D: utoipa::Path + Tags<'static> + SchemaReferences, T>(
        _description: D,
        handler: impl Handler<T, Arc<AppState>, Future = ResponseFuture>,
    ) -> Self {
        Self {
            handler: BoxedHandler::new(handler),
            path: D::path,
            methods: D::methods,
            operation: D::operation,
            tags: D::tags,
            schemas: D::schemas,
            id: None,
        }
    }

    fn describe(&self, path: &str, api: &mut OpenApi) {
        let mut operation = (self.operation)();
        for tag in (self.tags)() {
            operation.tags.get_or_insert_default().push(tag.to_owned());
        }
        if let Some(id) = self.id {
            operation.operation_id = Some(id.to_owned());
        }
        api.paths
            .add_path_operation(path, (self.methods)(), operation);
        let mut schemas = Vec::new();
        (self.schemas)(&mut schemas);
        api.components
            .get_or_insert_default()
            .schemas
            .extend(schemas);
    }
}

/// The handlers of one path.
#[derive(Clone)]
#[must_use]
pub struct ApiRoute {
    path: String,
    endpoints: Vec<Endpoint>,
    layers: Vec<ExtensionLayer>,
}

impl ApiRoute {
    #[doc(hidden)]
    pub fn new(endpoints: &[Endpoint]) -> Self {
        let path = (endpoints[0].path)();
        for endpoint in endpoints {
            assert_eq!(
                (endpoint.path)(),
                path,
                "the handlers of one route must share their path"
            );
        }
        Self {
            path,
            endpoints: endpoints.to_vec(),
            layers: Vec::new(),
        }
    }

    /// Returns the same handlers under another path. `ids` are their new operation ids, in the handlers' order.
    pub fn alias(&self, path: &str, ids: &[&'static str]) -> Self {
        let mut route = self.clone();
        route.path = path.to_owned();
        for (endpoint, id) in route.endpoints.iter_mut().zip(ids) {
            endpoint.id = Some(id);
        }
        route
    }

    /// Passes a value to the handlers.
    pub fn layer(mut self, layer: ExtensionLayer) -> Self {
        self.layers.push(layer);
        self
    }
}

type Edit = dyn Fn(&str, &mut Operation) + Send;

/// A step in building a description.
enum Step {
    Route(ApiRoute),
    Nest(String, Vec<Step>),
    Edit(Box<Edit>),
}

/// A set of REST routes.
#[derive(Default)]
#[must_use]
pub struct ApiRouter {
    /// A list, because each merge of two axum routers inserts all routes of one again.
    handlers: Vec<(String, MethodRouter<Arc<AppState>>)>,
    steps: Vec<Step>,
}

impl ApiRouter {
    /// Creates an empty set.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a route that [`routes!`](crate::routes) made.
    pub fn routes(mut self, route: ApiRoute) -> Self {
        let mut handlers = MethodRouter::new();
        for endpoint in &route.endpoints {
            for method in (endpoint.methods)() {
                handlers = handlers.merge(endpoint.handler.clone().on(filter(&method)));
            }
        }
        for layer in &route.layers {
            handlers = handlers.layer(layer.clone());
        }
        self.handlers.push((route.path.clone(), handlers));
        self.steps.push(Step::Route(route));
        self
    }

    /// Adds a route that the description leaves out.
    pub fn route(mut self, path: &str, handlers: MethodRouter<Arc<AppState>>) -> Self {
        self.handlers.push((path.to_owned(), handlers));
        self
    }

    /// Adds the routes of another set.
    pub fn merge(self, other: Self) -> Self {
        self.nest("", other)
    }

    /// Adds the routes of another set, with a prefix before their paths.
    pub fn nest(mut self, prefix: &str, other: Self) -> Self {
        for (path, handlers) in other.handlers {
            self.handlers.push((format!("{prefix}{path}"), handlers));
        }
        self.steps.push(Step::Nest(prefix.to_owned(), other.steps));
        self
    }

    /// Passes a value to the routes that were added so far.
    pub fn layer(self, layer: ExtensionLayer) -> Self {
        self.map_handlers(&move |handlers| handlers.layer(layer.clone()))
    }

    /// Changes the handlers that were added so far, for example to add middleware.
    pub fn map_handlers(
        mut self,
        change: &dyn Fn(MethodRouter<Arc<AppState>>) -> MethodRouter<Arc<AppState>>,
    ) -> Self {
        let handlers = self.handlers.into_iter();
        self.handlers = handlers.map(|(path, it)| (path, change(it))).collect();
        self
    }

    /// Changes the description of each operation that was added so far. `edit` also gets its path.
    pub fn edit_operations(mut self, edit: impl Fn(&str, &mut Operation) + Send + 'static) -> Self {
        self.steps.push(Step::Edit(Box::new(edit)));
        self
    }

    /// Gives the operations that were added so far a prefix before their ids, and a tag.
    pub fn in_scope(self, id_prefix: &'static str, tag: &'static str) -> Self {
        self.edit_operations(move |_, operation| {
            let id = operation.operation_id.get_or_insert_default();
            id.insert_str(0, id_prefix);
            operation.tags = Some(vec![tag.to_owned()]);
        })
    }

    /// Returns the router, and the function that builds its description.
    pub fn into_parts(self) -> (Router<Arc<AppState>>, impl FnOnce() -> OpenApi + Send) {
        let Self { handlers, steps } = self;
        let mut router = Router::new();
        for (path, handlers) in handlers {
            router = router.route(&path, handlers);
        }
        (router, move || describe(steps))
    }
}

fn describe(steps: Vec<Step>) -> OpenApi {
    let mut api = OpenApi::default();
    for step in steps {
        match step {
            Step::Route(route) => {
                for endpoint in &route.endpoints {
                    endpoint.describe(&route.path, &mut api);
                }
            }
            // `nest` alone would replace the operations that a path has already.
            Step::Nest(prefix, steps) => {
                api.merge(OpenApi::default().nest(prefix, describe(steps)))
            }
            Step::Edit(edit) => {
                for (path, item) in &mut api.paths.paths {
                    operations(item).for_each(|operation| edit(path, operation));
                }
            }
        }
    }
    api
}

/// Returns the operations of a path.
pub fn operations(item: &mut PathItem) -> impl Iterator<Item = &mut Operation> {
    let PathItem {
        get,
        head,
        post,
        put,
        patch,
        delete,
        ..
    } = item;
    [get, head, post, put, patch, delete].into_iter().flatten()
}

fn filter(method: &HttpMethod) -> MethodFilter {
    match method {
        HttpMethod::Get => MethodFilter::GET,
        HttpMethod::Head => MethodFilter::HEAD,
        HttpMethod::Post => MethodFilter::POST,
        HttpMethod::Put => MethodFilter::PUT,
        HttpMethod::Patch => MethodFilter::PATCH,
        HttpMethod::Delete => MethodFilter::DELETE,
        HttpMethod::Options => MethodFilter::OPTIONS,
        HttpMethod::Trace => MethodFilter::TRACE,
    }
}

#[cfg(test)]
mod tests {
    use super::{ApiRouter, operations};

    #[utoipa::path(get, path = "/notes", operation_id = "List")]
    async fn list() {}

    #[utoipa::path(post, path = "/notes", operation_id = "Create")]
    async fn create() {}

    #[test]
    fn sets_that_share_a_path_keep_their_operations_and_their_own_edits() {
        let scoped = ApiRouter::new()
            .routes(routes!(create))
            .in_scope("user", "notes");
        let alias = routes!(list).alias("/user/notes", &["listOwn"]);
        let (_, describe) = ApiRouter::new()
            .routes(alias)
            .nest("/user", scoped)
            .into_parts();
        let mut item = describe().paths.paths.remove("/user/notes").unwrap();
        let ids = operations(&mut item).filter_map(|it| it.operation_id.take());
        assert_eq!(Vec::from_iter(ids), ["listOwn", "userCreate"]);
    }
}

//! `/api/openapi.json`: the description of the REST API, generated from the handlers.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use bytes::Bytes;
use frontend_core::AppState;
use http::header;
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{Info, OpenApi, Server};

/// The path below which modules' REST routes are mounted.
pub(crate) const API_PREFIX: &str = "/api/v1";

/// Returns the route that serves the description.
pub(crate) fn routes(description: OpenApi) -> Router<Arc<AppState>> {
    let json = complete(description).to_json();
    let json = Bytes::from(json.expect("an OpenAPI description is plain data"));
    let response = ([(header::CONTENT_TYPE, "application/json")], json);
    Router::new().route("/api/openapi.json", get(async move || response))
}

/// Adds the parts that belong to no single route.
fn complete(mut description: OpenApi) -> OpenApi {
    description.info = Info::new("DevFlow Code", env!("CARGO_PKG_VERSION"));
    description.servers = Some(vec![Server::new(API_PREFIX)]);
    // OpenAPI has no notation for the router's `{*rest}`, which also matches slashes.
    let paths = std::mem::take(&mut description.paths.paths).into_iter();
    let paths = paths.map(|(path, item)| (path.replace("{*", "{"), item));
    description.paths.paths = paths.collect();
    let mut requirements = vec![SecurityRequirement::default()];
    let components = description.components.get_or_insert_default();
    for (name, scheme) in [
        ("password", HttpAuthScheme::Basic),
        ("token", HttpAuthScheme::Bearer),
    ] {
        components.add_security_scheme(name, SecurityScheme::Http(Http::new(scheme)));
        requirements.push(SecurityRequirement::new(name, Vec::<String>::new()));
    }
    description.security = Some(requirements);
    description
}

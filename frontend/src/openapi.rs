//! `/api/openapi.json`: the description of the REST API, generated from the handlers.

use std::sync::Arc;

use axum::{Extension, Router};
use frontend_core::AppState;
use frontend_core::api::{ApiDescription, ErrorBody};
use frontend_core::request::BaseUrl;
use frontend_core::routing::{get, operations};
use http::{StatusCode, header};
use utoipa::openapi::path::{Operation, Parameter, ParameterIn};
use utoipa::openapi::security::{Http, HttpAuthScheme, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{Content, Header, Info, OpenApi, Ref, RefOr, Required, Response, Server};
use utoipa::{PartialSchema, ToSchema};

/// The path below which modules' REST routes are mounted.
pub(crate) const API_PREFIX: &str = "/api/v1";

/// The path parameters that the `Repo` and `Org` extractors read, which handlers need not declare.
const REPO_PARAMETERS: [(&str, &str); 3] = [
    ("org", "The name of the organization"),
    ("owner", "The name of the owner"),
    ("repo", "The name of the repository"),
];

/// The error responses that operations share: status, component name and description.
const ERRORS: [(&str, &str, &str); 5] = [
    ("401", "Unauthorized", "Credentials are missing or wrong"),
    ("403", "Forbidden", "The user or token lacks the permission"),
    ("404", "NotFound", "The resource is missing or hidden"),
    ("422", "Invalid", "The input is invalid"),
    ("default", "Error", "Any other error, such as 429 or 503"),
];

/// Returns the description that completes and serializes that of the modules' routes.
pub(crate) fn describe(routes: impl FnOnce() -> OpenApi + Send + 'static) -> ApiDescription {
    ApiDescription::new(Box::new(|| {
        let json = complete(routes()).to_json();
        json.expect("an OpenAPI description is plain data")
    }))
}

/// Returns the route that serves the description.
pub(crate) fn routes(description: ApiDescription) -> Router<Arc<AppState>> {
    let serve = async move |Extension(base): Extension<BaseUrl>| {
        let server = |sub_path| format!(r#""url":"{sub_path}{API_PREFIX}""#);
        let json = description
            .text()
            .replacen(&server(""), &server(base.sub_path()), 1);
        ([(header::CONTENT_TYPE, "application/json")], json)
    };
    Router::new().route("/api/openapi.json", get(serve))
}

/// Adds the parts that belong to no single route.
fn complete(mut description: OpenApi) -> OpenApi {
    description.info = Info::new("DevFlow Code", env!("CARGO_PKG_VERSION"));
    description.servers = Some(vec![Server::new(API_PREFIX)]);
    // OpenAPI has no notation for the router's `{*rest}`, which also matches slashes.
    let paths = std::mem::take(&mut description.paths.paths).into_iter();
    let paths = paths.map(|(path, item)| (path.replace("{*", "{"), item));
    description.paths.paths = paths.collect();
    for (path, item) in &mut description.paths.paths {
        for operation in operations(item) {
            add_repo_parameters(operation, path);
            complete_responses(operation);
            add_errors(operation, path);
        }
    }
    let mut requirements = vec![SecurityRequirement::default()];
    let components = description.components.get_or_insert_default();
    let error_schema = (ErrorBody::name().into_owned(), ErrorBody::schema());
    components.schemas.extend([error_schema]);
    for (_, name, text) in ERRORS {
        let mut response = Response::new(text);
        add_error_body(&mut response);
        components.responses.insert(name.into(), response.into());
    }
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

fn parameters(operation: &Operation) -> impl Iterator<Item = &Parameter> {
    let parameters = operation.parameters.iter().flatten();
    parameters.filter_map(|parameter| match parameter {
        RefOr::T(parameter) => Some(parameter),
        RefOr::Ref(_) => None,
    })
}

fn add_repo_parameters(operation: &mut Operation, path: &str) {
    for (name, text) in REPO_PARAMETERS.into_iter().rev() {
        let is_declared = parameters(operation).any(|parameter| parameter.name == name);
        if path.contains(&format!("{{{name}}}")) && !is_declared {
            let mut parameter = Parameter::new(name);
            parameter.parameter_in = ParameterIn::Path;
            parameter.required = Required::True;
            parameter.description = Some(text.into());
            parameter.schema = Some(String::schema());
            let parameters = operation.parameters.get_or_insert_default();
            parameters.insert(0, parameter.into());
        }
    }
}

/// Adds default descriptions, error bodies and paging headers to the declared responses.
fn complete_responses(operation: &mut Operation) {
    let has = |name| parameters(operation).any(|parameter| parameter.name == name);
    let is_paged = has("page") && has("limit");
    for (status, response) in &mut operation.responses.responses {
        let (Ok(status), RefOr::T(response)) = (status.parse::<StatusCode>(), response) else {
            continue;
        };
        if response.description.is_empty() {
            response.description = status.canonical_reason().unwrap_or_default().into();
        }
        // The response to an unsatisfiable range has no body.
        let has_error_body = status.as_u16() >= 400 && status != StatusCode::RANGE_NOT_SATISFIABLE;
        if has_error_body && response.content.is_empty() {
            add_error_body(response);
        }
        if is_paged && status == StatusCode::OK {
            for (name, schema, text) in [
                ("X-Total-Count", u64::schema(), "The length of the list"),
                ("Link", String::schema(), "The URLs of other pages"),
            ] {
                let mut header = Header::new(schema);
                header.description = Some(text.into());
                response.headers.insert(name.into(), header.into());
            }
        }
    }
}

/// Adds the shared error responses that the operation can return and does not declare itself.
fn add_errors(operation: &mut Operation, path: &str) {
    let has_input = operation.request_body.is_some()
        || parameters(operation).any(|parameter| parameter.parameter_in == ParameterIn::Query);
    for (status, name, _) in ERRORS {
        let applies = match status {
            "404" => path.contains('{'),
            "422" => has_input,
            _ => true,
        };
        if applies {
            let response = operation.responses.responses.entry(status.into());
            response.or_insert_with(|| Ref::from_response_name(name).into());
        }
    }
}

fn add_error_body(response: &mut Response) {
    let body = Content::new(Some(Ref::from_schema_name(ErrorBody::name())));
    response
        .content
        .insert("application/json".into(), body.into());
}

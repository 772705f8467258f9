//! Assembles the routes, and completes their OpenAPI description.

use std::sync::Arc;

use frontend_core::AppState;
use utoipa::PartialSchema;
use utoipa::openapi::Required;
use utoipa::openapi::path::{Operation, Parameter, ParameterIn, PathItem};
use utoipa_axum::router::{OpenApiRouter, UtoipaMethodRouter};

/// The handlers of one path, with their description.
pub(crate) type Route = UtoipaMethodRouter<Arc<AppState>>;

/// The path parameters that handlers need not declare: name, whether it is a number, description.
const PARAMETERS: [(&str, bool, &str); 11] = [
    ("index", true, "The number of the issue or pull request"),
    ("comment_id", true, "The id of the comment"),
    ("attachment_id", true, "The id of the attachment"),
    ("id", true, "The id of the label"),
    ("time_id", true, "The id of the tracked time"),
    ("position", true, "The position, from 1"),
    (
        "version",
        true,
        "The version of the text; 0 is the original",
    ),
    ("milestone", false, "The id or title of the milestone"),
    ("label", false, "The id or name of the label"),
    ("user", false, "The name of the user"),
    ("name", false, "The name of the label template"),
];

/// Returns a route's handlers under another path. `ids` are the new operation ids, in the order GET,
/// POST, PUT, PATCH, DELETE.
pub(crate) fn alias(route: &Route, path: &str, ids: &[&str]) -> Route {
    let (schemas, mut paths, handlers) = route.clone();
    for mut item in std::mem::take(&mut paths.paths).into_values() {
        for (operation, id) in operations(&mut item).zip(ids) {
            operation.operation_id = Some((*id).to_owned());
        }
        paths.paths.insert(path.to_owned(), item);
    }
    (schemas, paths, handlers)
}

/// Builds the router. Operations get their path parameters, and a tag unless they have one.
pub fn router(routes: impl Iterator<Item = Route>) -> OpenApiRouter<Arc<AppState>> {
    let mut router = routes.fold(OpenApiRouter::new(), OpenApiRouter::routes);
    for (path, item) in &mut router.get_openapi_mut().paths.paths {
        let tag = if path.starts_with("/orgs/") {
            "organization"
        } else {
            "issue"
        };
        for operation in operations(item) {
            operation.tags.get_or_insert_with(|| vec![tag.to_owned()]);
            let parameters = operation.parameters.get_or_insert_default();
            parameters.splice(0..0, path_parameters(path).map(Into::into));
        }
    }
    router
}

fn path_parameters(path: &str) -> impl Iterator<Item = Parameter> {
    let is_used = |(name, ..): &(&str, bool, &str)| path.contains(&format!("{{{name}}}"));
    PARAMETERS
        .into_iter()
        .filter(is_used)
        .map(|(name, is_number, text)| {
            let mut parameter = Parameter::new(name);
            parameter.parameter_in = ParameterIn::Path;
            parameter.required = Required::True;
            parameter.description = Some(text.to_owned());
            parameter.schema = Some(if is_number {
                i64::schema()
            } else {
                String::schema()
            });
            parameter
        })
}

fn operations(item: &mut PathItem) -> impl Iterator<Item = &mut Operation> {
    let all = [
        &mut item.get,
        &mut item.post,
        &mut item.put,
        &mut item.patch,
        &mut item.delete,
    ];
    all.into_iter().flatten()
}

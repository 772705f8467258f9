//! Assembles the routes, and completes their OpenAPI description.

use frontend_core::routing::{ApiRoute, ApiRouter};
use utoipa::PartialSchema;
use utoipa::openapi::Required;
use utoipa::openapi::path::{Parameter, ParameterIn};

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

/// Builds the router. Operations get their path parameters, and a tag unless they have one.
pub fn router(routes: impl Iterator<Item = ApiRoute>) -> ApiRouter {
    let router = routes.fold(ApiRouter::new(), ApiRouter::routes);
    router.edit_operations(|path, operation| {
        let tag = if path.starts_with("/orgs/") {
            "organization"
        } else {
            "issue"
        };
        operation.tags.get_or_insert_with(|| vec![tag.to_owned()]);
        let parameters = operation.parameters.get_or_insert_default();
        parameters.splice(0..0, path_parameters(path).map(Into::into));
    })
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

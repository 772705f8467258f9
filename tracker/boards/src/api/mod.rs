//! REST routes. Those of boards are mounted twice: below repositories and below organisations.

mod boards;
mod cards;
mod issues;
mod parts;

use axum::response::Response;
use frontend_core::api::ApiError;
use frontend_core::routing::ApiRouter;
use utoipa::PartialSchema;
use utoipa::openapi::Required;
use utoipa::openapi::path::{Operation, Parameter, ParameterIn};

type ApiResult<T = Response> = Result<T, ApiError>;

/// The path parameters that handlers need not declare: name, whether it is a number, description.
const PARAMETERS: [(&str, bool, &str); 4] = [
    ("project", true, "The number of the board"),
    ("id", true, "The id of the card or part"),
    ("index", true, "The number of the issue or pull request"),
    ("milestone", false, "The id or title of the milestone"),
];
const REPOSITORY: &str = "/repos/{owner}/{repo}";

pub(crate) fn routes() -> ApiRouter {
    let of_boards = || [boards::routes(), cards::routes(), parts::routes()];
    let groups = [
        (REPOSITORY, "repo", Vec::from(of_boards())),
        ("/orgs/{org}", "org", Vec::from(of_boards())),
        (REPOSITORY, "issue", vec![issues::routes()]),
    ];
    let mut router = ApiRouter::new();
    for (prefix, id_prefix, routes) in groups {
        let routes = routes.into_iter().flatten();
        let group = routes.fold(ApiRouter::new(), ApiRouter::routes);
        let group = group.in_scope(id_prefix, "project");
        router = router.nest(prefix, group.edit_operations(add_parameters));
    }
    router
}

fn add_parameters(path: &str, operation: &mut Operation) {
    for (name, is_number, text) in PARAMETERS.into_iter().rev() {
        if path.contains(&format!("{{{name}}}")) {
            let mut parameter = Parameter::new(name);
            parameter.parameter_in = ParameterIn::Path;
            parameter.required = Required::True;
            parameter.description = Some(text.to_owned());
            parameter.schema = Some(if is_number {
                i64::schema()
            } else {
                String::schema()
            });
            let parameters = operation.parameters.get_or_insert_default();
            parameters.insert(0, parameter.into());
        }
    }
}

//! REST routes, mounted once for each scope.

mod actions;
mod environments;
mod groups;
mod job_api;
mod policy;
mod rules;
mod runners;
mod variables;

use domain::tokens::TokenPermission;
use frontend_core::routing::{ApiRouter, extension};
use utoipa::PartialSchema;
use utoipa::openapi::Required;
use utoipa::openapi::path::{Operation, Parameter, ParameterIn};

use crate::context::ScopeKind;

type Routes = ApiRouter;

pub(crate) fn routes() -> Routes {
    let secrets = || variables::routes().layer(extension(TokenPermission::Secrets));
    let of_runners = || extension(TokenPermission::OrganizationRunners);
    let of_repository = || {
        secrets()
            .merge(runners::routes().layer(of_runners()))
            .merge(policy::routes())
            .merge(actions::routes())
            .merge(rules::routes())
    };
    let of_owner = || of_repository().merge(groups::routes().layer(of_runners()));
    let environment = "/repos/{owner}/{repo}/environments/{environment_name}";
    let scopes = [
        (
            ScopeKind::Site,
            "/admin/actions",
            runners::routes()
                .merge(groups::routes())
                .merge(actions::routes())
                .merge(rules::routes()),
        ),
        (
            ScopeKind::Account,
            "/admin/users/{name}/actions",
            policy::routes(),
        ),
        (ScopeKind::User, "/user/actions", of_owner()),
        (ScopeKind::Organization, "/orgs/{org}/actions", of_owner()),
        (
            ScopeKind::Repository,
            "/repos/{owner}/{repo}/actions",
            of_repository().merge(job_api::routes()),
        ),
        (
            ScopeKind::Repository,
            "/repos/{owner}/{repo}",
            environments::routes(),
        ),
        (ScopeKind::Environment, environment, secrets()),
    ];
    scopes
        .into_iter()
        .fold(Routes::new(), |all, (kind, path, routes)| {
            let routes = routes.edit_operations(move |_, operation| describe(operation, kind));
            all.nest(path, routes.layer(extension(kind)))
        })
}

/// Completes the description of an operation. Its id has `{Scope}` or `{scope}` for the scope's name.
fn describe(operation: &mut Operation, kind: ScopeKind) {
    let (name, tag, parameter) = match kind {
        ScopeKind::Site => ("Admin", "admin", None),
        ScopeKind::Account => (
            "Admin",
            "admin",
            Some(("name", "The name of the user or organization")),
        ),
        ScopeKind::User => ("User", "user", None),
        ScopeKind::Organization => ("Org", "organization", None),
        ScopeKind::Repository => ("Repo", "repository", None),
        ScopeKind::Environment => (
            "Environment",
            "repository",
            Some(("environment_name", "The name of the environment")),
        ),
    };
    let id = operation.operation_id.take();
    operation.operation_id = id.map(|id| {
        id.replace("{Scope}", name)
            .replace("{scope}", &name.to_lowercase())
    });
    operation.tags = Some(vec![tag.to_owned()]);
    if let Some((name, text)) = parameter {
        let mut parameter = Parameter::new(name);
        (parameter.parameter_in, parameter.required) = (ParameterIn::Path, Required::True);
        (parameter.description, parameter.schema) = (Some(text.into()), Some(String::schema()));
        operation
            .parameters
            .get_or_insert_default()
            .insert(0, parameter.into());
    }
}

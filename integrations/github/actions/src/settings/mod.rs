//! Secrets, variables, runners and environments. Most handlers serve several kinds of scope.

mod branch_policies;
mod environments;
mod groups;
mod runners;
mod selection;
mod variables;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use ci_management::{ScopeKind, ScopeSettings};
use domain::tokens::TokenPermission;
use github_core::{Error, Result, Routes};
use http::request::Parts;

use crate::Services;

const SITE: &str = "/enterprises/{enterprise}/actions";
const ORGANIZATION: &str = "/orgs/{org}/actions";
const REPOSITORY: &str = "/repos/{owner}/{repo}/actions";
const ENVIRONMENT: &str = "/repos/{owner}/{repo}/environments/{environment_name}";

pub(crate) fn routes() -> Routes {
    let shared = |prefix| {
        variables::routes(prefix)
            .with(TokenPermission::Secrets)
            .merge(runners::routes(prefix).with(TokenPermission::OrganizationRunners))
    };
    let of_organization = shared(ORGANIZATION)
        .merge(selection::routes())
        .merge(groups::routes(ORGANIZATION).with(TokenPermission::OrganizationRunners));
    let of_repository = shared(REPOSITORY)
        .merge(environments::routes())
        .merge(variables::inherited_routes().with(TokenPermission::Secrets));
    variables::routes(ENVIRONMENT)
        .with(TokenPermission::Secrets)
        .merge(branch_policies::routes())
        .with(ScopeKind::Environment)
        .merge(
            runners::routes(SITE)
                .merge(groups::routes(SITE))
                .with(ScopeKind::Site),
        )
        .merge(of_organization.with(ScopeKind::Organization))
        .merge(of_repository.with(ScopeKind::Repository))
}

/// A request by someone who administers the route's scope.
struct Administer(Box<ScopeSettings>);

impl<S: Sync> FromRequestParts<S> for Administer {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let services: &Arc<Services> = parts.extensions.get().ok_or_else(Error::not_found)?;
        let mut settings = ScopeSettings::authorize(services.engine.clone(), parts).await?;
        // In GitHub's routes, `{name}` is a variable and not an account.
        let path = &mut settings.parameters;
        if path.variablename.is_empty() {
            path.variablename = std::mem::take(&mut path.name);
        }
        Ok(Self(Box::new(settings)))
    }
}

//! The scope that a request names, and the permission to manage it.

use std::ops::RangeInclusive;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use ci_dispatch::runners::Runners;
use ci_engine::{Engine, Environment, Error, Result};
use domain::audit::Event;
use domain::permissions::{Reason, authorize_unlimited};
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Forge, Namespace, Repository, Viewer};
use frontend_core::api::lookup::{namespace, signed_in};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Actions, Administer, Org, Owners, Repo, path_parameters};
use frontend_core::request::BaseUrl;
use http::request::Parts;
use platform_db::Batch;
use serde::Deserialize;

/// The way in which a route names its scope. Each route has one as an extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScopeKind {
    /// The site.
    Site,
    /// Any user or organisation, for a site administrator.
    Account,
    /// The signed-in user.
    User,
    /// An organisation, for its owners.
    Organization,
    /// A repository, for its administrators.
    Repository,
    /// An environment of such a repository.
    Environment,
}

/// The holder of settings.
pub enum Scope {
    /// The site.
    Site,
    /// A user or an organisation.
    Owner(Box<Namespace>),
    /// A repository.
    Repository(Box<Repository>),
    /// An environment of a repository.
    Environment(Box<Repository>, Box<Environment>),
}

/// The path parameters besides those of `Repo` and `Org`. Those that a route lacks are empty.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Parameters {
    /// The name of an account.
    pub name: String,
    /// The name of an environment.
    pub environment_name: String,
    /// The name of a secret or a variable.
    #[serde(alias = "secretname", alias = "secret_name")]
    pub variablename: String,
    /// The id of a runner.
    pub runner_id: String,
    /// The id of a runner group.
    pub runner_group_id: String,
}

/// A request by someone who administers a scope.
pub struct ScopeSettings {
    /// The engine.
    pub engine: Engine,
    /// The store of runners.
    pub runners: Runners,
    /// The way in which the route names the scope.
    pub kind: ScopeKind,
    /// The scope.
    pub scope: Scope,
    /// The viewer.
    pub viewer: Viewer,
    /// The site's address.
    pub base: BaseUrl,
    /// The path parameters.
    pub parameters: Parameters,
}

impl ScopeSettings {
    /// Finds the scope of a request, and checks that the viewer administers it.
    #[boxed::future]
    pub async fn authorize(engine: Engine, parts: &mut Parts) -> Result<Self, ApiError> {
        let (state, runners) = (&Arc::clone(&engine.state), Runners::new(&engine));
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let kind: ScopeKind = *parts.extensions.get().ok_or_else(ApiError::not_found)?;
        let parameters: Parameters = path_parameters(parts).await?;
        let scope = match kind {
            ScopeKind::Site => SiteAdmin::from_request_parts(parts, state)
                .await
                .map(|_| Scope::Site)?,
            ScopeKind::Account => {
                SiteAdmin::from_request_parts(parts, state).await?;
                Scope::Owner(Box::new(namespace(state, &viewer, &parameters.name).await?))
            }
            ScopeKind::User => {
                ApiError::require(authorize_unlimited(&viewer))?;
                let level = if parts.method.is_safe() {
                    Level::Read
                } else {
                    Level::Write
                };
                Scope::Owner(Box::new(signed_in(&viewer, level, Category::User)?.into()))
            }
            ScopeKind::Organization => {
                let org = Org::<Owners>::from_request_parts(parts, state).await?;
                Scope::Owner(Box::new(org.into_inner()))
            }
            ScopeKind::Repository | ScopeKind::Environment
                if parts.extensions.get::<TokenPermission>() == Some(&TokenPermission::Secrets) =>
            {
                let repo =
                    Repo::<Administer, frontend_core::permission::Secrets>::from_request_parts(
                        parts, state,
                    )
                    .await?;
                Scope::Repository(Box::new(repo.into_inner()))
            }
            ScopeKind::Repository | ScopeKind::Environment => {
                let repo = Repo::<Administer, Actions>::from_request_parts(parts, state).await?;
                Scope::Repository(Box::new(repo.into_inner()))
            }
        };
        // Settings are not public, even those of a public repository.
        if viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
            return Err(ApiError::forbidden(Reason::PublicOnly));
        }
        if viewer.user().is_some_and(|user| user.job.is_some()) {
            return Err(ApiError::forbidden(Reason::NotPermitted));
        }
        let scope = match scope {
            Scope::Repository(repository) if kind == ScopeKind::Environment => {
                let environment = engine
                    .environment(repository.key, &parameters.environment_name)
                    .await?;
                Scope::Environment(
                    repository,
                    Box::new(environment.ok_or(Error::NotFound("environment"))?),
                )
            }
            scope => scope,
        };
        let base = BaseUrl::from_parts(parts);
        Ok(Self {
            engine,
            runners,
            kind,
            scope,
            viewer,
            base,
            parameters,
        })
    }

    /// Returns the domain services.
    pub fn forge(&self) -> &Forge {
        &self.engine.state.forge
    }

    /// Returns the scope as the engine names it. The site has no secrets, variables or policy.
    pub fn holder(&self) -> Result<ci_engine::Scope> {
        match &self.scope {
            Scope::Site => Err(Error::NotFound("setting")),
            Scope::Owner(it) => Ok(ci_engine::Scope::Owner(it.owner.id)),
            Scope::Repository(it) => Ok(ci_engine::Scope::Repository(it.key)),
            Scope::Environment(_, it) => Ok(ci_engine::Scope::Environment(it.id)),
        }
    }

    /// Returns the scope's repository.
    pub fn repository(&self) -> Result<&Repository> {
        match &self.scope {
            Scope::Repository(repository) | Scope::Environment(repository, _) => Ok(repository),
            _ => Err(Error::NotFound("repository")),
        }
    }

    /// Returns the scope's environment.
    pub fn environment(&self) -> Result<&Environment> {
        match &self.scope {
            Scope::Environment(_, environment) => Ok(environment),
            _ => Err(Error::NotFound("environment")),
        }
    }

    /// Starts the batch of a change with its audit event.
    pub fn audit(&self, action: &'static str, details: &[(&'static str, &str)]) -> Batch {
        let event = match &self.scope {
            Scope::Site => Event::new(action, "instance"),
            Scope::Owner(it) => Event::new(action, &it.owner.name).owner(it.owner.id),
            Scope::Repository(repository) => Event::for_repository(action, repository),
            Scope::Environment(repository, it) => {
                Event::for_repository(action, repository).detail("environment", &it.name)
            }
        };
        let event = details
            .iter()
            .fold(event, |event, (name, value)| event.detail(name, value));
        event.statement(&self.engine.db).into()
    }
}

/// Replaces the error of a failed guard.
pub fn on_guard<T>(
    result: Result<T, impl Into<Error>>,
    replacement: impl FnOnce(usize) -> Error,
) -> Result<T> {
    result.map_err(|error| match error.into() {
        Error::Db(error) => error.failed_guard().map_or(Error::Db(error), replacement),
        error => error,
    })
}

/// Converts a number that must be in a range. `noun` starts the error's message.
pub fn in_range<T: TryFrom<i64>>(
    noun: &str,
    number: Option<i64>,
    range: RangeInclusive<i64>,
) -> Result<Option<T>> {
    let invalid = || {
        Error::Invalid(format!(
            "{noun} must be from {} to {}",
            range.start(),
            range.end()
        ))
    };
    let convert = |number: i64| T::try_from(number).ok().filter(|_| range.contains(&number));
    number
        .map(|number| convert(number).ok_or_else(invalid))
        .transpose()
}

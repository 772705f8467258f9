//! The extractors that name a request's repository or owner and check the permission.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::{
    Reason, Rights, authorize_as, authorize_unlimited, granted_repositories, readable_repositories,
};
use domain::tokens::{Category as TokenCategory, Level, TokenPermission};
use domain::{Action, Namespace, Repository, Unit, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::lookup::{namespace, permitted, signed_in};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{AnyUnit, Anyone, Org, Owners, Read, Repo, path_parameters};
use frontend_core::request::BaseUrl;
use http::request::Parts;
use platform_db::{Batch, SqlBuilder, Statement, sql};
use review_dependencies::Updates;
use review_findings::limits::TITLE_CHARS;
use review_findings::{Filter, Findings, Scope, State, may_read, require_person};
use review_pulls::{Pull, Pulls};
use scan_core::{Category, Severity, excerpt};
use serde::Deserialize;
use utoipa::IntoParams;

use crate::DashboardModule;

pub(crate) type Result<T, E = ApiError> = std::result::Result<T, E>;

#[derive(Deserialize)]
struct Parameters {
    org: Option<String>,
    owner: Option<String>,
    repo: Option<String>,
    id: Option<String>,
}

/// A request about a repository or an owner that the viewer may see. One that changes something needs
/// write access to the code.
pub(crate) struct Context {
    pub(crate) findings: Findings,
    pub(crate) pulls: Pulls,
    pub(crate) updates: Option<Updates>,
    pub(crate) viewer: Viewer,
    pub(crate) base: BaseUrl,
    pub(crate) namespace: Namespace,
    pub(crate) repository: Option<Repository>,
    /// The path parameter that names a finding.
    pub(crate) id: String,
}

/// A request by someone who administers a repository or an owner.
pub(crate) struct Administration(pub(crate) Context);

/// The findings that a request names and that its viewer may read.
pub(crate) struct Selection {
    pub(crate) context: Context,
    pub(crate) scope: Scope,
    pub(crate) filter: Filter,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PullQuery {
    /// The number of one of the repository's pull requests. The default is the default branch.
    pull: Option<u64>,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct FilterQuery {
    /// `open`, `dismissed` or `fixed`.
    #[param(value_type = Option<String>)]
    state: Option<State>,
    /// `critical`, `high`, `medium`, `low` or `info`.
    #[param(value_type = Option<String>)]
    severity: Option<Severity>,
    /// A category, such as `code`, `secret`, `dependency` or `license`.
    #[param(value_type = Option<String>)]
    category: Option<Category>,
    /// A scanner or an uploaded tool, such as `sast`.
    source: Option<String>,
}

impl Context {
    async fn load(parts: &mut Parts, state: &Arc<AppState>, action: Action) -> Result<Self> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let module = parts.extensions.get().cloned();
        let DashboardModule {
            findings,
            pulls,
            updates,
        } = module.ok_or_else(ApiError::not_found)?;
        let (path, mut repository) = (path_parameters::<Parameters>(parts).await?, None);
        let level = match parts.method.is_safe() {
            true => Level::Read,
            false => Level::Write,
        };
        let namespace = if path.repo.is_some() {
            let repo = Repo::<Read, AnyUnit>::from_request_parts(parts, state).await?;
            if action != Action::Read {
                let permission = match action {
                    Action::Administer => TokenPermission::Administration,
                    _ => TokenPermission::SecurityEvents,
                };
                ApiError::require(authorize_as(
                    &viewer,
                    action,
                    Some(Unit::Code),
                    (level, permission),
                    &repo,
                ))?;
            }
            repository.insert(repo.into_inner()).owner.clone().into()
        } else if path.org.is_some() && action == Action::Read {
            let org = Org::<Anyone>::from_request_parts(parts, state).await?;
            org.into_inner()
        } else if path.org.is_some() {
            let org = Org::<Owners>::from_request_parts(parts, state).await?;
            org.into_inner()
        } else if let Some(name) = path.owner.filter(|_| action == Action::Read) {
            namespace(state, &viewer, &name).await?
        } else {
            ApiError::require(authorize_unlimited(&viewer))?;
            signed_in(&viewer, level, TokenCategory::User)?.into()
        };
        let context = Self {
            findings,
            pulls,
            updates,
            viewer,
            base: BaseUrl::from_parts(parts),
            namespace,
            repository,
            id: path.id.unwrap_or_default(),
        };
        if action != Action::Read {
            context.user()?;
        }
        Ok(context)
    }

    /// Returns the viewer's account. The token of a CI job and a `public-only` token are refused.
    pub(crate) fn user(&self) -> Result<&User> {
        require_person(&self.viewer)
    }

    fn refusal(&self) -> ApiError {
        let anonymous = permitted(&self.viewer, Level::Read, TokenPermission::SecurityEvents).err();
        anonymous.unwrap_or_else(|| ApiError::forbidden(Reason::NotPermitted))
    }

    pub(crate) fn repository(&self) -> Result<&Repository> {
        self.repository.as_ref().ok_or_else(ApiError::not_found)
    }

    /// Checks that the viewer may read the findings of a scope, and returns its pull request.
    pub(crate) async fn authorize(&self, scope: Scope) -> Result<Option<Pull>> {
        match (&self.repository, scope) {
            (Some(repository), Scope::DefaultBranch) => match may_read(&self.viewer, repository) {
                true => Ok(None),
                false => Err(self.refusal()),
            },
            (Some(repository), Scope::Pull(number)) => {
                let pull = self.pulls.find(repository, number).await?;
                let is_allowed = repository.allows(&self.viewer, Action::Read, Unit::Pulls);
                let pull = pull.filter(|_| is_allowed).ok_or_else(ApiError::not_found);
                pull.map(Some)
            }
            (None, Scope::DefaultBranch) => {
                signed_in(&self.viewer, Level::Read, TokenCategory::Repository)?;
                self.user().map(|_| None)
            }
            (None, Scope::Pull(_)) => Err(ApiError::invalid("`pull` needs a repository")),
        }
    }

    /// Requests a whole new scan of a pull request or the default branch.
    pub(crate) async fn rescan(&self, scope: Scope) -> Result<()> {
        let repository = self.repository()?;
        if self.authorize(scope).await?.is_some_and(|it| !it.is_open()) {
            return Err(ApiError::invalid("a closed pull request is not scanned"));
        } else if !self.findings.policy(repository).await?.scanning {
            return Err(ApiError::invalid("scanning is off for this repository"));
        }
        let (findings, mut batch) = (&self.findings, Batch::new());
        findings.request_rescan(&mut batch, repository.key, scope)?;
        Ok(findings.db.execute(batch).await.map(drop)?)
    }

    /// Returns a `WHERE` clause for the owner's repositories `r`, of the account `u`, whose code the viewer
    /// may write.
    pub(crate) fn writable(&self) -> Statement {
        let owned = "WHERE r.owner_id = $1 AND r.state || '' = 'active' AND";
        let mut clause = SqlBuilder::new(sql!(owned, self.namespace.owner.id));
        clause.push(readable_repositories(&self.viewer, Unit::Code));
        clause.push(sql!(format!(
            "AND {}",
            domain::permissions::accepting_owners(&self.viewer, "r.owner_id")
        )));
        clause.push(sql!("AND")).push(match self.user() {
            Ok(user) if user.is_admin => sql!("1 = 1"),
            Ok(user) => granted_repositories(user.id, Rights::to_write(Unit::Code)),
            Err(_) => sql!("1 = 0"),
        });
        clause.build()
    }
}

impl Selection {
    /// Continues a query with a `WHERE` clause for the findings or scans `f`, without the filter.
    pub(crate) fn restrict(&self, start: Statement) -> SqlBuilder {
        let mut query = SqlBuilder::new(start);
        query.push(sql!("WHERE f.pull_number = $1 AND", self.scope));
        if let Some(repository) = &self.context.repository {
            query.push(sql!("f.repository_id = $1", repository.key));
        } else {
            let keys = "SELECT r.id FROM repositories r JOIN users u ON u.id = r.owner_id";
            query.push(sql!(format!("f.repository_id IN ({keys}")));
            query.push(self.context.writable()).push(sql!(")"));
        }
        query
    }
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let is_safe = parts.method.is_safe();
        let action = if is_safe { Action::Read } else { Action::Write };
        Box::pin(Self::load(parts, state, action)).await
    }
}

impl FromRequestParts<Arc<AppState>> for Administration {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let context = Context::load(parts, state, Action::Administer);
        Box::pin(context).await.map(Self)
    }
}

impl FromRequestParts<Arc<AppState>> for Selection {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let context = Context::from_request_parts(parts, state).await?;
        let scope = Scope::from(Query::<PullQuery>::parse(&parts.uri)?.0.pull.unwrap_or(0));
        context.authorize(scope).await?;
        let Query(query) = Query::<FilterQuery>::parse(&parts.uri)?;
        let filter = Filter {
            state: query.state,
            severity: query.severity,
            category: query.category,
            source: query.source.map(|name| excerpt(&name, TITLE_CHARS)),
            ..Filter::default()
        };
        Ok(Self {
            context,
            scope,
            filter,
        })
    }
}

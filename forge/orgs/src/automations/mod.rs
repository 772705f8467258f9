//! Listing automations, taking them over and resuming them, for a repository, an owner and the site.

pub(crate) mod api;
pub(crate) mod pages;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::automations::{Automation, Filter, Kind, Pause, Place};
use domain::permissions::Reason;
use domain::tokens::{Category, Level};
use domain::{AccountId, Namespace, Repository, Slice, Viewer};
use frontend_core::AppState;
use frontend_core::api::lookup::{
    browsing, require_git_permissions, signed_in, with_all_permissions,
};
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::permission::{Administer, Org, Owners, Repo};
use http::request::Parts;

/// The most automations that one request takes over or resumes.
const TAKEN_AT_ONCE: u32 = 500;

/// The extension that tells a route which scope it is mounted for.
#[derive(Clone, Copy)]
enum ScopeKind {
    Repository,
    Organization,
    User,
    Site,
}

enum Scope {
    Repository(Box<Repository>),
    Organization(Box<Namespace>),
    User,
    Site,
}

/// A request by a user who administers the route's scope.
struct Context {
    state: Arc<AppState>,
    scope: Scope,
    user: AccountId,
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let level = match parts.method.is_safe() {
            true => Level::Read,
            false => Level::Write,
        };
        let kind = parts.extensions.get::<ScopeKind>().copied();
        let scope = match kind.ok_or_else(ApiError::not_found)? {
            ScopeKind::Repository => {
                let repo = Repo::<Administer>::from_request_parts(parts, state).await?;
                Scope::Repository(Box::new(repo.into_inner()))
            }
            ScopeKind::Organization => {
                let org = Org::<Owners>::from_request_parts(parts, state).await?;
                Scope::Organization(Box::new(org.into_inner()))
            }
            ScopeKind::User => signed_in(&viewer, level, Category::User).map(|_| Scope::User)?,
            ScopeKind::Site => {
                SiteAdmin::from_request_parts(parts, state).await?;
                Scope::Site
            }
        };
        // Every scope includes repositories, also private ones.
        let user = match (&scope, level) {
            (Scope::Repository(_), Level::Read) => browsing(&viewer, Category::Repository)?.id,
            (Scope::Repository(_), Level::Write) => with_all_permissions(&viewer, level)?.id,
            _ => signed_in(&viewer, level, Category::Repository)?.id,
        };
        if viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
            return Err(ApiError::forbidden(Reason::PublicOnly));
        }
        // Credentials must not resume what they could not set up.
        if level == Level::Write {
            ApiError::refuse_delegated(&viewer)?;
            require_git_permissions(&viewer, level)?;
            if !matches!(scope, Scope::Repository(_)) {
                signed_in(&viewer, Level::Read, Category::Issue)?;
                signed_in(&viewer, Level::Write, Category::Package)?;
            }
        }
        let state = Arc::clone(state);
        Ok(Self { state, scope, user })
    }
}

impl Context {
    fn place(&self) -> Place {
        match &self.scope {
            Scope::Repository(repository) => Place::Repository(repository.key),
            Scope::Organization(namespace) => Place::Owner(namespace.owner.id),
            Scope::User => Place::Owner(self.user),
            Scope::Site => Place::Site,
        }
    }

    async fn find(&self, id: i64) -> Result<Automation, ApiError> {
        let found = self.state.forge.automations.find(self.place(), id).await?;
        found.ok_or_else(ApiError::not_found)
    }

    async fn take_over(&self, id: i64) -> Result<Automation, ApiError> {
        let (automations, found) = (&self.state.forge.automations, self.find(id).await?);
        automations.take_over(&found, self.user).await?;
        self.find(id).await
    }

    /// Takes over a user's automations, except those of disabled owners. Returns how many were taken,
    /// and how many the user still has.
    async fn take_over_from(&self, name: &str) -> Result<(u64, u64), ApiError> {
        if name.trim().is_empty() {
            return Err(ApiError::invalid(
                "`responsible` must name the user whose automations you take over",
            ));
        }
        let automations = &self.state.forge.automations;
        let filter = Filter {
            responsible: Some(name),
            is_paused: None,
        };
        let slice = Slice {
            limit: TAKEN_AT_ONCE,
            offset: 0,
        };
        let (page, mut taken) = (automations.list(self.place(), filter, slice).await?, 0);
        for automation in page.items.iter().filter(|it| self.can_take(it)) {
            automations.take_over(automation, self.user).await?;
            taken += 1;
        }
        Ok((taken, page.total.saturating_sub(taken)))
    }

    async fn resume(&self, id: i64) -> Result<Automation, ApiError> {
        let (automations, found) = (&self.state.forge.automations, self.find(id).await?);
        let one = std::slice::from_ref(&found);
        automations.resume(one, self.user).await?;
        Ok(found)
    }

    /// Resumes what a restore has paused. Returns how many were resumed, and how many remain.
    async fn resume_all(&self) -> Result<(u64, u64), ApiError> {
        let automations = &self.state.forge.automations;
        let slice = Slice {
            limit: TAKEN_AT_ONCE,
            offset: 0,
        };
        let page = automations.list_restored(self.place(), slice).await?;
        automations.resume(&page.items, self.user).await?;
        let resumed = page.items.len() as u64;
        Ok((resumed, page.total.saturating_sub(resumed)))
    }

    /// Returns whether taking over an automation would change anything.
    fn can_take(&self, automation: &Automation) -> bool {
        match automation.pause {
            _ if matches!(automation.kind, Kind::ServiceToken | Kind::SiteTask) => false,
            Some(pause) => pause != Pause::OwnerDisabled,
            None => automation.responsible_id != Some(self.user),
        }
    }

    /// Returns the page on which an automation is edited or deleted. Another user's own settings
    /// have no address.
    fn page_of(&self, automation: &Automation) -> Option<String> {
        let (id, owner) = (automation.id, automation.owner.as_deref());
        let repository = automation.repository.as_deref();
        let settings = match (repository, owner) {
            (Some(name), _) => Some(format!("/{name}/settings")),
            (_, Some(name)) if automation.is_of_organization => {
                Some(format!("/org/{name}/settings"))
            }
            (_, Some(_)) => {
                (automation.owner_id == Some(self.user)).then(|| "/user/settings".to_owned())
            }
            (None, None) => Some("/-/admin".to_owned()),
        };
        Some(match automation.kind {
            Kind::Webhook => format!("{}/hooks/{id}", settings?),
            Kind::PushMirror | Kind::PullMirror => format!("{}/mirrors", settings?),
            Kind::ServiceToken => format!("{}/service_accounts", settings?),
            Kind::DeployKey => format!("{}/keys", settings?),
            Kind::Runner | Kind::RunnerToken => format!("{}/actions/runners", settings?),
            Kind::PackageReplication => format!("/{}/-/package-rules/replication/{id}", owner?),
            Kind::AuditStream => format!("{}/audit-stream", settings?),
            Kind::SiteTask => return None,
            Kind::Schedule => format!("/{}/actions?workflow={id}", repository?),
        })
    }
}

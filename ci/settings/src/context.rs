//! The extractor through which routes and pages reach the settings of a scope.

use std::ops::Deref;

use axum::extract::FromRequestParts;
use ci_actions::{ActionUsage, UsageScope};
use ci_engine::Result;
use ci_management::ScopeSettings;
pub(crate) use ci_management::{Scope, ScopeKind, in_range, on_guard};
use frontend_core::api::ApiError;
use http::request::Parts;
use platform_db::{Page, Slice};

use crate::Settings;

/// A request by someone who administers a scope.
pub(crate) struct Context(ScopeSettings);

impl<S: Sync> FromRequestParts<S> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let module = parts.extensions.get().cloned();
        let Settings { engine } = module.ok_or_else(ApiError::not_found)?;
        ScopeSettings::authorize(engine, parts).await.map(Self)
    }
}

impl Deref for Context {
    type Target = ScopeSettings;

    fn deref(&self) -> &ScopeSettings {
        &self.0
    }
}

impl Context {
    /// Lists the actions that the scope's jobs have used.
    pub(crate) async fn action_usage(&self, slice: Slice) -> Result<Page<ActionUsage>> {
        let scope = match &self.scope {
            Scope::Site => UsageScope::Site,
            Scope::Owner(it) => UsageScope::Owner(it.owner.id),
            Scope::Repository(it) | Scope::Environment(it, _) => UsageScope::Repository(it.key),
        };
        Ok(ci_actions::list_usage(&self.engine.db, scope, slice).await?)
    }
}

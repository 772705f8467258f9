//! An owner's policy for archiving and deleting repositories.

mod api;
mod apply;
mod page;
mod policy;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use axum::Router;
use axum::extract::FromRequestParts;
use domain::accounts::OwnedData;
use domain::permissions::Reason;
use domain::repositories::{DeleteRepositoryError, DeletionPolicy};
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Namespace, Repository, Viewer};
use frontend_core::api::{ApiError, lookup};
use frontend_core::permission::{Org, Owners};
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, Module, NavigationArea, NavigationEntry};
use http::request::Parts;
use platform_db::{Db, Schema};
use platform_jobs::{Registry, Schedule};

use self::policy::{DAY, StoredPolicy, days};

const SCHEMA: Schema = Schema {
    module: "repository_policies",
    migrations: &[(
        "policies",
        "
CREATE TABLE repository_policies (
    owner_id BIGINT NOT NULL PRIMARY KEY,
    policy TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL
)
",
    )],
};

/// The module of these policies.
#[derive(Debug)]
pub struct RepositoryPolicies(Arc<AppState>);

impl RepositoryPolicies {
    /// Creates the module, and makes deletions follow the policies.
    pub fn new(state: &Arc<AppState>) -> Self {
        let forge = &state.forge;
        forge
            .repositories
            .set_deletion_policy(DeletionRules(forge.db.clone()));
        Self(Arc::clone(state))
    }
}

impl Module for RepositoryPolicies {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        page::routes()
    }

    fn register_jobs(&self, jobs: &mut Registry) {
        jobs.schedule(Schedule::every(DAY), self.0.forge.db.clone(), apply::start);
        jobs.register(self.0.clone(), apply::apply);
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![OwnedData {
            name: "repository policy",
            exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
            delete_foreign: None,
            delete: &["DELETE FROM repository_policies WHERE owner_id = $1"],
        }]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = |area, path| {
            NavigationEntry::new(area, "Archiving", path)
                .icon(frontend_ui::icons::LuArchive)
                .order(78)
        };
        vec![
            entry(NavigationArea::OrganizationSettings, "/settings/archiving"),
            entry(NavigationArea::UserSettings, page::USER_PATH),
        ]
    }
}

#[derive(Debug)]
struct DeletionRules(Db);

#[async_trait]
impl DeletionPolicy for DeletionRules {
    async fn check(&self, repository: &Repository) -> Result<Duration, DeleteRepositoryError> {
        let policy = StoredPolicy::read(&self.0, repository.owner.id)
            .await?
            .policy;
        if policy.require_archived && repository.archived.is_none() {
            let owner = &repository.owner.name;
            let message = format!(
                "the policy of {owner} allows deleting only archived repositories; archive it first"
            );
            return Err(DeleteRepositoryError::Refused(message));
        }
        Ok(days(policy.restore_days.unwrap_or(0)))
    }
}

/// The signed-in user, or an organisation that the user owns.
struct Holder(Namespace);

impl FromRequestParts<Arc<AppState>> for Holder {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let level = if parts.method.is_safe() {
            Level::Read
        } else {
            Level::Write
        };
        let path = parts.extensions.get::<axum::extract::MatchedPath>();
        let namespace = match path.is_some_and(|it| it.as_str().contains("{org}")) {
            true => Org::<Owners>::from_request_parts(parts, state)
                .await?
                .into_inner(),
            false => lookup::signed_in(&viewer, level, Category::User)?.into(),
        };
        // A policy names private repositories, and can delete them.
        lookup::signed_in(&viewer, level, Category::Repository)?;
        if level == Level::Write {
            lookup::permitted(&viewer, level, TokenPermission::Deletion)?;
        }
        match viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
            true => Err(ApiError::forbidden(Reason::PublicOnly)),
            false => Ok(Self(namespace)),
        }
    }
}

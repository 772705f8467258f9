//! Manages the runners, runner groups and registration tokens of a scope.

use ci_dispatch::limits::GROUP_REPOSITORIES;
use ci_dispatch::runners::{
    GroupId, GroupSettings, Runner, RunnerChange, RunnerGroup, RunnerId, RunnerScope,
};
use ci_engine::{Error, Result};
use domain::RepositoryKey;
use domain::tokens::{Category, Level};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::{require_git_permissions, signed_in, with_all_permissions};
use platform_db::{SqlBuilder, sql};

use crate::scope::{Scope, ScopeKind, ScopeSettings};

/// Converts the number by which REST and forms name a group. 0 is the default group.
pub fn group_id(number: i64) -> Option<GroupId> {
    (number != 0).then_some(GroupId(number))
}

/// Refuses more repositories than a group may list, before they are looked up.
pub fn check_repository_count(count: usize) -> Result<()> {
    match count > GROUP_REPOSITORIES {
        true => Err(Error::Invalid(format!(
            "a runner group lists at most {GROUP_REPOSITORIES} repositories"
        ))),
        false => Ok(()),
    }
}

impl ScopeSettings {
    /// Returns the scope as the store of runners names it.
    pub fn runner_scope(&self) -> RunnerScope {
        match &self.scope {
            Scope::Site => RunnerScope::Instance,
            Scope::Owner(it) => RunnerScope::Owner(it.owner.id),
            Scope::Repository(it) | Scope::Environment(it, _) => RunnerScope::Repository(it.key),
        }
    }

    /// Returns whether a runner is managed here. The site manages those of all scopes.
    pub fn manages(&self, runner: &Runner) -> bool {
        [RunnerScope::Instance, runner.scope()].contains(&self.runner_scope())
    }

    /// Returns the runner that the path names.
    #[boxed::future]
    pub async fn runner(&self) -> Result<Runner> {
        let runner = self
            .runners
            .find(RunnerId(self.parameters.runner_id.parse().unwrap_or(0)))
            .await?;
        runner
            .filter(|runner| self.manages(runner))
            .ok_or(Error::NotFound("runner"))
    }

    /// Disables, enables or moves the runner that the path names. `None` keeps a value.
    #[boxed::future]
    pub async fn change_runner(
        &self,
        disabled: Option<bool>,
        group: Option<i64>,
    ) -> Result<Runner> {
        let runner = self.runner().await?;
        let is_disabled = disabled.unwrap_or(runner.is_disabled).to_string();
        let group_text = group
            .or(runner.group_id.map(|id| id.0))
            .unwrap_or(0)
            .to_string();
        let id = runner.id.to_string();
        let batch = self.audit(
            "ci.runner.edit",
            &[
                ("id", &id),
                ("name", &runner.name),
                ("disabled", &is_disabled),
                ("group", &group_text),
            ],
        );
        let change = RunnerChange {
            is_disabled: disabled,
            group: group.map(group_id),
        };
        self.runners.update(&runner, change, batch).await
    }

    /// Deletes the runner that the path names.
    #[boxed::future]
    pub async fn delete_runner(&self) -> Result<()> {
        let runner = self.runner().await?;
        let batch = self.audit(
            "ci.runner.delete",
            &[("id", &runner.id.to_string()), ("name", &runner.name)],
        );
        self.runners.delete(&runner, batch).await
    }

    /// Checks the scopes of the viewer's token before a registration token is shown.
    ///
    /// A runner gets the code and the secrets of its jobs, so a scope that only reads, or that covers only an
    /// account's settings, does not suffice for a registration token.
    pub fn require_token_scopes(&self) -> Result<(), ApiError> {
        let category = match self.kind {
            ScopeKind::Site | ScopeKind::Account => {
                return signed_in(&self.viewer, Level::Write, Category::Admin).map(drop);
            }
            ScopeKind::User => Category::User,
            ScopeKind::Organization => Category::Organization,
            ScopeKind::Repository | ScopeKind::Environment => {
                with_all_permissions(&self.viewer, Level::Write)?;
                require_git_permissions(&self.viewer, Level::Write)?;
                return ApiError::refuse_delegated(&self.viewer);
            }
        };
        signed_in(&self.viewer, Level::Write, category)?;
        ApiError::refuse_delegated(&self.viewer)?;
        signed_in(&self.viewer, Level::Read, Category::Repository).map(drop)
    }

    /// Replaces a group's registration token, and returns the new one.
    #[boxed::future]
    pub async fn reset_token(&self, group: i64) -> Result<String> {
        let batch = self.audit("ci.runner_token.reset", &[("group", &group.to_string())]);
        self.runners
            .reset_registration_token(self.runner_scope(), group_id(group), batch)
            .await
    }

    /// Returns the group that the path names.
    #[boxed::future]
    pub async fn group(&self) -> Result<RunnerGroup> {
        let id = GroupId(self.parameters.runner_group_id.parse().unwrap_or(0));
        self.runners.group(self.runner_scope(), id).await
    }

    /// Returns the ids and full names of those of the repositories that are in the scope.
    #[boxed::future]
    pub async fn repository_names(
        &self,
        keys: &[RepositoryKey],
    ) -> Result<Vec<(RepositoryKey, String)>> {
        let mut query = SqlBuilder::new(sql!(
            "SELECT r.id, u.name || '/' || r.name AS full_name FROM repositories r \
             JOIN users u ON u.id = r.owner_id WHERE r.state || '' = 'active'"
        ));
        if let Scope::Owner(it) = &self.scope {
            query.push(sql!("AND r.owner_id + 0 = $1", it.owner.id));
        }
        let query = query
            .push_in("AND r.id", keys.iter().copied())
            .push(sql!("ORDER BY u.name_key, r.name"))
            .build();
        Ok(self.engine.db.fetch_all(query).await?)
    }

    /// Creates a group, or replaces the settings of `old`. Its repositories must have been checked.
    #[boxed::future]
    pub async fn save_group(
        &self,
        old: Option<&RunnerGroup>,
        settings: &GroupSettings,
    ) -> Result<RunnerGroup> {
        let action = old.map_or("ci.runner_group.create", |_| "ci.runner_group.edit");
        let repositories = settings
            .repositories
            .as_ref()
            .map_or("all".to_owned(), |keys| serde_json::json!(keys).to_string());
        let batch = self.audit(
            action,
            &[("name", &settings.name), ("repositories", &repositories)],
        );
        match old {
            Some(old) => {
                self.runners
                    .update_group(self.runner_scope(), old.id, settings, batch)
                    .await
            }
            None => {
                self.runners
                    .create_group(self.runner_scope(), settings, batch)
                    .await
            }
        }
    }

    /// Deletes the group that the path names.
    #[boxed::future]
    pub async fn delete_group(&self) -> Result<()> {
        let group = self.group().await?;
        let batch = self.audit("ci.runner_group.delete", &[("name", &group.name)]);
        self.runners
            .delete_group(self.runner_scope(), group.id, batch)
            .await
    }
}

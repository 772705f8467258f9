//! The repository that a name meant when a job first got it from this server.
//!
//! A binding outlives its repository and its owner. Only a site administrator's choice replaces it, or a
//! user who replaces a repository of their own.

use domain::audit::Event;
use domain::{AccountId, Repository, RepositoryKey};
use git_id::ObjectId;
use platform_db::{Db, DbError, Statement, sql};
use serde::Deserialize;

use super::resolve::{GONE, refusal};
use super::{SourceState, Usage, load};
use crate::error::Result;
use crate::upstream::{Upstream, is_repository_name};

/// `is_refused` is set while jobs fail because the name leads elsewhere.
pub(crate) const TABLE: &str = "
CREATE TABLE ci_action_bindings (
    name TEXT NOT NULL PRIMARY KEY,
    provider_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    is_refused BIGINT NOT NULL
)
";

const INSERT: &str = "INSERT INTO ci_action_bindings (name, provider_id, owner_id, is_refused) VALUES ($1, $2, $3, $4)";

const REPLACED: &str = "is now another repository than the one that jobs used before";

#[derive(Clone, Copy, Deserialize)]
pub(super) struct Binding {
    provider_id: RepositoryKey,
    /// The repository's owner at the time; 0 if it is unknown.
    owner_id: AccountId,
    is_refused: bool,
}

pub(super) async fn find(db: &Db, name: &str) -> Result<Option<Binding>, DbError> {
    let query = "SELECT provider_id, owner_id, is_refused FROM ci_action_bindings WHERE name = $1";
    db.fetch_optional(sql!(query, name)).await
}

/// Returns the statement that binds a name to a repository, or to none.
pub(super) fn replace(name: &str, provider: Option<&Repository>) -> Statement {
    let Some(provider) = provider else {
        return sql!("DELETE FROM ci_action_bindings WHERE name = $1", name);
    };
    let upsert = format!(
        "{INSERT} ON CONFLICT (name) DO UPDATE SET provider_id = $2, owner_id = $3, is_refused = $4"
    );
    sql!(upsert, name, provider.key, provider.owner.id, false)
}

impl Upstream {
    /// Records that a lower-case name was served from a repository. Only the first use writes.
    pub(crate) async fn bind(&self, name: &str, provider: &Repository) -> Result<(), DbError> {
        let statement = match find(&self.db, name).await? {
            None => {
                let insert = format!("{INSERT} ON CONFLICT DO NOTHING");
                sql!(insert, name, provider.key, provider.owner.id, false)
            }
            // The repository was restored, or has its name back.
            Some(bound) if bound.is_refused && bound.provider_id == provider.key => {
                sql!(
                    "UPDATE ci_action_bindings SET is_refused = 0 WHERE name = $1",
                    name
                )
            }
            Some(_) => return Ok(()),
        };
        self.db.execute(statement).await.map(drop)
    }

    /// Refuses a use that would get a bound name from anywhere but its repository.
    pub(crate) async fn check_binding(&self, usage: Usage<'_>, is_upstream: bool) -> Result<()> {
        let provider = usage.provider.filter(|_| !is_upstream);
        // On this server, a commit id means the same content in every repository.
        let is_commit = usage.reference.parse::<ObjectId>().is_ok();
        if !is_repository_name(usage.name)
            || provider.is_some_and(|it| is_commit || it.key == usage.user.key)
        {
            return Ok(());
        }
        let bound = match find(&self.db, usage.name).await? {
            None => self.earlier_binding(usage).await?,
            bound => bound,
        };
        let Some(bound) = bound else {
            return Ok(());
        };
        let problem = match provider {
            Some(provider) if provider.key == bound.provider_id => return Ok(()),
            Some(provider) if self.is_own_replacement(bound, provider).await? => {
                self.db.execute(replace(usage.name, Some(provider))).await?;
                return Ok(());
            }
            Some(_) => REPLACED,
            None if self.keeps_upstream(bound, usage).await? => return Ok(()),
            None => GONE,
        };
        if !bound.is_refused {
            let mark = format!("{INSERT} ON CONFLICT (name) DO UPDATE SET is_refused = $4");
            let mark = sql!(mark, usage.name, bound.provider_id, bound.owner_id, true);
            let event = Event::new("ci.action_source.conflict", usage.name).statement(&self.db);
            self.db.execute(vec![mark, event]).await?;
        }
        Err(refusal(usage.name, problem))
    }

    /// Returns whether a job has had the upstream's action all along, or an administrator chose that. Otherwise
    /// anybody could block an action by using and deleting a namesake. The owner's jobs did use the namesake.
    async fn keeps_upstream(&self, bound: Binding, usage: Usage<'_>) -> Result<bool> {
        if bound.owner_id == usage.user.owner.id {
            return Ok(false);
        }
        let used = self.used_providers(usage).await?;
        Ok(match load(&self.db, usage.name).await? {
            Some((SourceState::PinnedUpstream, _)) => true,
            Some((SourceState::Upstream, _)) => !used.contains(&bound.provider_id.0),
            _ => used == [0],
        })
    }

    /// Returns whether one user has owned both repositories. In an organisation, a member who could not
    /// write the first one may have created the second.
    async fn is_own_replacement(
        &self,
        bound: Binding,
        provider: &Repository,
    ) -> Result<bool, DbError> {
        if provider.owner.is_organization || provider.owner.id != bound.owner_id {
            return Ok(false);
        }
        let transferred = "SELECT id FROM repositories WHERE id = $1 AND owner_id <> $2";
        let transferred = sql!(transferred, bound.provider_id, bound.owner_id);
        Ok(self.db.fetch_optional::<i64>(transferred).await?.is_none())
    }

    /// Infers the binding of a name that a release without bindings served: from the downloads of the job's
    /// repository, or from a deleted repository of an owner whose workflows were called.
    async fn earlier_binding(&self, usage: Usage<'_>) -> Result<Option<Binding>> {
        if let Some((SourceState::Upstream | SourceState::PinnedUpstream, _)) =
            load(&self.db, usage.name).await?
        {
            return Ok(None);
        }
        let used = self.used_providers(usage).await?;
        if usage.provider.is_some_and(|it| used.contains(&it.key.0)) {
            return Ok(None);
        }
        let mut provider = used.into_iter().find(|id| *id != 0);
        if let (None, None, Some((owner, name))) =
            (provider, usage.provider, usage.name.split_once('/'))
        {
            let deleted = "SELECT r.id FROM users u JOIN removed_repositories r ON r.owner_id = u.id \
                 JOIN publishers p ON p.account_id = u.id AND p.kind = 'actions' \
                 WHERE u.name_key = $1 AND lower(r.name) = $2 LIMIT 1";
            provider = self.db.fetch_optional(sql!(deleted, owner, name)).await?;
        }
        Ok(provider.map(|id| Binding {
            provider_id: RepositoryKey(id),
            owner_id: AccountId(0),
            is_refused: false,
        }))
    }
}

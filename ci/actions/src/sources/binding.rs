//! The repository that a name meant when a job first got it from this server.
//!
//! Only a site administrator replaces or frees such a [binding](domain::name_bindings), or a user who replaces a
//! repository of their own.

use domain::audit::Event;
use domain::name_bindings::{self, Binding, Kind, Name, Source};
use domain::{AccountId, Repository};
use git_id::ObjectId;
use platform_db::{Db, DbError, Statement, sql};

use super::resolve::{GONE, refusal};
use super::{SourceState, Usage, load};
use crate::error::Result;
use crate::upstream::{Upstream, is_repository_name};

/// The table in which the previous release stores its bindings. Only [`import`] reads it.
pub(crate) const TABLE: &str = "
CREATE TABLE ci_action_bindings (
    name TEXT NOT NULL PRIMARY KEY,
    provider_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    is_refused BIGINT NOT NULL
)
";

const REPLACED: &str = "is now another repository than the one that jobs used before";

pub(super) fn key(name: &str) -> Name {
    Name::of_site(Kind::Action, name)
}

/// Describes a repository that may no longer exist.
fn source(id: i64, owner: AccountId) -> Source {
    Source {
        id,
        owner,
        description: format!("the repository with the id {id}"),
    }
}

/// Binds the names in [`TABLE`].
pub(crate) async fn import(db: &Db) -> Result<(), DbError> {
    let query = "SELECT name, provider_id, owner_id FROM ci_action_bindings ORDER BY name";
    let convert =
        |(name, id, owner): (String, i64, AccountId)| Some((key(&name), source(id, owner)));
    name_bindings::import(db, sql!(query), convert).await
}

/// Returns the statement that binds a name to a repository, or to none.
pub(super) fn replace(name: &str, provider: Option<&Repository>) -> Statement {
    match provider {
        Some(provider) => key(name).rebind(&provider.into()),
        None => key(name).release(),
    }
}

impl Upstream {
    /// Records that a lower-case name was served from a repository. Only the first use writes.
    pub(crate) async fn bind(&self, name: &str, provider: &Repository) -> Result<(), DbError> {
        let name = key(name);
        let statement = match name.find(&self.db).await?.filter(|it| !it.is_free) {
            None => name.bind(&provider.into()),
            // The repository was restored, or has its name back.
            Some(bound) if bound.is_refused && bound.source_id == provider.key.0 => {
                name.set_refused(false)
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
        let name = key(usage.name);
        let bound = match name.find(&self.db).await? {
            None => self.earlier_binding(usage).await?,
            bound => bound,
        };
        let Some(bound) = bound.filter(|it| !it.is_free) else {
            return Ok(());
        };
        let problem = match provider {
            Some(provider) if provider.key.0 == bound.source_id => return Ok(()),
            Some(provider) if self.is_own_replacement(bound, provider).await? => {
                self.db.execute(replace(usage.name, Some(provider))).await?;
                return Ok(());
            }
            Some(_) => REPLACED,
            None if self.keeps_upstream(bound, usage).await? => return Ok(()),
            None => GONE,
        };
        if !bound.is_refused {
            let bind = name.bind(&source(bound.source_id, bound.owner_id));
            let event = Event::new("ci.action_source.conflict", usage.name).statement(&self.db);
            self.db
                .execute(vec![bind, name.set_refused(true), event])
                .await?;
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
            Some((SourceState::Upstream, _)) => !used.contains(&bound.source_id),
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
        let transferred = sql!(transferred, bound.source_id, bound.owner_id);
        Ok(self.db.fetch_optional::<i64>(transferred).await?.is_none())
    }

    /// Infers the binding of a name that has none: from the downloads of the job's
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
            source_id: id,
            owner_id: AccountId(0),
            is_refused: false,
            is_free: false,
        }))
    }
}

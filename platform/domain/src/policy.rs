//! The policy that passes from the site to organisations and repositories.
//!
//! A level can only add restrictions, so whatever it sets is locked for the levels below.

use std::collections::HashMap;
use std::time::Duration;

use platform_db::{Db, DbError, Failure, SqlBuilder, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::accounts::Owner;
use crate::audit::Event;
use crate::repositories::RepositoryVisibility;
use crate::{AccountId, Live};

/// The restrictions of one level. The default restricts nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Policy {
    /// No repository may become public.
    pub forbid_public_repositories: bool,
    /// Only public repositories may be forked, or copied to another owner.
    pub forbid_private_forks: bool,
    /// Lower levels may only tighten the security settings.
    pub lock_security_settings: bool,
    /// The longest life of an access token, or 0. An organisation refuses older ones.
    pub max_token_days: u16,
}

/// A change that a policy refuses.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PolicyError {
    /// The repository would be public.
    #[error("the policy of the {0} forbids public repositories: make it private or internal")]
    Public(&'static str),
    /// The repository may not be forked.
    #[error("the policy of the {0} forbids forks of this repository")]
    Fork(&'static str),
    /// The content would leave the owner who forbids that.
    #[error(
        "the policy of the {0} forbids forks and other copies of this private content: it must stay with its original owner, and may not become more visible"
    )]
    Copy(&'static str),
    /// The content would cross the border of a confined domain.
    #[error(
        "the repository and the new owner are confined to different storage regions: push its content to a new repository, or ask an operator to restore it there from a backup"
    )]
    Residency,
    /// The content's owner does not accept the client.
    #[error(transparent)]
    Source(crate::permissions::Reason),
    /// The policy could not be read.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl PolicyError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Db(error) => error.failure(),
            _ => Failure::Forbidden,
        }
    }
}

impl Policy {
    /// Combines two levels into the stricter value of each setting.
    pub fn and(self, other: Self) -> Self {
        let limits = [self.max_token_days, other.max_token_days].into_iter();
        Self {
            forbid_public_repositories: self.forbid_public_repositories
                || other.forbid_public_repositories,
            forbid_private_forks: self.forbid_private_forks || other.forbid_private_forks,
            lock_security_settings: self.lock_security_settings || other.lock_security_settings,
            max_token_days: limits.filter(|it| *it > 0).min().unwrap_or(0),
        }
    }

    /// Returns when a token expires under this policy.
    pub(crate) fn token_expiry(
        &self,
        created: Timestamp,
        expires: Option<Timestamp>,
    ) -> Option<Timestamp> {
        self.token_life()
            .map(|life| created.plus(life))
            .into_iter()
            .chain(expires)
            .min()
    }

    fn token_life(&self) -> Option<Duration> {
        (self.max_token_days > 0)
            .then(|| Duration::from_secs(u64::from(self.max_token_days) * 86_400))
    }
}

/// Reads and changes policies.
#[derive(Clone, Debug)]
pub struct Policies {
    db: Db,
    /// The site's policy, which comes from its settings.
    pub site: Live<Policy>,
}

const COLUMNS: &str =
    "forbid_public_repositories, forbid_private_forks, lock_security_settings, max_token_days";

impl Policies {
    pub(crate) fn new(db: Db) -> Self {
        Self {
            db,
            site: Live::default(),
        }
    }

    /// Returns an owner's own restrictions. A user has none.
    #[boxed::future]
    pub async fn of_owner(&self, owner: &Owner) -> Result<Policy, DbError> {
        if !owner.is_organization {
            return Ok(Policy::default());
        }
        let select = sql!(
            format!("SELECT {COLUMNS} FROM organizations WHERE id = $1"),
            owner.id
        );
        Ok(self.db.fetch_optional(select).await?.unwrap_or_default())
    }

    /// Returns the restrictions of the site and an owner together.
    #[boxed::future]
    pub async fn effective(&self, owner: &Owner) -> Result<Policy, DbError> {
        Ok(self.of_owner(owner).await?.and(*self.site.get()))
    }

    /// Like [`effective`](Self::effective), for a page of organisations.
    #[boxed::future]
    pub async fn effective_of_organizations(
        &self,
        ids: &[AccountId],
    ) -> Result<HashMap<AccountId, Policy>, DbError> {
        let query = SqlBuilder::new(sql!(format!("SELECT id, {COLUMNS} FROM organizations")))
            .push_in("WHERE id", ids)
            .build();
        let rows: Vec<(AccountId, bool, bool, bool, u16)> = self.db.fetch_all(query).await?;
        let policies = rows.into_iter().map(|(id, public, forks, settings, days)| {
            let own = Policy {
                forbid_public_repositories: public,
                forbid_private_forks: forks,
                lock_security_settings: settings,
                max_token_days: days,
            };
            (id, own.and(*self.site.get()))
        });
        Ok(policies.collect())
    }

    /// Returns the restrictions on the tokens of a service account.
    pub(crate) async fn of_service_account(&self, account: AccountId) -> Result<Policy, DbError> {
        let select = format!(
            "SELECT {COLUMNS} FROM organizations WHERE id = (SELECT service_of FROM users WHERE id = $1)"
        );
        let own: Option<Policy> = self.db.fetch_optional(sql!(select, account)).await?;
        Ok(own.unwrap_or_default().and(*self.site.get()))
    }

    /// Stores the settings in which `new` differs from `old`, and shortens the tokens that exceed a new limit.
    #[boxed::future]
    pub async fn update(&self, owner: &Owner, old: Policy, new: Policy) -> Result<(), DbError> {
        if old == new {
            return Ok(());
        }
        let changed = |read: fn(Policy) -> i64| Some(read(new)).filter(|it| *it != read(old));
        let event = Event::new("organization.update_policy", &owner.name)
            .owner(owner.id)
            .detail("policy", serde_json::json!(new));
        let update = sql!(
            "UPDATE organizations SET forbid_public_repositories = COALESCE($2, forbid_public_repositories), \
             forbid_private_forks = COALESCE($3, forbid_private_forks), \
             lock_security_settings = COALESCE($4, lock_security_settings), \
             max_token_days = COALESCE($5, max_token_days) WHERE id = $1",
            owner.id,
            changed(|it| it.forbid_public_repositories.into()),
            changed(|it| it.forbid_private_forks.into()),
            changed(|it| it.lock_security_settings.into()),
            changed(|it| it.max_token_days.into()),
        );
        let shorten = "UPDATE tokens SET expires = created + $2 WHERE kind = 'access' AND expires > created + $2 \
             AND user_id IN (SELECT id FROM users WHERE service_of = $1)";
        let mut batch = vec![update, event.statement(&self.db)];
        batch.extend(
            new.token_life()
                .map(|life| sql!(shorten, owner.id, life.as_secs() * 1000)),
        );
        self.db.execute(batch).await.map(drop)
    }

    /// Checks that an owner may get a repository of this visibility.
    pub(crate) async fn check_visibility(
        &self,
        owner: &Owner,
        visibility: RepositoryVisibility,
    ) -> Result<(), PolicyError> {
        if visibility.is_private() {
            Ok(())
        } else if self.site.get().forbid_public_repositories {
            Err(PolicyError::Public("site"))
        } else if self.of_owner(owner).await?.forbid_public_repositories {
            Err(PolicyError::Public("organisation"))
        } else {
            Ok(())
        }
    }

    /// Returns the visibility of a fork or a restored repository, which nobody chooses: private where public is forbidden.
    pub(crate) async fn narrow(
        &self,
        owner: &Owner,
        visibility: RepositoryVisibility,
    ) -> Result<RepositoryVisibility, DbError> {
        match self.check_visibility(owner, visibility).await {
            Ok(()) => Ok(visibility),
            Err(PolicyError::Db(error)) => Err(error),
            Err(_) => Ok(RepositoryVisibility::Private),
        }
    }
}

//! The pages and routes of the policies of organisations and repositories. `domain::policy` enforces them.

pub(crate) mod api;
pub(crate) mod pages;

use domain::accounts::Owner;
use domain::policy::Policy;
use domain::repositories::Edit;
use domain::{Forge, Repository};
use frontend_core::api::ApiError;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The restrictions of one level. A change leaves out those that stay.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
struct Restrictions {
    /// No repository may become public.
    forbid_public_repositories: Option<bool>,
    /// Only public repositories may be forked.
    forbid_private_forks: Option<bool>,
    /// Lower levels may only tighten the security settings.
    lock_security_settings: Option<bool>,
    /// The longest life of an access token, or 0. An organization's limit applies to its service accounts.
    max_token_days: Option<u16>,
}

impl From<Policy> for Restrictions {
    fn from(policy: Policy) -> Self {
        Self {
            forbid_public_repositories: Some(policy.forbid_public_repositories),
            forbid_private_forks: Some(policy.forbid_private_forks),
            lock_security_settings: Some(policy.lock_security_settings),
            max_token_days: Some(policy.max_token_days),
        }
    }
}

impl Restrictions {
    fn applied_to(&self, old: Policy) -> Policy {
        Policy {
            forbid_public_repositories: self
                .forbid_public_repositories
                .unwrap_or(old.forbid_public_repositories),
            forbid_private_forks: self
                .forbid_private_forks
                .unwrap_or(old.forbid_private_forks),
            lock_security_settings: self
                .lock_security_settings
                .unwrap_or(old.lock_security_settings),
            max_token_days: self.max_token_days.unwrap_or(old.max_token_days),
        }
    }
}

#[derive(Clone, Copy)]
enum Level<'a> {
    Organization(&'a Owner),
    Repository(&'a Repository),
}

impl Level<'_> {
    /// Returns the level's own policy, and the one that is locked from above.
    async fn load(self, forge: &Forge) -> Result<(Policy, Policy), domain::DbError> {
        Ok(match self {
            Self::Organization(owner) => (
                forge.policies.of_owner(owner).await?,
                *forge.policies.site.get(),
            ),
            Self::Repository(it) => (
                Policy {
                    forbid_private_forks: it.forbids_forks,
                    ..Policy::default()
                },
                forge.policies.effective(&it.owner).await?,
            ),
        })
    }

    /// Changes the level's own policy, and returns what [`load`](Self::load) now would.
    async fn update(
        self,
        forge: &Forge,
        changes: &Restrictions,
    ) -> Result<(Policy, Policy), ApiError> {
        let (old, locked) = self.load(forge).await?;
        let (new, mut wanted) = (changes.applied_to(old), changes.applied_to(locked));
        if wanted.max_token_days == 0 || wanted.max_token_days == old.max_token_days {
            wanted.max_token_days = locked.max_token_days;
        }
        if wanted.and(locked) != wanted {
            return Err(ApiError::new(
                StatusCode::FORBIDDEN,
                "a policy above locks this setting: it can only be made stricter",
            ));
        }
        match self {
            Self::Organization(owner) => forge.policies.update(owner, old, new).await?,
            Self::Repository(_)
                if new
                    != (Policy {
                        forbid_private_forks: new.forbid_private_forks,
                        ..old
                    }) =>
            {
                return Err(ApiError::invalid(
                    "a repository can only set `forbid_private_forks`",
                ));
            }
            Self::Repository(it) => drop(
                forge
                    .repositories
                    .edit(
                        it,
                        Edit {
                            forbids_forks: changes.forbid_private_forks,
                            ..Edit::default()
                        },
                    )
                    .await?,
            ),
        }
        Ok((new, locked))
    }
}

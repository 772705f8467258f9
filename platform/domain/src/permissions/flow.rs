//! The rule for copying content from one repository to another: it never reaches a wider audience
//! by itself. Every such copy calls [`Repositories::check_flow`] when it is made.
//!
//! Not here: policies that forbid copies (`copy_ban`), the visibility of a new fork, which its batch
//! guards, and the caller's own permissions.

use platform_db::{DbError, ReadPoint, SqlBuilder, sql, text_enum};
use serde::{Deserialize, Serialize};

use crate::accounts::Visibility;
use crate::permissions::{AccessLevel, Rights, Subject, Unit};
use crate::repositories::RepositoryVisibility;
use crate::{AccountId, Repositories, Repository, RepositoryKey};

text_enum! {
    /// How the audience of a copy's target exceeds that of its source, from the least to the most.
    #[derive(PartialOrd, Ord)]
    pub enum Widening {
        /// A member or collaborator of the target may not read the source.
        OtherReaders = "other_readers",
        /// The user who owns the target may not read the source.
        Owner = "owner",
        /// The target has a wider visibility.
        Visibility = "visibility",
    }
}

impl Widening {
    /// Returns a clause that gives the cause, with these nouns for the two repositories.
    pub fn describe(self, source: &str, target: &str) -> String {
        match self {
            Self::OtherReaders => format!("{target} has readers who may not read {source}"),
            Self::Owner => format!("the owner of {target} may no longer read {source}"),
            Self::Visibility => format!("{target} is more visible than {source}"),
        }
    }
}

/// The reason for a copy.
#[derive(Clone, Copy, Debug)]
pub enum Flow<'a> {
    /// A reader of the source asks for one copy now, as when syncing a fork.
    Requested,
    /// This account starts a new repository from a template. Its writers may choose any audience.
    Template(AccountId),
    /// The server copies each push, as for a pull request.
    Standing(&'a Consent),
    /// The server adds the LFS objects of commits that a standing flow has already copied.
    Completion(&'a Consent),
}

/// A user's agreement to share a fork's branch, and the audiences at that time. It counts only while
/// the user may write to the fork.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Consent {
    /// The user.
    pub by: AccountId,
    /// Whether it no longer covers a more visible target, or one that the fork does not descend from.
    pub is_suspended: bool,
    widening: Option<Widening>,
    source: RepositoryVisibility,
    target: RepositoryVisibility,
    target_owner: AccountId,
}

impl Consent {
    /// Returns a consent that covers only a contribution to an origin that is not more visible.
    #[must_use]
    pub fn minimal(mut self) -> Self {
        self.widening = None;
        self
    }

    fn covers(&self, source: &Repository, target: &Repository, widening: Widening) -> bool {
        !self.is_suspended
            && Some(widening) <= self.widening
            && source.audience() <= self.source
            && target.audience() >= self.target
            && (target.is_public() || target.owner.id == self.target_owner)
    }
}

impl Repositories {
    /// Decides whether content may be copied from `source` to `target`. Returns the obstacle, if any.
    #[boxed::future]
    pub async fn check_flow(
        &self,
        source: &Repository,
        target: &Repository,
        flow: Flow<'_>,
    ) -> Result<Option<Widening>, DbError> {
        let Some(widening) = self.widening(source, target).await? else {
            return Ok(None);
        };
        let is_minor = widening == Widening::OtherReaders;
        let is_allowed = match flow {
            Flow::Requested => is_minor,
            Flow::Template(account) => {
                is_minor || self.code_access(account, source).await? >= AccessLevel::Write
            }
            Flow::Standing(consent) => self.is_agreed(source, target, widening, consent).await?,
            Flow::Completion(consent) => {
                let consent = Consent {
                    is_suspended: false,
                    ..*consent
                };
                is_minor
                    || self.descends_from(source, target).await?
                    || self.is_agreed(source, target, widening, &consent).await?
            }
        };
        Ok((!is_allowed).then_some(widening))
    }

    /// Returns a user's consent to the present audiences. [`Self::check_flow`] decides if it counts.
    #[boxed::future]
    pub async fn consent_to_flow(
        &self,
        by: AccountId,
        source: &Repository,
        target: &Repository,
    ) -> Result<Consent, DbError> {
        Ok(Consent {
            by,
            is_suspended: false,
            widening: self.widening(source, target).await?,
            source: source.audience(),
            target: target.audience(),
            target_owner: target.owner.id,
        })
    }

    async fn is_agreed(
        &self,
        source: &Repository,
        target: &Repository,
        widening: Widening,
        consent: &Consent,
    ) -> Result<bool, DbError> {
        let level = self.code_access(consent.by, source).await?;
        if level < AccessLevel::Write {
            return Ok(false);
        }
        let is_covered = consent.covers(source, target, widening);
        if self.descends_from(source, target).await? {
            return Ok(is_covered || widening < Widening::Visibility);
        }
        // An origin's owners could neither see nor end a flow into one of its forks.
        if !is_covered || self.descends_from(target, source).await? {
            return Ok(false);
        }
        // A fork's branch carries its parent's commits, which its writers may not give away.
        let parent = match source.fork_of {
            Some(key) => self.by_key(key).await?,
            None => None,
        };
        Ok(match parent {
            Some(parent) => self.widening(&parent, target).await? < Some(Widening::Owner),
            None => level >= AccessLevel::Admin,
        })
    }

    #[boxed::future]
    async fn widening(
        &self,
        source: &Repository,
        target: &Repository,
    ) -> Result<Option<Widening>, DbError> {
        if source.key == target.key || source.is_public() {
            return Ok(None);
        } else if target.audience() < source.audience() {
            return Ok(Some(Widening::Visibility));
        }
        let owner = sql!(
            "SELECT u.id FROM users u WHERE u.id = $1 AND u.is_organization = 0",
            target.owner.id
        );
        // The readers of pull requests see their changes.
        let reads = read(Unit::Code) | read(Unit::Pulls) | members_of(target);
        let others = sql!(
            "SELECT u.id FROM access t CROSS JOIN users u WHERE t.repository_id IN (0, $1) \
             AND t.owner_id = $2 AND (t.rights & $3) <> 0 AND u.id = t.account_id AND u.is_active = 1",
            target.key,
            target.owner.id,
            reads
        );
        for (readers, widening) in [(owner, Widening::Owner), (others, Widening::OtherReaders)] {
            let mut select = SqlBuilder::new(readers);
            if source.audience().is_internal() {
                select.push(sql!("AND u.is_restricted = 1"));
            }
            select.push(sql!(
                "AND u.is_admin = 0 AND u.id <> $1 AND NOT EXISTS (SELECT 1 FROM access a \
                 WHERE a.account_id = u.id AND a.owner_id = $1 AND a.repository_id IN (0, $2) \
                 AND ((a.rights & $3) <> 0 OR (u.is_restricted = 0 AND (a.rights & $4) <> 0))) LIMIT 1",
                source.owner.id,
                source.key,
                read(Unit::Code),
                members_of(source)
            ));
            let outsider: Option<AccountId> = self.db.fetch_optional(select.build()).await?;
            if outsider.is_some() {
                return Ok(Some(widening));
            }
        }
        Ok(None)
    }

    /// Returns an account's level on a repository's code; none if the account is disabled.
    async fn code_access(
        &self,
        account: AccountId,
        repository: &Repository,
    ) -> Result<AccessLevel, DbError> {
        let select = sql!(
            "SELECT is_admin FROM users WHERE id = $1 AND is_active = 1",
            account
        );
        let Some(is_admin) = self.db.fetch_optional::<bool>(select).await? else {
            return Ok(AccessLevel::None);
        };
        if is_admin || account == repository.owner.id {
            return Ok(AccessLevel::Owner);
        }
        let found = self.by_key_at(
            Subject::Account(account),
            repository.key,
            ReadPoint::Linearizable,
        );
        let rights = found.await?.map(|it| it.grant.rights_of(account));
        Ok(rights.unwrap_or_default().level_on(Unit::Code))
    }

    /// Returns whether `fork` is a fork of `origin`, directly or through others.
    async fn descends_from(&self, fork: &Repository, origin: &Repository) -> Result<bool, DbError> {
        let Some(parent) = fork.fork_of.filter(|parent| *parent != origin.key) else {
            return Ok(fork.fork_of.is_some());
        };
        let select = SqlBuilder::new(parent.lineage_query())
            .push(sql!("WHERE id = $1", origin.key))
            .build();
        let found: Option<RepositoryKey> = self.db.fetch_optional(select).await?;
        Ok(found.is_some())
    }
}

fn read(unit: Unit) -> Rights {
    Rights::of_unit(unit, AccessLevel::Read)
}

/// Returns the right of membership, if that is what lets accounts read the repository.
fn members_of(repository: &Repository) -> Rights {
    Rights::MEMBER.only_if(
        repository.visibility != RepositoryVisibility::Private
            && repository.owner.visibility == Visibility::Private,
    )
}

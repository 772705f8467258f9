//! Moving a repository to another owner.
//!
//! Only its row changes. Packs and LFS objects stay in the deduplication domain in which the
//! repository was created, and the former address redirects.

use platform_db::{DbError, SqlBuilder, Statement, sql};
use serde::Deserialize;
use serde_json::json;
use storage_node_api::Timestamp;

use crate::ObjectChanged;
use crate::accounts::{Owner, Visibility};
use crate::audit::Event;
use crate::limits::TRANSFER_TEAMS;
use crate::name_bindings::subjects;
use crate::organizations::{Change, grant_repository, is_team};
use crate::permissions::RepositoryRole;
use crate::permissions::table::{self, COLLABORATION};
use crate::permissions::{Destination, Rights, fork_lock, granted_owners};
use crate::policy::PolicyError;
use crate::repositories::redirect::{forget_name, remember_name};
use crate::repositories::service::{
    creator_in, is_below_limit, is_unmoved, may_create, name_is_free,
};
use crate::repositories::{Repositories, Repository};
use crate::{AccountId, Failure, Namespace, Page, RepositoryKey, Slice, TeamId, social};

/// A transfer that waits for its recipient.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct PendingTransfer {
    /// The repository.
    pub repository_id: RepositoryKey,
    /// Its present `owner/name`.
    pub full_name: String,
    /// The user who offered it.
    pub sender_id: AccountId,
    /// The user or organisation to which it is offered.
    pub recipient_id: AccountId,
    /// The recipient's name.
    pub recipient: String,
    /// When it was offered.
    pub created: Timestamp,
}

/// An error from transferring a repository.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    /// The new owner is the present one.
    #[error("the repository already belongs to this owner")]
    SameOwner,
    /// The new owner has blocked the sender.
    #[error("the new owner has blocked you")]
    Blocked,
    /// The new owner has a repository of this name.
    #[error("the new owner already has a repository named \"{0}\": rename one of them first")]
    NameTaken(String),
    /// The new owner may have no more repositories.
    #[error("the new owner has reached its limit of repositories")]
    LimitReached,
    /// A team is not one of the new owner's, or there are too many.
    #[error("name at most {TRANSFER_TEAMS} teams, all of the new owner")]
    Teams,
    /// Another transfer is pending.
    #[error("a transfer of this repository is pending: cancel it first")]
    Pending,
    /// The user who made the offer no longer owns the repository.
    #[error("the user who made this offer no longer owns the repository: ask for a new offer")]
    Lapsed,
    /// The repository is a private fork that would be locked under the new owner.
    #[error(
        "the new owner cannot read the repository that this one was forked from: they need access to it first"
    )]
    OriginHidden,
    /// The repository, the new owner or the pending transfer does not exist any more.
    #[error("the {0} does not exist")]
    NotFound(&'static str),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A policy forbids it.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// The repository could not be read.
    #[error(transparent)]
    Content(#[from] super::ContentError),
}

impl TransferError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Blocked | Self::LimitReached | Self::OriginHidden => Failure::Forbidden,
            Self::SameOwner | Self::NameTaken(_) | Self::Teams => Failure::Invalid,
            Self::Pending | Self::Lapsed => Failure::Conflict,
            Self::NotFound(_) => Failure::NotFound,
            Self::Content(error) => error.failure(),
            Self::Policy(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

const SELECT_PENDING: &str = "SELECT t.repository_id, u.name || '/' || r.name AS full_name, \
     t.sender_id, t.recipient_id, n.name AS recipient, t.created FROM repository_transfers t \
     JOIN repositories r ON r.id = t.repository_id JOIN users u ON u.id = r.owner_id \
     JOIN users n ON n.id = t.recipient_id WHERE r.state || '' = 'active' AND";

impl Repositories {
    async fn check_transfer(
        &self,
        repository: &Repository,
        to: &Owner,
    ) -> Result<(), TransferError> {
        if self.crosses_confinement(repository, to).await? {
            return Err(PolicyError::Residency.into());
        }
        self.check_copy(repository, Destination::Transfer(to.id))
            .await?;
        Ok(self
            .policies
            .check_visibility(to, repository.visibility)
            .await?)
    }

    /// Moves a repository to a namespace in which the caller may create repositories, and gives it to
    /// some teams there.
    ///
    /// It loses its teams and custom properties, and keeps its collaborators. Its audience does not widen:
    /// if only the former owner's visibility limited it, it becomes internal or private.
    #[boxed::future]
    pub async fn transfer(
        &self,
        repository: &Repository,
        to: &Namespace,
        teams: &[TeamId],
    ) -> Result<Repository, TransferError> {
        let mut change = begin(repository, &to.owner)?;
        if teams.len() > TRANSFER_TEAMS {
            return Err(TransferError::Teams);
        }
        let (key, owner) = (repository.key, to.owner.id);
        if repository.owner.is_disabled() {
            // Nobody can accept a disabled user's offer, so it must not block the hand-over.
            let withdraw = "DELETE FROM repository_transfers WHERE repository_id = $1";
            change.batch.push(sql!(withdraw, key));
        }
        let pending = sql!(
            "SELECT sender_id FROM repository_transfers WHERE repository_id = $1",
            key
        );
        change.forbid(pending, TransferError::Pending);
        if repository.is_locked {
            // Only a site administrator gets here.
            change.batch.push(fork_lock::release_orphan(key));
        }
        push_move(&mut change, repository, to);
        for team in teams {
            change.require(is_team(owner, *team), TransferError::Teams);
            change.batch.extend(grant_repository(owner, *team, key));
        }
        self.finish_move(change, repository, to).await
    }

    /// Offers a repository to an owner, who accepts or rejects it.
    #[boxed::future]
    pub async fn offer_transfer(
        &self,
        repository: &Repository,
        sender: AccountId,
        to: &Owner,
    ) -> Result<(), TransferError> {
        self.check_transfer(repository, to).await?;
        let mut change = begin(repository, to)?;
        change.guard(
            may_create(to.id, None),
            TransferError::NotFound("new owner"),
        );
        change.forbid(social::is_blocked(to.id, sender), TransferError::Blocked);
        let insert = "INSERT INTO repository_transfers (repository_id, sender_id, recipient_id, created) \
             VALUES ($1, $2, $3, $4)";
        let insert = sql!(insert, repository.key, sender, to.id, self.db.now());
        change.guard(insert, TransferError::Pending);
        let event = Event::for_repository("repository.offer_transfer", repository);
        change
            .execute(&self.db, [event.detail("to", &to.name)])
            .await
    }

    /// Completes the pending transfer to `to` like [`transfer`](Self::transfer), if its sender may
    /// still transfer the repository.
    #[boxed::future]
    pub async fn accept_transfer(
        &self,
        repository: &Repository,
        to: &Namespace,
    ) -> Result<Repository, TransferError> {
        let mut change = begin(repository, &to.owner)?;
        change.forbid(lapsed_offer(repository), TransferError::Lapsed);
        end_pending(&mut change, repository.key, to.owner.id);
        push_move(&mut change, repository, to);
        self.finish_move(change, repository, to).await
    }

    /// Ends a pending transfer without moving the repository: its recipient rejects it, or its owner
    /// withdraws it.
    #[boxed::future]
    pub async fn cancel_transfer(
        &self,
        repository: &Repository,
        pending: &PendingTransfer,
    ) -> Result<(), TransferError> {
        let mut change = Change::new();
        end_pending(&mut change, repository.key, pending.recipient_id);
        let event = Event::for_repository("repository.cancel_transfer", repository);
        change
            .execute(&self.db, [event.detail("to", &pending.recipient)])
            .await
    }

    /// Returns a repository's pending transfer.
    #[boxed::future]
    pub async fn pending_transfer(
        &self,
        key: RepositoryKey,
    ) -> Result<Option<PendingTransfer>, DbError> {
        let query = format!("{SELECT_PENDING} t.repository_id = $1");
        self.db.fetch_optional(sql!(query, key)).await
    }

    /// Lists the pending transfers that a user may accept, the newest first.
    #[boxed::future]
    pub async fn incoming_transfers(
        &self,
        viewer: &crate::Viewer,
        slice: Slice,
    ) -> Result<Page<PendingTransfer>, DbError> {
        let query = SqlBuilder::new(sql!(SELECT_PENDING))
            .push(granted_owners(
                viewer.user().map_or(AccountId(0), |it| it.id),
                "t.recipient_id",
                Rights::CREATE_REPOSITORIES,
            ))
            .push(sql!(format!(
                "AND {}",
                crate::permissions::accepting_owners(viewer, "t.recipient_id")
            )))
            .push(sql!("ORDER BY t.created DESC, t.repository_id"))
            .build();
        self.db.fetch_page(query, slice).await
    }

    async fn finish_move(
        &self,
        mut change: Change<TransferError>,
        repository: &Repository,
        to: &Namespace,
    ) -> Result<Repository, TransferError> {
        self.check_transfer(repository, &to.owner).await?;
        change.forbid(
            fork_lock::select_locked(repository.key),
            TransferError::OriginHidden,
        );
        let sent =
            Event::for_repository("repository.transfer", repository).detail("to", &to.owner.name);
        let received = sent.clone().owner(to.owner.id);
        ObjectChanged::new(
            "repository",
            "transferred",
            json!({ "account": repository.owner.id }),
        )
        .of(repository)
        .add_to(&self.db, &mut change.batch)?;
        // The new owner's policy counts its periods from here.
        let touch = "UPDATE repositories SET updated = $2 WHERE id = $1";
        change
            .batch
            .extend([sql!(touch, repository.key, self.db.now())]);
        let adopted = Repository {
            owner: to.owner.clone(),
            ..repository.clone()
        };
        change.batch.append(self.prepare_adoption(&adopted).await?);
        change.execute(&self.db, [sent, received]).await?;
        let moved = self.by_key(repository.key).await?;
        Ok(Repository {
            grant: creator_in(to).1,
            ..moved.ok_or(TransferError::NotFound("repository"))?
        })
    }
}

/// Starts a change with the guards that every transfer needs.
fn begin(repository: &Repository, to: &Owner) -> Result<Change<TransferError>, TransferError> {
    if to.id == repository.owner.id {
        return Err(TransferError::SameOwner);
    }
    crate::read_only::note_owner(repository.owner.id.0);
    crate::read_only::note_owner(to.id.0);
    let mut change = Change::new();
    change.require(
        is_unmoved(repository),
        TransferError::NotFound("repository"),
    );
    let taken = TransferError::NameTaken(repository.name.clone());
    change.guard(name_is_free(to.id, &repository.name), taken);
    change.guard(
        is_below_limit(to.id, repository.key),
        TransferError::LimitReached,
    );
    Ok(change)
}

/// Returns a query that has a row if the repository was offered by a user who no longer owns it.
fn lapsed_offer(repository: &Repository) -> Statement {
    let query = "SELECT t.sender_id FROM repository_transfers t WHERE t.repository_id = $1 \
         AND NOT EXISTS (SELECT 1 FROM users s WHERE s.id = t.sender_id AND s.is_active = 1 \
         AND (s.is_admin = 1 OR s.id = $2 OR s.id IN (SELECT m.account_id \
         FROM organization_members m WHERE m.organization_id = $2 AND m.role = 'owner')))";
    sql!(query, repository.key, repository.owner.id)
}

fn end_pending(change: &mut Change<TransferError>, key: RepositoryKey, recipient: AccountId) {
    let delete = "DELETE FROM repository_transfers WHERE repository_id = $1 AND recipient_id = $2";
    change.require(
        sql!(delete, key, recipient),
        TransferError::NotFound("transfer"),
    );
}

fn push_move(change: &mut Change<TransferError>, repository: &Repository, to: &Namespace) {
    let (key, owner, (creator, _)) = (repository.key, to.owner.id, creator_in(to));
    change.guard(
        may_create(owner, creator),
        TransferError::NotFound("new owner"),
    );
    change
        .batch
        .extend([remember_name(key), forget_name(owner, &repository.name)]);
    change.batch.push(subjects::keep_repository(repository));
    let update = sql!(
        "UPDATE repositories SET owner_id = $2 WHERE id = $1",
        key,
        owner
    );
    change.guard(update, TransferError::NameTaken(repository.name.clone()));
    let narrow = match (repository.owner.visibility, to.owner.visibility) {
        (Visibility::Private, _) => Some("is_internal = 0 WHERE"),
        (Visibility::Limited, Visibility::Public) => {
            Some("is_internal = 1 WHERE is_private = 0 AND")
        }
        _ => None,
    };
    let narrow =
        narrow.map(|rest| format!("UPDATE repositories SET is_private = 1, {rest} id = $1"));
    change.batch.extend(narrow.map(|update| sql!(update, key)));
    let from_teams = "DELETE FROM access WHERE repository_id = $1 AND source_id <> $2";
    change.batch.extend([
        sql!(
            "DELETE FROM team_repositories WHERE repository_id = $1",
            key
        ),
        sql!(from_teams, key, COLLABORATION),
        sql!(
            "DELETE FROM repository_properties WHERE repository_id = $1",
            key
        ),
        sql!(
            "UPDATE access SET owner_id = $2 WHERE repository_id = $1",
            key,
            owner
        ),
    ]);
    change
        .batch
        .extend(table::remove_collaborators(key, Some(owner)));
    change
        .batch
        .extend(table::remove_service_accounts(key, repository.owner.id));
    if let Some(creator) = creator {
        change
            .batch
            .extend(table::put_collaborator(key, creator, RepositoryRole::Admin));
    }
}

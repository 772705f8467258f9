//! Starting a transfer, and finding a pending one for the people who may answer it.

use domain::permissions::{AccessLevel, Reason, Rights, authorize_namespace, privileged_user};
use domain::protection::OwnerChange;
use domain::repositories::PendingTransfer;
use domain::{Access, Action, Namespace, Repository, TeamId, Viewer, authorize};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Own, Repo};
use http::StatusCode;

use crate::rules::may_change_teams;

/// The result of starting a transfer.
pub enum Started {
    /// The repository has its new owner.
    Moved(Box<Repository>),
    /// The named owner has to accept it.
    Offered(String),
}

/// Moves a repository if the viewer may create repositories for the new owner, and otherwise offers
/// it.
#[boxed::future]
pub async fn start(
    state: &AppState,
    viewer: &Viewer,
    repository: &Repo<Own>,
    new_owner: &str,
    teams: &[TeamId],
) -> Result<Started, ApiError> {
    let user = privileged_user(viewer).ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))?;
    let to = find_recipient(state, viewer, new_owner).await?;
    let is_direct = authorize_namespace(viewer, &to) == Access::Granted;
    if !teams.is_empty() {
        // A member who moves a repository into an organisation becomes its administrator.
        let rights = to.rights_of(user) | Rights::of(AccessLevel::Admin);
        if !is_direct || !may_change_teams(state, &to.owner, rights).await? {
            let message = "you may not choose teams of the new owner: leave `team_ids` out";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
    }
    let (repositories, rules) = (&state.forge.repositories, &state.forge.protected_branches);
    let change = OwnerChange::Transfer(repository, &to.owner);
    if to.owner.id != repository.owner.id
        && let Some(message) = rules.refusal(viewer, change).await?
    {
        return Err(ApiError::new(StatusCode::FORBIDDEN, message));
    }
    if is_direct {
        let moved = move_to(state, repository, &to, teams).await?;
        return Ok(Started::Moved(Box::new(moved)));
    }
    repositories
        .offer_transfer(repository, user.id, &to.owner)
        .await?;
    Ok(Started::Offered(to.owner.name))
}

/// Finds the new owner by the name that a user typed.
pub(crate) async fn find_recipient(
    state: &AppState,
    viewer: &Viewer,
    name: &str,
) -> Result<Namespace, ApiError> {
    let name = name.trim().trim_start_matches('@');
    let found = state.forge.organizations.namespace(viewer, name).await?;
    let missing = || ApiError::new(StatusCode::NOT_FOUND, "the new owner does not exist");
    found
        .filter(|to| !to.owner.is_disabled())
        .ok_or_else(missing)
}

/// Moves a repository within the new owner's quotas. The caller has checked the permissions.
pub(crate) async fn move_to(
    state: &AppState,
    repository: &Repository,
    to: &Namespace,
    teams: &[TeamId],
) -> Result<Repository, ApiError> {
    let forge = &state.forge;
    if to.owner.id != repository.owner.id {
        forge
            .quotas
            .charge_repository(&to.owner, repository)
            .await?;
    }
    Ok(forge.repositories.transfer(repository, to, teams).await?)
}

/// A pending transfer of which the viewer may know.
pub(crate) struct Offer {
    pub(crate) repository: Repository,
    pending: PendingTransfer,
    /// The recipient, if the viewer's account may create repositories there.
    recipient: Option<Namespace>,
}

impl Offer {
    /// Finds the pending transfer of a repository. Its recipient need not be able to read that.
    pub(crate) async fn find(
        state: &AppState,
        viewer: &Viewer,
        (owner, name): (&str, &str),
    ) -> Result<Self, ApiError> {
        let (repositories, organizations) = (&state.forge.repositories, &state.forge.organizations);
        let user = viewer.user().ok_or_else(ApiError::not_found)?;
        let found = repositories.find_as(viewer, owner, name).await?;
        let found = found.filter(|it| it.is_public() || privileged_user(viewer).is_some());
        let repository = found.ok_or_else(ApiError::not_found)?;
        let pending = repositories.pending_transfer(repository.key).await?;
        let pending = pending.ok_or_else(ApiError::not_found)?;
        let recipient = organizations
            .namespace_by_id(viewer, pending.recipient_id)
            .await?;
        let recipient =
            recipient.filter(|to| to.rights_of(user).contains(Rights::CREATE_REPOSITORIES));
        if recipient.is_none() && !repository.is_visible_to(viewer) {
            return Err(ApiError::not_found());
        }
        Ok(Self {
            repository,
            pending,
            recipient,
        })
    }

    /// Moves the repository to the recipient.
    pub(crate) async fn accept(
        &self,
        state: &AppState,
        viewer: &Viewer,
    ) -> Result<Repository, ApiError> {
        let refusal = || ApiError::forbidden(Reason::NotPermitted);
        let to = self.recipient.as_ref().ok_or_else(refusal)?;
        ApiError::require(authorize_namespace(viewer, to))?;
        privileged_user(viewer).ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))?;
        let (quotas, repository) = (&state.forge.quotas, &self.repository);
        quotas.charge_repository(&to.owner, repository).await?;
        Ok(state
            .forge
            .repositories
            .accept_transfer(&self.repository, to)
            .await?)
    }

    /// Ends the transfer on behalf of the recipient or of the repository's owner.
    pub(crate) async fn cancel(&self, state: &AppState, viewer: &Viewer) -> Result<(), ApiError> {
        ApiError::require(match &self.recipient {
            Some(to) => authorize_namespace(viewer, to),
            None => authorize(viewer, Action::Own, Some(&self.repository)),
        })?;
        Ok(state
            .forge
            .repositories
            .cancel_transfer(&self.repository, &self.pending)
            .await?)
    }
}

//! Choosing a team for a repository that is about to be created.

use domain::organizations::Team;
use domain::permissions::{AccessLevel, Reason, Rights, authorize_namespace, privileged_user};
use domain::{Namespace, TeamId, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;

use crate::rules::may_change_teams;

/// Finds a team of the owner, if the viewer may give it a new repository.
#[boxed::future]
pub async fn team_for_new_repository(
    state: &AppState,
    viewer: &Viewer,
    owner: &Namespace,
    team: TeamId,
) -> Result<Team, ApiError> {
    ApiError::require(authorize_namespace(viewer, owner))?;
    let user = privileged_user(viewer).ok_or_else(|| ApiError::forbidden(Reason::PublicOnly))?;
    // A member who creates a repository becomes its administrator.
    let rights = owner.rights_of(user) | Rights::of(AccessLevel::Admin);
    if !may_change_teams(state, &owner.owner, rights).await? {
        return Err(ApiError::forbidden(Reason::NotPermitted));
    }
    let team = state.forge.organizations.team_as(viewer, team).await?;
    let team = team.filter(|team| team.organization == owner.owner.id);
    team.ok_or_else(|| ApiError::invalid("invalid field `team_id`: the owner has no such team"))
}

//! Lookups and checks that the REST routes and the pages share.

use domain::accounts::Owner;
use domain::limits::TEAMS_PER_ORGANIZATION;
use domain::organizations::{Admission, Team, TeamFilter};
use domain::permissions::{AccessLevel, Rights, may_see_account};
use domain::{DbError, Repository, Slice, User, Viewer};
use frontend_core::AppState;

/// Finds a user by name whom the viewer may give access to something of `owner`: an active user whom
/// the viewer may see, or any member of that organisation.
pub(crate) async fn find_candidate(
    state: &AppState,
    viewer: &Viewer,
    owner: &Owner,
    name: &str,
) -> Result<Option<User>, DbError> {
    let name = name.trim().trim_start_matches('@');
    let Some(user) = state.forge.accounts.by_name_even_disabled(name).await? else {
        return Ok(None);
    };
    let is_candidate = (user.is_active && may_see_account(viewer, &(&user).into()))
        || (state.forge.organizations.member(owner.id, user.id).await?).is_some();
    Ok(is_candidate.then_some(user))
}

/// Like [`find_candidate`] for a repository, whose present collaborators are found too.
pub(crate) async fn find_collaborator_candidate(
    state: &AppState,
    viewer: &Viewer,
    repository: &Repository,
    name: &str,
) -> Result<Option<User>, DbError> {
    let name = name.trim().trim_start_matches('@');
    let Some(user) = state.forge.accounts.by_name_even_disabled(name).await? else {
        return Ok(None);
    };
    let level = state
        .forge
        .repositories
        .collaborator_level(repository.key, user.id);
    match level.await? {
        Some(_) => Ok(Some(user)),
        None => find_candidate(state, viewer, &repository.owner, name).await,
    }
}

/// Returns the viewer's rights on a repository, or none for an anonymous viewer.
pub(crate) fn rights(viewer: &Viewer, repository: &Repository) -> Rights {
    let user = viewer.user();
    user.map_or(Rights::NONE, |user| repository.rights_of(user))
}

/// Returns whether a viewer with these rights on a repository of an organisation may add and remove
/// its teams.
pub(crate) async fn may_change_teams(
    state: &AppState,
    organization: &Owner,
    rights: Rights,
) -> Result<bool, DbError> {
    match rights.level() {
        AccessLevel::Owner => Ok(true),
        AccessLevel::Admin if rights.contains(Rights::MEMBER) => {
            let settings = state.forge.organizations.get(organization.id).await?;
            Ok(settings.is_some_and(|settings| settings.admins_change_teams))
        }
        _ => Ok(false),
    }
}

/// Returns all of an organisation's teams that match a filter. Their number is bounded.
pub(crate) async fn all_teams(
    state: &AppState,
    organization: &Owner,
    filter: TeamFilter<'_>,
) -> Result<Vec<Team>, DbError> {
    let filter = TeamFilter {
        organization: Some(organization.id),
        ..filter
    };
    let slice = Slice {
        limit: TEAMS_PER_ORGANIZATION,
        offset: 0,
    };
    Ok(state.forge.organizations.teams(&filter, slice).await?.items)
}

/// Returns a request by `caller` to add a user, without a role or teams.
pub(crate) fn admission<'a>(
    state: &AppState,
    organization: &'a Owner,
    user: &'a User,
    caller: &'a User,
) -> Admission<'a> {
    let send_mail = state.site().mailer.is_some();
    Admission {
        organization,
        user,
        caller,
        role: None,
        teams: &[],
        send_mail,
    }
}

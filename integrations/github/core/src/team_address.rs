//! The addresses that name a team by its id. Libraries read a redirect there as "not a member".

use domain::TeamId;
use frontend_core::AppState;
use http::Uri;

use crate::Result;

/// Translates `/teams/ID/…` and `/organizations/ID/team/ID/…`. The route that the result names checks the caller.
pub(crate) async fn by_slug(state: &AppState, uri: &Uri) -> Result<Option<Uri>> {
    let segments = Vec::from_iter(uri.path().split('/').skip(1));
    let (organization, id, rest) = match &segments[..] {
        ["teams", id, rest @ ..] => (None, id, rest),
        ["organizations", organization, "team", id, rest @ ..] => (Some(*organization), id, rest),
        _ => return Ok(None),
    };
    let team = state
        .forge
        .organizations
        .team(TeamId(id.parse().unwrap_or(0)))
        .await?;
    // An unknown id leads to an organisation that cannot exist.
    let mut start = "/orgs/-/teams/-".to_owned();
    if let Some(team) =
        team.filter(|team| organization.is_none_or(|it| it == team.organization.to_string()))
        && let Some(found) = state.forge.organizations.get(team.organization).await?
    {
        start = format!("/orgs/{}/teams/{}", found.owner.name, team.settings.name);
    }
    Ok(format!(
        "{start}/{}?{}",
        rest.join("/"),
        uri.query().unwrap_or_default()
    )
    .parse()
    .ok())
}

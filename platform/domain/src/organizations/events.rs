//! The events of members and teams. A conditional one goes into the batch before the change.

use platform_db::sql;
use serde_json::json;

use super::{Role, Team, TeamSettings};
use crate::{AccountId, ObjectChanged, Repository, TeamId};

pub(crate) fn member_added(
    organization: AccountId,
    account: AccountId,
    role: Role,
) -> ObjectChanged {
    let is_member = sql!(
        "SELECT 1 FROM organization_members WHERE organization_id = $1 AND account_id = $2",
        organization,
        account
    );
    member_changed("member_added", organization, account, role).if_exists(false, is_member)
}

pub(super) fn member_changed(
    action: &str,
    organization: AccountId,
    account: AccountId,
    role: Role,
) -> ObjectChanged {
    ObjectChanged::new(
        "organization",
        action,
        json!({ "account": account, "role": role.as_str() }),
    )
    .of_owner(organization)
}

pub(super) fn team_changed(
    action: &str,
    organization: AccountId,
    id: TeamId,
    settings: &TeamSettings,
) -> ObjectChanged {
    let team = json!({
        "id": id, "name": settings.name, "display_name": settings.display_name, "description": settings.description,
        "is_secret": settings.is_secret, "rights": settings.rights.0,
    });
    ObjectChanged::new("team", action, json!({ "team": team })).of_owner(organization)
}

pub(super) fn team_membership(team: &Team, account: AccountId, is_added: bool) -> ObjectChanged {
    let mut event = team_changed(
        if is_added { "added" } else { "removed" },
        team.organization,
        team.id,
        &team.settings,
    );
    (event.kind, event.details["account"]) = ("membership".to_owned(), json!(account));
    event.if_exists(
        !is_added,
        sql!(
            "SELECT 1 FROM team_members WHERE team_id = $1 AND account_id = $2",
            team.id,
            account
        ),
    )
}

pub(super) fn team_grant(team: &Team, repository: &Repository, is_added: bool) -> ObjectChanged {
    let action = if is_added {
        "added_to_repository"
    } else {
        "removed_from_repository"
    };
    let has_it = "SELECT 1 FROM team_repositories WHERE team_id = $1 AND repository_id = $2 \
         UNION SELECT 1 FROM teams WHERE id = $1 AND all_repositories = 1";
    team_changed(action, team.organization, team.id, &team.settings)
        .of(repository)
        .if_exists(!is_added, sql!(has_it, team.id, repository.key))
}

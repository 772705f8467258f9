//! Keeps frontends of release 1.0 from widening a team's role on a repository.
//!
//! They give a team `repository_rights` on all its repositories. So that column holds no more than the lowest role, and
//! `default_rights` the team's own permission. `floor_rights` repeats the former, to reveal an edit by such a frontend.

use platform_db::{DbError, Statement, sql};

use crate::permissions::table::{TeamRows, sync_teams};
use crate::permissions::{AccessLevel, Rights};
use crate::{AccountId, Organizations, TeamId};

/// A bit that grants nothing. It marks a lowered value, which so differs from any that an edit can set.
pub(super) const LOWERED: i64 = 1 << 60;

/// The most teams that one run repairs.
const REPAIRED_TEAMS: usize = 20;

/// Returns the expression for the own permission of the team with this alias.
pub fn team_rights(team: &str) -> String {
    format!(
        "(CASE WHEN {team}.floor_rights = {team}.repository_rights THEN {team}.default_rights ELSE {team}.repository_rights END)"
    )
}

/// Returns the statement that recomputes the columns after a change of a role or of the permission.
pub(super) fn update_floor(team: TeamId) -> Statement {
    let rights = team_rights("teams");
    let floor = format!(
        "{rights} & COALESCE((SELECT min(g.rights & $2) FROM team_repositories g WHERE g.team_id = $1), -1)"
    );
    let floor =
        format!("CASE WHEN ({floor}) = {rights} THEN {rights} ELSE ({floor}) | {LOWERED} END");
    let update = format!(
        "UPDATE teams SET default_rights = {rights}, repository_rights = {floor}, floor_rights = {floor} WHERE id = $1"
    );
    sql!(update, team, Rights::of(AccessLevel::Admin))
}

impl Organizations {
    /// Gives back the roles that such a frontend has lowered. Returns whether more teams may need that.
    pub(crate) async fn repair_team_roles(&self) -> Result<bool, DbError> {
        let select = format!(
            "SELECT t.organization_id, t.id FROM teams t WHERE t.floor_rights IS NOT NULL AND EXISTS \
             (SELECT 1 FROM team_repositories g CROSS JOIN access a WHERE g.team_id = t.id AND a.owner_id = t.organization_id \
             AND a.source_id = t.id AND a.repository_id = g.repository_id AND a.rights <> COALESCE(g.rights, {})) LIMIT $1",
            team_rights("t")
        );
        let teams: Vec<(AccountId, TeamId)> =
            self.db.fetch_all(sql!(select, REPAIRED_TEAMS)).await?;
        for &(organization, team) in &teams {
            self.db
                .execute(
                    [
                        vec![update_floor(team)],
                        sync_teams(organization, TeamRows::Team(team)),
                    ]
                    .concat(),
                )
                .await?;
        }
        Ok(teams.len() == REPAIRED_TEAMS)
    }
}

//! Stored lists of users and teams, such as approvers and reviewers.
//!
//! Nothing rewrites such a list when somebody leaves, so its entries are checked when it is used. A
//! user counts while active, able to read the unit, and tied to the repository: as its owner, a site
//! administrator, a member of its organisation or a collaborator. Being able to read a public
//! repository is not enough. A team counts while it belongs to the repository's owner and has such a
//! member, directly or in a child team.

use platform_db::{DbError, SqlBuilder, Statement, sql};

use crate::accounts::Visibility;
use crate::permissions::{ACCESS_IN_EFFECT, AccessLevel, Rights, Unit};
use crate::repositories::RepositoryVisibility;
use crate::{AccountId, Repositories, Repository, TeamId, User};

/// The members `m` of the team `c.ancestor_id` and of its descendants.
const MEMBERS: &str = "team_ancestors c JOIN team_members m ON m.team_id = c.team_id";

/// The entries of a stored list that still count.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Admitted {
    /// The users.
    pub users: Vec<AccountId>,
    /// The teams.
    pub teams: Vec<TeamId>,
}

impl Admitted {
    /// Returns whether nobody is left.
    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && self.teams.is_empty()
    }
}

impl Repository {
    /// Returns whether a user counts if a stored list names them. The repository must have been
    /// loaded with that user's grant.
    pub fn admits_listed(&self, user: &User, unit: Unit) -> bool {
        let granted = self.grant.rights_of(user.id);
        let is_tied = user.is_admin
            || user.id == self.owner.id
            || granted.contains(Rights::MEMBER)
            || granted.level() >= AccessLevel::Read;
        user.is_active && is_tied && self.rights_of(user).level_on(unit) >= AccessLevel::Read
    }
}

/// Returns [`Repository::admits_listed`] as a condition on the user `u`.
fn counts(repository: &Repository, unit: Unit) -> Statement {
    let has_any = |rights: &str| {
        format!(
            "EXISTS (SELECT 1 FROM access a WHERE a.account_id = u.id AND a.owner_id = $1 \
             AND a.repository_id IN (0, $2) AND (a.rights & {rights}) <> 0 AND {ACCESS_IN_EFFECT})"
        )
    };
    // The ties with which the repository's visibility is enough to read the unit.
    let ties = match (repository.visibility, repository.owner.visibility) {
        (RepositoryVisibility::Private, _) => Rights::NONE,
        (_, Visibility::Private) => Rights::MEMBER,
        _ => Rights::MEMBER | Rights::READ,
    };
    let (reads, is_tied) = (has_any("$3"), has_any("$4"));
    sql!(
        format!(
            "u.is_active = 1 AND (u.is_admin = 1 OR u.id = $1 OR {reads} \
             OR (u.is_restricted = 0 AND {is_tied}))"
        ),
        repository.owner.id,
        repository.key,
        Rights::of_unit(unit, AccessLevel::Read),
        ties,
    )
}

impl Repositories {
    /// Returns the entries of a stored list that still count for a unit of a repository.
    #[boxed::future]
    pub async fn admitted(
        &self,
        repository: &Repository,
        unit: Unit,
        users: &[AccountId],
        teams: &[TeamId],
    ) -> Result<Admitted, DbError> {
        let mut admitted = Admitted::default();
        if !users.is_empty() {
            let query = SqlBuilder::new(sql!("SELECT u.id FROM users u WHERE"))
                .push(counts(repository, unit))
                .push_in("AND u.id", users)
                .push(sql!("ORDER BY u.name_key"))
                .build();
            admitted.users = self.db.fetch_all(query).await?;
        }
        if !teams.is_empty() {
            let start = format!(
                "SELECT t.id FROM teams t WHERE t.organization_id = $1 AND EXISTS (SELECT 1 \
                 FROM {MEMBERS} JOIN users u ON u.id = m.account_id WHERE c.ancestor_id = t.id AND"
            );
            let query = SqlBuilder::new(sql!(start, repository.owner.id))
                .push(counts(repository, unit))
                .push_in(") AND t.id", teams)
                .push(sql!("ORDER BY t.name_key"))
                .build();
            admitted.teams = self.db.fetch_all(query).await?;
        }
        Ok(admitted)
    }

    /// Returns whether a stored list still admits a user, by name or through a team.
    #[boxed::future]
    pub async fn list_admits(
        &self,
        repository: &Repository,
        unit: Unit,
        users: &[AccountId],
        teams: &[TeamId],
        user: AccountId,
    ) -> Result<bool, DbError> {
        let mut query = SqlBuilder::new(sql!("SELECT u.id FROM users u WHERE u.id = $1 AND", user));
        query.push(counts(repository, unit));
        if !users.contains(&user) {
            if teams.is_empty() {
                return Ok(false);
            }
            let in_team = format!(
                "AND EXISTS (SELECT 1 FROM {MEMBERS} JOIN teams t ON t.id = c.ancestor_id \
                 WHERE m.account_id = u.id AND t.organization_id = $1"
            );
            query
                .push(sql!(in_team, repository.owner.id))
                .push_in("AND t.id", teams)
                .push(sql!(")"));
        }
        let found: Option<AccountId> = self.db.fetch_optional(query.build()).await?;
        Ok(found.is_some())
    }
}

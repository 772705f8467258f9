//! Statements that maintain the `access` table. A change adds them to its own batch.
//!
//! A row holds the rights that one account has from one source on one repository, or, with the
//! repository id 0, throughout an organisation. The source is a team's id, [`MEMBERSHIP`] or
//! [`COLLABORATION`]. Rows are combined when they are read, so a change rewrites only the rows of
//! its own source, and a new repository needs no rows for the organisation's members. A deleted
//! repository keeps its rows until it is purged.

use platform_db::{SqlBuilder, Statement, sql};

use crate::permissions::RepositoryRole;
use crate::permissions::Rights;
use crate::{AccountId, RepositoryKey, TeamId};

/// The source of the rights that come with a role in an organisation.
pub(crate) const MEMBERSHIP: i64 = 0;
/// The source of a collaborator's rights.
pub(crate) const COLLABORATION: i64 = -1;
/// The `source_id` of the rights of an app's installation.
pub(crate) const INSTALLATION: i64 = -2;

const INSERT: &str = "INSERT INTO access (account_id, owner_id, repository_id, source_id, rights)";

/// Rewrites the rows for the role of one member, or of all members. A service account gets no base
/// permission.
pub(crate) fn sync_roles(organization: AccountId, account: Option<AccountId>) -> [Statement; 2] {
    let delete = "DELETE FROM access WHERE owner_id = $1 AND source_id = $2 AND repository_id = 0";
    let insert = format!(
        "{INSERT} SELECT m.account_id, o.id, 0, {MEMBERSHIP}, \
         CASE m.role WHEN 'owner' THEN $2 WHEN 'billing' THEN $3 \
         ELSE CASE WHEN (SELECT s.service_of FROM users s WHERE s.id = m.account_id) IS NULL \
         THEN o.base_rights | $4 | (o.members_create_repositories * $5) ELSE $4 END END \
         FROM organization_members m JOIN organizations o ON o.id = m.organization_id \
         WHERE m.organization_id = $1"
    );
    let statements = [
        sql!(delete, organization, MEMBERSHIP),
        sql!(
            insert,
            organization,
            Rights::ALL,
            Rights::BILLING,
            Rights::MEMBER,
            Rights::CREATE_REPOSITORIES
        ),
    ];
    statements.map(|statement| match account {
        Some(id) => (SqlBuilder::new(statement).push(sql!("AND account_id = $1", id))).build(),
        None => statement,
    })
}

/// The rows from teams that a change may have affected.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TeamRows {
    /// Those of one account.
    Account(AccountId),
    /// Those of the members of a team and of its descendants.
    Members(TeamId),
    /// Those that one team grants.
    Team(TeamId),
    /// Those that one team grants on one repository.
    Repository(TeamId, RepositoryKey),
}

/// Rewrites rows from an organisation's teams.
pub(crate) fn sync_teams(organization: AccountId, rows: TeamRows) -> Vec<Statement> {
    const MEMBERS: &str = "(SELECT sm.account_id FROM team_ancestors s \
         JOIN team_members sm ON sm.team_id = s.team_id WHERE s.ancestor_id = $2)";
    const JOIN: &str = "FROM team_members m JOIN team_ancestors c ON c.team_id = m.team_id \
         JOIN teams t ON t.id = c.ancestor_id";
    let filter = |account: &str, team: &str, repository: &str| match rows {
        TeamRows::Account(id) => sql!(format!("{account} = $2"), organization, id),
        TeamRows::Members(id) => sql!(format!("{account} IN {MEMBERS}"), organization, id),
        TeamRows::Team(id) => sql!(format!("{team} = $2"), organization, id),
        TeamRows::Repository(id, key) => sql!(
            format!("{team} = $2 AND {repository} = $3"),
            organization,
            id,
            key
        ),
    };
    let complete = |start: String, filter: Statement| {
        Statement::new(format!("{start} AND {}", filter.sql), filter.params)
    };
    // `+ 0` keeps a deletion by account on the primary key.
    let delete = "DELETE FROM access WHERE owner_id = $1 AND source_id + 0 > 0".to_owned();
    let rights = crate::organizations::team_rights("t");
    let on_repositories = format!(
        "{INSERT} SELECT DISTINCT m.account_id, t.organization_id, g.repository_id, t.id, \
         COALESCE(g.rights, {rights}) {JOIN} JOIN team_repositories g ON g.team_id = t.id \
         WHERE t.organization_id + 0 = $1"
    );
    let on_organization = format!(
        "{INSERT} SELECT DISTINCT m.account_id, t.organization_id, 0, t.id, t.organization_rights \
         {JOIN} WHERE t.organization_id + 0 = $1"
    );
    let granted = filter("m.account_id", "t.id", "g.repository_id");
    let mut statements = vec![
        complete(delete, filter("account_id", "source_id", "repository_id")),
        complete(on_repositories, granted.clone()),
    ];
    if !matches!(rows, TeamRows::Repository(..)) {
        statements.push(complete(on_organization, granted));
    }
    statements
}

/// Adds a collaborator to an existing repository, or changes the level.
pub(crate) fn put_collaborator(
    repository: RepositoryKey,
    account: AccountId,
    role: RepositoryRole,
) -> [Statement; 2] {
    let collaborator = "INSERT INTO collaborators (repository_id, account_id, level) \
         VALUES ($1, $2, $3) ON CONFLICT (repository_id, account_id) \
         DO UPDATE SET level = excluded.level";
    let access = format!(
        "{INSERT} SELECT $2, owner_id, id, {COLLABORATION}, $3 FROM repositories WHERE id = $1 \
         ON CONFLICT (account_id, owner_id, repository_id, source_id) \
         DO UPDATE SET rights = excluded.rights"
    );
    [
        sql!(collaborator, repository, account, role.level()),
        sql!(access, repository, account, role.rights()),
    ]
}

/// Removes the service accounts from a repository that leaves their organisation.
pub(crate) fn remove_service_accounts(
    repository: RepositoryKey,
    organization: AccountId,
) -> [Statement; 2] {
    let rows =
        "WHERE repository_id = $1 AND account_id IN (SELECT id FROM users WHERE service_of = $2)";
    [
        format!("DELETE FROM collaborators {rows}"),
        format!("DELETE FROM access {rows}"),
    ]
    .map(|text| sql!(text, repository, organization))
}

/// Removes one collaborator from a repository, or all of them.
pub(crate) fn remove_collaborators(
    repository: RepositoryKey,
    account: Option<AccountId>,
) -> [Statement; 2] {
    let access = "DELETE FROM access WHERE repository_id = $1 AND source_id = $2";
    let statements = [
        sql!(
            "DELETE FROM collaborators WHERE repository_id = $1",
            repository
        ),
        sql!(access, repository, COLLABORATION),
    ];
    statements.map(|statement| match account {
        Some(id) => (SqlBuilder::new(statement).push(sql!("AND account_id = $1", id))).build(),
        None => statement,
    })
}

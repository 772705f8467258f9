//! Pending review requests. A stored request counts only while its reviewer has access.

use domain::permissions::{AccessLevel, Rights};
use domain::{AccountId, DbError, TeamId, Unit};
use platform_db::{SqlBuilder, sql};

use crate::limits::ROWS_PER_QUERY;
use crate::{IssueId, Reviewer, Tracker};

/// The condition that the user of the request `v` may read the pull requests of the repository `r` of
/// the owner `o`. `$1` is that right, and `$2` membership. It mirrors `Repository::rights_of`.
const USER_HAS_ACCESS: &str = "EXISTS (SELECT 1 FROM users u WHERE u.id = v.reviewer_id \
    AND u.is_active = 1 AND (u.is_admin = 1 OR u.id = o.id \
    OR (u.is_restricted = 0 AND (r.is_private = 0 OR r.is_internal = 1) AND o.visibility <> 'private') \
    OR EXISTS (SELECT 1 FROM access a WHERE a.account_id = u.id AND a.owner_id = o.id \
    AND a.repository_id IN (0, r.id) AND ((a.rights & $1) <> 0 \
    OR (u.is_restricted = 0 AND (r.is_private = 0 OR r.is_internal = 1) AND (a.rights & $2) <> 0)))))";

/// The condition that the team of the request `v` has or inherits the repository `r`.
const TEAM_HAS_ACCESS: &str = "EXISTS (SELECT 1 FROM team_ancestors c CROSS JOIN teams g \
    WHERE c.team_id = v.reviewer_id AND g.id = c.ancestor_id AND g.organization_id = r.owner_id \
    AND (g.all_repositories = 1 OR EXISTS (SELECT 1 FROM team_repositories t \
    WHERE t.team_id = g.id AND t.repository_id = r.id)))";

/// Returns the table and condition for the requests to the account `$1` or to its teams.
pub(crate) fn requests_of_account() -> String {
    format!(
        "issue_reviewers v WHERE is_requested = 1 AND reviewer_id IN (SELECT CAST($1 AS BIGINT) \
         UNION SELECT c.ancestor_id FROM team_members m JOIN team_ancestors c ON c.team_id = m.team_id \
         WHERE m.account_id = $1) AND (is_team = 0 OR EXISTS (SELECT 1 FROM issues p \
         CROSS JOIN repositories r WHERE p.id = v.issue_id AND r.id = p.repository_id \
         AND {TEAM_HAS_ACCESS}))"
    )
}

impl Tracker {
    /// Lists the pending review requests of some pull requests.
    #[boxed::future]
    pub async fn review_requests(
        &self,
        issues: &[IssueId],
    ) -> Result<Vec<(IssueId, Reviewer)>, DbError> {
        let select = format!(
            "SELECT v.issue_id, v.reviewer_id, v.is_team FROM issue_reviewers v CROSS JOIN issues i \
             CROSS JOIN repositories r CROSS JOIN users o WHERE v.is_requested = 1 \
             AND i.id = v.issue_id AND r.id = i.repository_id AND o.id = r.owner_id \
             AND ((v.is_team = 0 AND {USER_HAS_ACCESS}) OR (v.is_team = 1 AND {TEAM_HAS_ACCESS}))"
        );
        let read = Rights::of_unit(Unit::Pulls, AccessLevel::Read);
        let (select, mut requests) = (sql!(select, read, Rights::MEMBER), Vec::new());
        for issues in issues.chunks(ROWS_PER_QUERY) {
            let query = SqlBuilder::new(select.clone())
                .push_in("AND v.issue_id", issues)
                .push(sql!("ORDER BY v.issue_id, v.reviewer_id"))
                .build();
            let rows: Vec<(IssueId, i64, bool)> = self.db.fetch_all(query).await?;
            requests.extend(rows.into_iter().map(|(issue, id, is_team)| match is_team {
                true => (issue, Reviewer::Team(TeamId(id))),
                false => (issue, Reviewer::User(AccountId(id))),
            }));
        }
        Ok(requests)
    }
}

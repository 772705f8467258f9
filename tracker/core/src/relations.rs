//! Related and blocking issues.

use domain::{Action, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Batch, Guard, Statement, sql};

use crate::access::{authorize_participant, readable_condition};
use crate::error::Result;
use crate::limits::RELATIONS;
use crate::query::{concat, has_room, is_in};
use crate::{Change, Issue, IssueDetails, IssueId, Relation, Tracker, TrackerError};

/// Finds `$2` among the issues that block `$1`, directly or not.
const CYCLE: &str = "WITH RECURSIVE blockers (id) AS (SELECT CAST($1 AS BIGINT) UNION \
     SELECT x.other_id FROM issue_relations x JOIN blockers b ON x.issue_id = b.id \
     WHERE x.relation = 'blocked_by') SELECT id FROM blockers WHERE id = $2";

/// `is_own` marks the row of the issue whose writer added the relation. Only those count towards its limit.
const INSERT: &str = "INSERT INTO issue_relations (issue_id, relation, other_id, created, is_own) \
     VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING";

impl Relation {
    /// Returns the same relation as the other issue sees it.
    #[must_use]
    pub fn inverse(self) -> Self {
        match self {
            Self::BlockedBy => Self::Blocks,
            Self::Blocks => Self::BlockedBy,
            Self::Related => Self::Related,
        }
    }
}

/// Returns `FROM` and `WHERE` for the related issues `i` that the viewer may read.
fn readable_others(viewer: &Viewer, issue: &Issue, relation: Relation) -> Statement {
    let from = "FROM issue_relations x JOIN issues i ON i.id = x.other_id WHERE x.issue_id = $1 AND x.relation = $2 AND";
    concat([sql!(from, issue.id, relation), readable_condition(viewer)])
}

impl Tracker {
    /// Adds or removes a relation. The viewer must be able to write the blocked issue, or the first of two
    /// related ones, and to comment on the other. Adding it twice is refused.
    #[boxed::future]
    pub async fn relate(
        &self,
        viewer: &Viewer,
        one: (&Repository, &Issue),
        relation: Relation,
        other: (&Repository, &Issue),
        is_added: bool,
    ) -> Result<()> {
        let ((repository, issue), relation, (other_repository, other)) = match relation {
            Relation::Blocks => (other, Relation::BlockedBy, one),
            relation => (one, relation, other),
        };
        other.authorize(viewer, other_repository, Action::Read)?;
        issue.authorize(viewer, repository, Action::Write)?;
        let actor = authorize_participant(viewer, repository, issue.kind())?;
        let (mut batch, mut refusals) = (Batch::new(), Vec::new());
        if is_added {
            if issue.id == other.id {
                return Err(TrackerError::invalid(
                    "index",
                    "an issue cannot have a relation to itself",
                ));
            }
            self.authorize_comment(viewer, other_repository, other)
                .await?;
        }
        if is_added && relation == Relation::BlockedBy {
            let guard = batch.push(sql!(CYCLE, other.id, issue.id).guarded(Guard::Rows(0)));
            refusals.push((
                guard,
                "these issues would block each other in a cycle".to_owned(),
            ));
        }
        for (from, relation, to) in [
            (issue, relation, other.id),
            (other, relation.inverse(), issue.id),
        ] {
            let is_own = from.id == issue.id;
            let change = if is_added {
                let rows = "issue_relations WHERE issue_id = $1 AND relation = $2 AND is_own = 1";
                if is_own {
                    let guard = batch.push(has_room(sql!(rows, from.id, relation), RELATIONS));
                    let message = format!("an issue has at most {RELATIONS} relations of one kind");
                    refusals.push((guard, message));
                }
                let insert = sql!(INSERT, from.id, relation, to, self.db.now(), is_own);
                let guard = batch.push(insert.guarded(Guard::Rows(1)));
                refusals.push((guard, "these issues already have this relation".to_owned()));
                batch.push(sql!("SELECT id FROM issues WHERE id = $1", to).guarded(Guard::Rows(1)));
                Change::RelationAdded {
                    relation,
                    other: to,
                }
            } else {
                let delete = "DELETE FROM issue_relations WHERE issue_id = $1 AND relation = $2 AND other_id = $3";
                batch.push(sql!(delete, from.id, relation, to).guarded(Guard::Rows(1)));
                Change::RelationRemoved {
                    relation,
                    other: to,
                }
            };
            self.append(&mut batch, &self.event(from, actor, change))?;
        }
        self.commit_or_refuse(batch, refusals).await
    }

    /// Commits a batch. `refusals` has the message for each guard that does not mean a missing row.
    pub(crate) async fn commit_or_refuse(
        &self,
        batch: Batch,
        refusals: Vec<(usize, String)>,
    ) -> Result<()> {
        let Err(error) = self.db.execute(batch).await else {
            return Ok(());
        };
        let Some(failed) = error.failed_guard() else {
            return Err(error.into());
        };
        let refusal = refusals.into_iter().find(|(guard, _)| *guard == failed);
        Err(refusal.map_or(TrackerError::NotFound, |(_, message)| {
            TrackerError::invalid("index", message)
        }))
    }

    /// Lists the issues to which an issue has a relation, in the order in which they were added.
    #[boxed::future]
    pub async fn related(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        relation: Relation,
        slice: Slice,
    ) -> Result<Page<IssueDetails>> {
        issue.authorize(viewer, repository, Action::Read)?;
        let others = readable_others(viewer, issue, relation);
        let query = concat([
            sql!("SELECT i.id"),
            others,
            sql!("ORDER BY x.created, i.number, i.id"),
        ]);
        let Page { items, total } = self.db.fetch_page::<IssueId>(query, slice).await?;
        Ok(Page {
            items: self.readable_issues(viewer, &items).await?,
            total,
        })
    }

    /// Counts the open issues that block an issue. One that the viewer may not read does not count.
    #[boxed::future]
    pub async fn open_blockers(&self, viewer: &Viewer, issue: &Issue) -> Result<u64, DbError> {
        Ok(self.open_blockers_of_all(viewer, &[issue.id]).await?[0])
    }

    /// Returns that count for each of some issues.
    #[boxed::future]
    pub async fn open_blockers_of_all(
        &self,
        viewer: &Viewer,
        issues: &[IssueId],
    ) -> Result<Vec<u64>, DbError> {
        // A token's scopes and the address limit what is shown, not which rules apply to the account.
        let account = viewer.user().cloned().map(|mut user| {
            (user.chosen_repositories, user.aged_token) = (None, None);
            Viewer::with_password(user).without_allow_lists()
        });
        let select = "SELECT x.issue_id, count(*) FROM issue_relations x JOIN issues i ON i.id = x.other_id \
            WHERE x.relation = $1 AND i.is_closed = 0 AND x.issue_id";
        let select = concat([
            is_in(sql!(select, Relation::BlockedBy), issues),
            sql!("AND"),
            readable_condition(account.as_ref().unwrap_or(viewer)),
            sql!("GROUP BY x.issue_id"),
        ]);
        let rows: Vec<(IssueId, u64)> = self.db.fetch_all(select).await?;
        let count = |id: &IssueId| rows.iter().find(|it| it.0 == *id).map_or(0, |it| it.1);
        Ok(issues.iter().map(count).collect())
    }
}

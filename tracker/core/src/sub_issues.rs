//! Sub-issues. An issue has at most one parent, which may be in another repository.

use std::collections::HashMap;

use domain::{AccountId, Action, DbError, Repository, Viewer};
use platform_db::{Batch, Guard, Statement, sql};

use crate::error::Result;
use crate::limits::{IDS_PER_QUERY, SUB_ISSUE_LEVELS, SUB_ISSUES};
use crate::query::{concat, has_room, is_in};
use crate::{
    Change, Issue, IssueDetails, IssueId, Tracker, TrackerError, authorize_participant,
    readable_condition,
};

/// `issue_id` is the parent.
pub(crate) const MIGRATION: &str = "
CREATE TABLE sub_issues (
    child_id BIGINT NOT NULL PRIMARY KEY,
    issue_id BIGINT NOT NULL,
    sort_order BIGINT NOT NULL
);
CREATE INDEX sub_issues_parent ON sub_issues (issue_id, sort_order)
";

/// The issue `$1` and those above it.
const ANCESTORS: &str = "WITH RECURSIVE ancestors (id) AS (SELECT CAST($1 AS BIGINT) UNION \
     SELECT s.issue_id FROM sub_issues s JOIN ancestors a ON s.child_id = a.id)";

/// Has a row if putting `$2` below `$1` would make more than `$3` levels.
const TOO_DEEP: &str = ", descendants (id, depth) AS (SELECT CAST($2 AS BIGINT), 1 UNION ALL \
     SELECT s.child_id, d.depth + 1 FROM sub_issues s JOIN descendants d ON s.issue_id = d.id) \
     SELECT id FROM descendants WHERE depth + (SELECT count(*) FROM ancestors) > $3";

const INSERT: &str = "INSERT INTO sub_issues (issue_id, child_id, sort_order) VALUES ($1, $2, \
     (SELECT coalesce(max(s.sort_order), 0) + 1 FROM sub_issues s WHERE s.issue_id = $1)) ON CONFLICT DO NOTHING";

/// The numbers of an issue's sub-issues that a viewer may read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SubIssueProgress {
    /// All of them.
    pub total: u64,
    /// The closed ones.
    pub completed: u64,
}

impl SubIssueProgress {
    /// Returns the percentage that is closed.
    pub fn percent(self) -> u64 {
        100 * self.completed / self.total.max(1)
    }
}

/// Returns `FROM` and `WHERE` for the sub-issues `i` that the viewer may read. `s.issue_id` is the parent.
pub fn readable_sub_issues(viewer: &Viewer) -> Statement {
    concat([
        sql!("FROM sub_issues s JOIN issues i ON i.id = s.child_id WHERE"),
        readable_condition(viewer),
    ])
}

fn authorize_writer(
    viewer: &Viewer,
    (repository, issue): (&Repository, &Issue),
) -> Result<AccountId> {
    issue.authorize(viewer, repository, Action::Write)?;
    authorize_participant(viewer, repository, issue.kind())
}

impl Tracker {
    /// Makes `child` the last sub-issue of `parent`. The viewer must be able to write both.
    #[boxed::future]
    pub async fn add_sub_issue(
        &self,
        viewer: &Viewer,
        parent: (&Repository, &Issue),
        child: (&Repository, &Issue),
        replaces_parent: bool,
    ) -> Result<()> {
        let actor = authorize_writer(viewer, parent).and(authorize_writer(viewer, child))?;
        let (parent, child, mut batch) = (parent.1, child.1, Batch::new());
        if parent.is_pull || child.is_pull {
            return Err(TrackerError::invalid(
                "index",
                "a pull request cannot be a parent or a sub-issue",
            ));
        }
        match self.parent_id(child).await? {
            Some(old) if old == parent.id => return Ok(()),
            Some(old) if replaces_parent => {
                let old = self.reload(old).await?;
                self.detach(&mut batch, actor, &old, child)?;
            }
            _ => {}
        }
        let cycle = sql!(
            format!("{ANCESTORS} SELECT id FROM ancestors WHERE id = $2"),
            parent.id,
            child.id
        );
        let too_deep = sql!(
            format!("{ANCESTORS}{TOO_DEEP}"),
            parent.id,
            child.id,
            SUB_ISSUE_LEVELS
        );
        let room = has_room(
            sql!("sub_issues WHERE issue_id = $1", parent.id),
            SUB_ISSUES,
        );
        let insert = sql!(INSERT, parent.id, child.id);
        let refusals = [
            (
                cycle.guarded(Guard::Rows(0)),
                "an issue cannot be below itself".to_owned(),
            ),
            (
                too_deep.guarded(Guard::Rows(0)),
                format!("issues nest at most {SUB_ISSUE_LEVELS} levels deep"),
            ),
            (
                room,
                format!("an issue has at most {SUB_ISSUES} sub-issues"),
            ),
            (
                insert.guarded(Guard::Rows(1)),
                "that issue already has a parent".to_owned(),
            ),
        ];
        let refusals = refusals.map(|(guard, message)| (batch.push(guard), message));
        self.record(
            &mut batch,
            parent,
            actor,
            Change::SubIssueAdded { other: child.id },
        )?;
        self.record(
            &mut batch,
            child,
            actor,
            Change::ParentAdded { other: parent.id },
        )?;
        self.commit_or_refuse(batch, refusals.into()).await
    }

    /// Separates a sub-issue from its parent. The viewer must be able to read both and to write one.
    #[boxed::future]
    pub async fn remove_sub_issue(
        &self,
        viewer: &Viewer,
        parent: (&Repository, &Issue),
        child: (&Repository, &Issue),
    ) -> Result<()> {
        for (repository, issue) in [parent, child] {
            issue.authorize(viewer, repository, Action::Read)?;
        }
        let actor =
            authorize_writer(viewer, parent).or_else(|_| authorize_writer(viewer, child))?;
        let mut batch = Batch::new();
        self.detach(&mut batch, actor, parent.1, child.1)?;
        self.commit_or_refuse(
            batch,
            vec![(0, "that is not a sub-issue of this issue".to_owned())],
        )
        .await
    }

    fn detach(
        &self,
        batch: &mut Batch,
        actor: AccountId,
        parent: &Issue,
        child: &Issue,
    ) -> Result<()> {
        let delete = "DELETE FROM sub_issues WHERE issue_id = $1 AND child_id = $2";
        batch.push(sql!(delete, parent.id, child.id).guarded(Guard::Rows(1)));
        self.record(
            batch,
            parent,
            actor,
            Change::SubIssueRemoved { other: child.id },
        )?;
        self.record(
            batch,
            child,
            actor,
            Change::ParentRemoved { other: parent.id },
        )?;
        Ok(())
    }

    async fn parent_id(&self, child: &Issue) -> Result<Option<IssueId>, DbError> {
        let select = "SELECT issue_id FROM sub_issues WHERE child_id = $1";
        self.db.fetch_optional(sql!(select, child.id)).await
    }

    /// Returns an issue's parent, if the viewer may read it.
    #[boxed::future]
    pub async fn parent_issue(
        &self,
        viewer: &Viewer,
        child: &Issue,
    ) -> Result<Option<IssueDetails>, DbError> {
        match self.parent_id(child).await? {
            Some(id) => Ok(self.readable_issues(viewer, &[id]).await?.pop()),
            None => Ok(None),
        }
    }

    /// Lists the sub-issues that the viewer may read, in the order in which they were added.
    #[boxed::future]
    pub async fn sub_issues(
        &self,
        viewer: &Viewer,
        parent: &Issue,
    ) -> Result<Vec<IssueDetails>, DbError> {
        let select = "SELECT child_id FROM sub_issues WHERE issue_id = $1 ORDER BY sort_order";
        let ids: Vec<IssueId> = self.db.fetch_all(sql!(select, parent.id)).await?;
        self.readable_issues(viewer, &ids).await
    }

    /// Returns the progress of those of some issues that have sub-issues.
    #[boxed::future]
    pub async fn sub_issue_progress(
        &self,
        viewer: &Viewer,
        parents: &[IssueId],
    ) -> Result<HashMap<IssueId, SubIssueProgress>, DbError> {
        let mut progress = HashMap::new();
        for parents in parents.chunks(IDS_PER_QUERY) {
            let query = concat([
                sql!(
                    "SELECT s.issue_id, count(*) AS total, CAST(sum(i.is_closed) AS BIGINT) AS completed"
                ),
                readable_sub_issues(viewer),
                is_in(sql!("AND s.issue_id"), parents),
                sql!("GROUP BY s.issue_id"),
            ]);
            for (id, total, completed) in self.db.fetch_all::<(IssueId, u64, u64)>(query).await? {
                progress.insert(id, SubIssueProgress { total, completed });
            }
        }
        Ok(progress)
    }
}

//! Statements that change the list of a repository's workflows.

use domain::RepositoryKey;
use platform_db::{Db, SqlBuilder, Statement, ToValue, sql};

use crate::WorkflowId;

/// The most rows of one `INSERT`, which keeps it below the database's limit on parameters.
const ROWS_PER_INSERT: usize = 100;

/// A workflow file on the default branch.
#[derive(Clone, Copy, Debug)]
pub struct WorkflowFile<'a> {
    /// Its path in the repository.
    pub path: &'a str,
    /// The name to display.
    pub name: &'a str,
    /// Whether it can be started manually.
    pub can_dispatch: bool,
}

/// Marks exactly these files as those of the default branch. Other workflows are deleted, unless they
/// have run or are disabled.
pub fn set_default_branch_files(
    db: &Db,
    repository: RepositoryKey,
    files: &[WorkflowFile<'_>],
) -> Vec<Statement> {
    let reset = "UPDATE ci_workflows SET is_on_default_branch = 0, can_dispatch = 0 \
                 WHERE repository_id = $1 AND is_on_default_branch = 1";
    let insert = "INSERT INTO ci_workflows \
        (id, repository_id, path, name, is_on_default_branch, can_dispatch, created, updated)";
    let update = "ON CONFLICT (id) DO UPDATE SET name = excluded.name, is_on_default_branch = 1, \
        can_dispatch = excluded.can_dispatch, \
        updated = CASE WHEN ci_workflows.name = excluded.name THEN ci_workflows.updated ELSE excluded.updated END";
    let unused = "DELETE FROM ci_workflows WHERE repository_id = $1 AND is_on_default_branch = 0 \
                  AND last_number = 0 AND is_disabled = 0";
    let (now, mut statements) = (db.now(), vec![sql!(reset, repository)]);
    let row = |file: &WorkflowFile<'_>| {
        let id = WorkflowId::of(repository, file.path);
        let row: [&dyn ToValue; 8] = [
            &id,
            &repository,
            &file.path,
            &file.name,
            &true,
            &file.can_dispatch,
            &now,
            &now,
        ];
        row.map(ToValue::to_value)
    };
    for files in files.chunks(ROWS_PER_INSERT) {
        let rows = files.iter().map(row);
        statements.push(
            SqlBuilder::new(sql!(insert))
                .push_values(rows)
                .push(sql!(update))
                .build(),
        );
    }
    statements.push(sql!(unused, repository));
    statements
}

/// Disables or enables a workflow.
pub fn set_disabled(db: &Db, id: WorkflowId, is_disabled: bool) -> Statement {
    let update = "UPDATE ci_workflows SET is_disabled = $2, updated = $3 WHERE id = $1";
    sql!(update, id, is_disabled, db.now())
}

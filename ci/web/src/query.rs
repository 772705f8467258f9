//! Look-ups for a request: lists, accounts and workflows.

use ci_engine::{Error, Result, WorkflowId, WorkflowRow, select_workflows};
use ci_runs::{Accounts, Lists, load_accounts};
use domain::AccountId;
use platform_db::{SqlBuilder, sql};

use crate::context::{Caller, Context};

impl Caller {
    pub(crate) fn lists(&self) -> Lists<'_> {
        Lists {
            engine: &self.engine,
            viewer: &self.viewer,
        }
    }

    pub(crate) async fn accounts(&self, ids: Vec<AccountId>) -> Result<Accounts> {
        load_accounts(&self.engine.db, ids).await
    }
}

/// Returns the last part of a workflow's path.
pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

impl Context {
    /// Finds a workflow by its id or its file name.
    pub(crate) async fn workflow(&self, name: &str) -> Result<WorkflowRow> {
        let key = self.repo.key;
        let of_file = ci_workflow::DIRECTORIES
            .map(|directory| WorkflowId::of(key, &format!("{directory}/{name}")));
        let query = SqlBuilder::new(sql!("WHERE repository_id = $1", key))
            .push_in(
                "AND id",
                of_file.into_iter().chain(name.parse().map(WorkflowId)),
            )
            .push(sql!("ORDER BY is_on_default_branch DESC, path LIMIT 1"))
            .build();
        let workflow = self
            .engine
            .db
            .fetch_optional(select_workflows(query))
            .await?;
        workflow.ok_or(Error::NotFound("workflow"))
    }
}

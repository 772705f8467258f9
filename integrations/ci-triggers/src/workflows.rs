//! Lists, finds, enables and disables workflows.

use ci_engine::workflows::set_disabled;
use ci_engine::{WorkflowRow, select_workflows};
use ci_workflow::DIRECTORIES;
use domain::Repository;
use domain::audit::Event;
use platform_db::{SqlBuilder, sql};

use crate::Triggers;
use crate::error::{Error, Result};
use crate::limits::WORKFLOWS;

/// Returns the name of a workflow's file.
pub(crate) fn file_name(workflow: &WorkflowRow) -> &str {
    workflow.path.rsplit('/').next().unwrap_or_default()
}

/// Returns the path of the page that lists a workflow's runs.
pub(crate) fn page_path(repository: &Repository, workflow: &WorkflowRow) -> String {
    format!(
        "/{}/actions?workflow={}",
        repository.full_name(),
        workflow.id
    )
}

impl Triggers {
    /// Returns the workflows of the default branch.
    #[boxed::future]
    pub async fn workflows(&self, repository: &Repository) -> Result<Vec<WorkflowRow>> {
        self.refresh(repository, None).await?;
        let rest = "WHERE repository_id = $1 AND is_on_default_branch = 1 ORDER BY path LIMIT $2";
        Ok(self
            .db
            .fetch_all(select_workflows(sql!(rest, repository.key, WORKFLOWS)))
            .await?)
    }

    /// Finds a workflow by its id or its file's name. That of the default branch goes first.
    #[boxed::future]
    pub async fn workflow(&self, repository: &Repository, name: &str) -> Result<WorkflowRow> {
        self.refresh(repository, None).await?;
        let paths = DIRECTORIES.map(|directory| format!("{directory}/{name}"));
        let rest = SqlBuilder::new(sql!(
            "WHERE repository_id = $1 AND (id = $2",
            repository.key,
            name.parse().unwrap_or(0_i64)
        ))
        .push_in("OR path", paths.iter().filter(|path| !path.contains('\0')))
        .push(sql!(") ORDER BY is_on_default_branch DESC, path LIMIT 1"))
        .build();
        let workflow = self.db.fetch_optional(select_workflows(rest)).await?;
        Ok(workflow.ok_or(ci_engine::Error::NotFound("workflow"))?)
    }

    /// Disables or enables a workflow, and returns it as it was.
    #[boxed::future]
    pub async fn set_disabled(
        &self,
        repository: &Repository,
        name: &str,
        is_disabled: bool,
    ) -> Result<WorkflowRow> {
        let workflow = self.workflow(repository, name).await?;
        if is_disabled && workflow.is_required() {
            return Err(Error::forbidden(
                "a rule requires this workflow, so it cannot be disabled",
            ));
        }
        if workflow.is_disabled != is_disabled {
            let action = if is_disabled {
                "workflow.disable"
            } else {
                "workflow.enable"
            };
            let event = Event::for_repository(action, repository).detail("path", &workflow.path);
            let update = set_disabled(&self.db, workflow.id, is_disabled);
            self.db
                .execute(vec![update, event.statement(&self.db)])
                .await?;
        }
        Ok(workflow)
    }
}

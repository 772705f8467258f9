//! The index of a default branch's workflows, which also keeps `ci_workflows` up to date.
//!
//! The index names the commit that it describes, so a reader never depends on the order of events. A
//! push to a repository without workflows writes nothing.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use ci_engine::Json;
use ci_engine::workflows::{WorkflowFile, set_default_branch_files};
use domain::repositories::PurgeStep;
use domain::{AccountId, Repository, RepositoryKey};
use git_store::View;
use platform_db::{Batch, Db, Guard, Schema, Statement, sql};
use platform_jobs::{JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::Triggers;
use crate::error::Result;
use crate::limits::INDEX_ATTEMPTS;
use crate::schedule::Schedule;
use crate::source::{File, Source, directories};

pub(crate) const SCHEMA: Schema = Schema {
    module: "ci_triggers",
    migrations: &[("the index of workflows", TABLES)],
};

/// `content` is an [`Index`] as JSON.
const TABLES: &str = "
CREATE TABLE ci_workflow_indexes (
    repository_id BIGINT NOT NULL PRIMARY KEY,
    version BIGINT NOT NULL,
    content TEXT NOT NULL
)";

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Index {
    /// The number of updates, which guards the next one.
    version: u64,
    commit: String,
    /// The directories of workflows with their trees; empty if there are none.
    trees: String,
    /// The events that any workflow has.
    pub(crate) events: BTreeSet<String>,
    /// The warnings about triggers that never fire.
    pub(crate) warnings: Vec<String>,
    pub(crate) schedules: Vec<Schedule>,
}

/// Describes the directories of workflows on the default branch, as [`Index::trees`] does.
async fn workflow_trees(view: &View) -> Result<String> {
    let trees = match view.refs().head_id() {
        Some(head) => view.read(move |objects| directories(objects, head)).await?,
        None => Vec::new(),
    };
    Ok(String::from_iter(
        trees.iter().map(|(path, tree)| format!("{path} {tree} ")),
    ))
}

impl Triggers {
    /// Returns false if no workflow of the default branch has an event. It neither writes nor downloads packs.
    pub(crate) async fn may_have_event(
        &self,
        repository: &Repository,
        event: &str,
    ) -> Result<bool> {
        let (index, view) = (
            self.load_index(repository.key).await?,
            self.view(repository).await?,
        );
        let commit = view.refs().head_id().map(|head| head.to_string());
        let is_current = commit.unwrap_or_default() == index.commit
            || self.state.git.is_open(repository) && workflow_trees(&view).await? == index.trees;
        Ok(!is_current || index.events.contains(event))
    }

    pub(crate) async fn load_index(&self, repository: RepositoryKey) -> Result<Index> {
        let query = sql!(
            "SELECT content FROM ci_workflow_indexes WHERE repository_id = $1",
            repository
        );
        Ok(self
            .db
            .fetch_optional::<Json<Index>>(query)
            .await?
            .unwrap_or_default()
            .0)
    }

    /// Commits an index with a batch. Returns `false` if it was changed since it was read.
    pub(crate) async fn save_index(
        &self,
        repository: RepositoryKey,
        index: &mut Index,
        mut batch: Batch,
    ) -> Result<bool> {
        index.version += 1;
        let upsert = "INSERT INTO ci_workflow_indexes (repository_id, version, content) VALUES ($1, $2, $3) \
            ON CONFLICT (repository_id) DO UPDATE SET version = $2, content = $3 \
            WHERE ci_workflow_indexes.version + 1 = $2";
        batch.push(sql!(upsert, repository, index.version, Json(&*index)).guarded(Guard::Rows(1)));
        match self.db.execute(batch).await {
            Ok(_) => Ok(true),
            Err(error) if error.failed_guard().is_some() => {
                index.version -= 1;
                Ok(false)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Returns a view of a repository and the index of its default branch, which is updated if need be.
    /// After a push, `pusher` becomes the actor of new schedules.
    pub(crate) async fn refresh(
        &self,
        repository: &Repository,
        pusher: Option<AccountId>,
    ) -> Result<(Index, Arc<View>)> {
        // A write is followed by another round, since a concurrent caller may have found nothing to do.
        for _ in 0..INDEX_ATTEMPTS {
            let mut index = self.load_index(repository.key).await?;
            let view = self.view(repository).await?;
            let head = view.refs().head_id();
            let commit = head.map(|head| head.to_string()).unwrap_or_default();
            if commit == index.commit {
                return Ok((index, view));
            }
            let trees = workflow_trees(&view).await?;
            index.commit = commit;
            if trees == index.trees {
                if pusher.is_none() || !trees.is_empty() {
                    self.save_index(repository.key, &mut index, Batch::new())
                        .await?;
                }
                return Ok((index, view));
            }
            let source = Source::at(&view, view.refs().head_target()).await?;
            let files = source.map(|source| source.files).unwrap_or_default();
            let triggers = files.iter().flat_map(|file| file.triggers.iter().flatten());
            index.events = BTreeSet::from_iter(triggers.map(|trigger| trigger.event.clone()));
            index.warnings = crate::unsupported::warnings(&files);
            index.trees = trees;
            let scheduled = if repository.fork_of.is_some() {
                &[][..]
            } else {
                &files[..]
            };
            let actor = pusher.unwrap_or(repository.owner.id);
            let schedules = Schedule::all(scheduled, &index.schedules, actor, self.db.now());
            let mut batch = Batch::from(self.store_workflows(repository.key, &files));
            batch.extend(self.record_schedules(repository, &index.schedules, &schedules, pusher));
            index.schedules = schedules;
            self.wake_schedules(repository.key, &index, &mut batch)?;
            self.save_index(repository.key, &mut index, batch).await?;
        }
        let message = "the workflows of the default branch keep changing; try again";
        Err(ci_engine::Error::Conflict(message.to_owned()).into())
    }

    /// Updates the index, and returns the warnings about the default branch's workflows.
    pub(crate) async fn warnings(&self, repository: &Repository) -> Result<Vec<String>> {
        let (Index { mut warnings, .. }, view) = self.refresh(repository, None).await?;
        if let Some(head) = view.refs().head_id() {
            let ignored = view.read(move |objects| crate::ignored::warnings(objects, head));
            warnings.extend(ignored.await?);
        }
        Ok(warnings)
    }

    /// Returns the statements that mark exactly these files as those of the default branch.
    fn store_workflows(&self, repository: RepositoryKey, files: &[File]) -> Vec<Statement> {
        let files = Vec::from_iter(files.iter().map(|file| WorkflowFile {
            path: &file.path,
            name: &file.name,
            can_dispatch: file.trigger("workflow_dispatch").is_some(),
        }));
        set_default_branch_files(&self.db, repository, &files)
    }
}

pub(crate) fn delete(repository: RepositoryKey) -> Statement {
    sql!(
        "DELETE FROM ci_workflow_indexes WHERE repository_id = $1",
        repository
    )
}

#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Db);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let exists = sql!(
            "SELECT version FROM ci_workflow_indexes WHERE repository_id = $1",
            repository.key
        );
        let versions: Vec<u64> = self.0.fetch_all(exists).await?;
        if !versions.is_empty() {
            self.0.execute(delete(repository.key)).await?;
        }
        Ok(Progress::Done)
    }
}

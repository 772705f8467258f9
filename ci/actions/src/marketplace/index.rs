//! Keeps the marketplace in step with the default branches.

use std::sync::Arc;

use async_trait::async_trait;
use ci_engine::read_file;
use ci_workflow::action::Action;
use domain::accounts::Published;
use domain::repositories::{ContentError, PurgeStep};
use domain::{Failure, Repository};
use frontend_core::AppState;
use git_store::{View, ViewError};
use platform_db::{Db, sql};
use platform_jobs::{JobError, Progress, RefsPushed, RepositoryChange, RepositoryChanged};
use storage_node_api::RepositoryId;

use super::one_line;
use crate::limits::INDEXED_BYTES;

/// Returns the metadata at the top of the default branch, or its faults; `None` if there is none.
pub(super) async fn read_action(view: &View) -> Result<Option<Result<Action, String>>, ViewError> {
    let Some(tip) = view.refs().head_id() else {
        return Ok(None);
    };
    for name in ["action.yml", "action.yaml"] {
        if let Some(content) = read_file(view, tip, name).await? {
            return Ok(Some(
                Action::parse(&content).map_err(|errors| format!("{name}: {errors}")),
            ));
        }
    }
    Ok(None)
}

pub(crate) async fn on_push(state: Arc<AppState>, push: RefsPushed) -> Result<Progress, JobError> {
    update(&state, push.repository, |head| {
        push.updates.iter().any(|update| update.name == head)
    })
    .await
}

pub(crate) async fn on_change(
    state: Arc<AppState>,
    event: RepositoryChanged,
) -> Result<Progress, JobError> {
    match event.change {
        RepositoryChange::HeadMoved(_) => update(&state, event.repository, |_| true).await,
        _ => Ok(Progress::Done),
    }
}

/// Lists, changes or unlists a repository, if its default branch is affected. It writes only changes.
async fn update(
    state: &AppState,
    id: RepositoryId,
    is_affected: impl Fn(&str) -> bool,
) -> Result<Progress, JobError> {
    let (repositories, db) = (&state.forge.repositories, &state.forge.db);
    let Some(repository) = repositories.by_storage(id).await? else {
        return Ok(Progress::Done);
    };
    let record = match repositories.record(&repository).await {
        Err(ContentError::Gone) => return Ok(Progress::Done),
        record => record?,
    };
    if !is_affected(record.head.as_str()) {
        return Ok(Progress::Done);
    }
    let query = sql!(
        "SELECT name, description FROM ci_marketplace WHERE repository_id = $1",
        repository.key
    );
    let listed: Option<(String, String)> = db.fetch_optional(query).await?;
    if listed.is_none() && record.bytes > INDEXED_BYTES && !state.git.is_open(&repository) {
        return Ok(Progress::Done);
    }
    let view = match View::open(&state.git, &repository).await {
        Err(error) if error.failure() == Failure::NotFound => return Ok(Progress::Done),
        view => view?,
    };
    let action = read_action(&view).await?.and_then(Result::ok);
    let listing = action.map(|action| (one_line(&action.name), one_line(&action.description)));
    if listing == listed {
        return Ok(Progress::Done);
    }
    let upsert = "INSERT INTO ci_marketplace (repository_id, name, description, search_text) \
        SELECT id, $2, $3, $4 FROM repositories WHERE id = $1 \
        ON CONFLICT (repository_id) DO UPDATE SET name = $2, description = $3, search_text = $4";
    let change = match listing {
        Some((name, text)) => sql!(
            upsert,
            repository.key,
            name,
            text,
            format!("{name} {text}").to_lowercase()
        ),
        None => sql!(
            "DELETE FROM ci_marketplace WHERE repository_id = $1",
            repository.key
        ),
    };
    db.execute(change).await?;
    // The job of a later push may have finished first, and its result was just overwritten.
    let current = View::open(&state.git, &repository).await?;
    Ok(Progress::more_if(
        current.refs().head_id() != view.refs().head_id(),
    ))
}

#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Db);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let delete = |table| {
            sql!(
                format!("DELETE FROM {table} WHERE repository_id = $1"),
                repository.key
            )
        };
        let publisher = "SELECT CAST($2 AS BIGINT) FROM ci_marketplace WHERE repository_id = $1";
        let publisher = sql!(publisher, repository.key, repository.owner.id);
        self.0
            .execute(vec![
                Published::Actions.record(publisher),
                delete("ci_marketplace"),
                delete("ci_action_uses"),
                delete("ci_action_usage"),
            ])
            .await?;
        Ok(Progress::Done)
    }
}

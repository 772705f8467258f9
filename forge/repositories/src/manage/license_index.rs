//! Keeps the stored licences and main languages of repositories current, for the repository's REST model.

use std::sync::Arc;

use domain::Failure;
use domain::repositories::ContentError;
use frontend_core::{AppState, Module};
use git_services::Services as _;
use git_store::View;
use platform_jobs::{
    JobError, Progress, RefsPushed, Registry, RepositoryChange, RepositoryChanged,
};
use storage_node_api::RepositoryId;

use crate::manage::licenses::detect;

/// The size of packs above which a repository is not downloaded only to read its licence.
const MAX_DOWNLOAD_BYTES: u64 = 256 << 20;

/// The module that detects licences in the background when a default branch changes.
#[derive(Debug)]
pub struct LicenseModule(Arc<AppState>);

impl LicenseModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self(Arc::clone(state))
    }
}

impl Module for LicenseModule {
    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe("licenses", Arc::clone(&self.0), on_push)
            .when(RefsPushed::has_branch);
        registry
            .subscribe("licenses", Arc::clone(&self.0), on_change)
            .when(|it| it.moves_head() || matches!(it.change, RepositoryChange::ForkedFrom(_)));
    }
}

async fn on_push(state: Arc<AppState>, push: RefsPushed) -> Result<Progress, JobError> {
    let is_pushed = |head: &str| push.updates.iter().any(|update| update.name == head);
    update(&state, push.repository, is_pushed).await
}

async fn on_change(state: Arc<AppState>, event: RepositoryChanged) -> Result<Progress, JobError> {
    match event.change {
        RepositoryChange::ForkedFrom(_) | RepositoryChange::HeadMoved(_) => {
            update(&state, event.repository, |_| true).await
        }
        _ => Ok(Progress::Done),
    }
}

/// Detects and stores a repository's licences, if its default branch is affected.
async fn update(
    state: &AppState,
    id: RepositoryId,
    is_affected: impl Fn(&str) -> bool,
) -> Result<Progress, JobError> {
    let repositories = &state.forge.repositories;
    let Some(repository) = repositories.by_storage(id).await? else {
        return Ok(Progress::Done);
    };
    let record = match repositories.record(&repository).await {
        Err(ContentError::Gone) => return Ok(Progress::Done),
        record => record?,
    };
    let is_cheap = record.bytes <= MAX_DOWNLOAD_BYTES || state.git.is_open(&repository);
    if !is_cheap || !is_affected(record.head.as_str()) {
        return Ok(Progress::Done);
    }
    let view = match View::open(&state.git, &repository).await {
        Err(error) if error.failure() == Failure::NotFound => return Ok(Progress::Done),
        view => view?,
    };
    let tip = view.refs().head_id();
    let mut ids = Vec::new();
    if let Some(tip) = tip {
        ids.extend(detect(&view, tip).await?.iter().map(|license| license.id));
        let sizes = view.run(move |services| {
            frontend_content::TreeNode::root(services.objects, &tip)?
                .map(|root| services.languages(&root.id))
                .transpose()
        });
        // A tree that is too large to measure keeps its last language.
        if let Ok(Some(sizes)) = sizes.await {
            repositories
                .set_language(
                    repository.key,
                    sizes
                        .iter()
                        .max_by_key(|it| it.bytes)
                        .map_or("", |it| &it.language),
                )
                .await?;
        }
    }
    repositories.set_licenses(repository.key, &ids).await?;
    // The job of a later push may have finished first, and its result was just overwritten.
    let current = View::open(&state.git, &repository).await?.refs().head_id();
    Ok(Progress::more_if(current != tip))
}

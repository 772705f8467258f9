//! Finding the commits that have no verified signature.

use std::collections::HashSet;
use std::slice;
use std::sync::Arc;

use domain::Viewer;
use frontend_content::CommitSignatures;
use frontend_core::AppState;
use git_id::ObjectId;
use git_store::{CacheError, NewCommits, ViewError};
use runtime::run_blocking;

use super::{PushRule, Test};
use crate::ProtectionError;
use crate::limits::SIGNATURES_PER_BATCH;

pub(super) fn needs_signatures(rules: &[Arc<PushRule>]) -> bool {
    rules.iter().any(|it| matches!(it.test, Test::Signatures))
}

/// Returns those commits of one repository that pages would not show to the viewer as verified.
#[boxed::future]
pub(super) async fn find_unverified(
    state: &AppState,
    viewer: &Viewer,
    histories: &[Arc<NewCommits>],
) -> Result<HashSet<ObjectId>, ProtectionError> {
    let mut unverified = HashSet::new();
    let Some(objects) = histories.first().map(|it| it.objects()) else {
        return Ok(unverified);
    };
    let ids = Vec::from_iter(histories.iter().flat_map(|it| it.commits()).map(|it| it.id));
    for batch in ids.chunks(SIGNATURES_PER_BATCH) {
        let (objects, batch) = (objects.clone(), batch.to_vec());
        let read = move || {
            let read = |id: &ObjectId| CommitSignatures::read(&objects, slice::from_ref(id));
            batch.iter().map(read).collect::<Result<Vec<_>, _>>()
        };
        let read = run_blocking(&*state.runtime.tasks, "read signatures", read).await;
        let read = read.map_err(|_| ViewError::Cache(CacheError::ShuttingDown))?;
        let each = read.map_err(ViewError::from)?;
        let found = CommitSignatures::first_unverified_of_each(each, state, viewer).await?;
        unverified.extend(found.into_iter().flatten());
    }
    Ok(unverified)
}

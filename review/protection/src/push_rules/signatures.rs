//! Verifying the signatures of new commits, as far as rules depend on them.

use std::collections::HashSet;
use std::slice;
use std::sync::Arc;

use domain::Viewer;
use frontend_content::{Accounts, CommitSignatures, Verification};
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::{CacheError, NewCommits, ViewError};
use runtime::run_blocking;

use super::{PushRule, Test};
use crate::ProtectionError;
use crate::limits::SIGNATURES_PER_BATCH;

/// The results for the commits of one repository.
#[derive(Default)]
pub(super) struct Signatures {
    /// The commits that pages would not show to the viewer as verified, if a rule requires signatures.
    pub(super) unverified: HashSet<ObjectId>,
    /// The merges and root commits that the site has signed, if a rule requires a pattern.
    pub(super) of_site: HashSet<ObjectId>,
}

impl Signatures {
    /// Verifies the commits of each history that its rules depend on.
    #[boxed::future]
    pub(super) async fn verify(
        state: &AppState,
        viewer: &Viewer,
        histories: &[(&NewCommits, &[Arc<PushRule>])],
    ) -> Result<Self, ProtectionError> {
        let mut found = Self::default();
        let Some(objects) = histories.first().map(|it| it.0.objects()) else {
            return Ok(found);
        };
        let (mut all, mut generated) = (Vec::new(), Vec::new());
        for (new, rules) in histories {
            if rules.iter().any(|it| matches!(it.test, Test::Signatures)) {
                all.extend(new.commits().iter().map(|it| it.id));
            }
            if rules.iter().any(|it| requires_pattern(&it.test)) {
                let commits = new.commits().iter().filter(|it| it.parents.len() != 1);
                generated.extend(commits.map(|it| it.id));
            }
        }
        for batch in all.chunks(SIGNATURES_PER_BATCH) {
            let read = |objects: &Objects, id: &ObjectId| {
                CommitSignatures::read(objects, slice::from_ref(id))
            };
            let each = read_each(state, objects, batch, read).await?;
            let unverified = CommitSignatures::first_unverified_of_each(each, state, viewer);
            let unverified = unverified.await?;
            found.unverified.extend(unverified.into_iter().flatten());
        }
        for batch in generated.chunks(SIGNATURES_PER_BATCH) {
            let each = read_each(state, objects, batch, Verification::read).await?;
            // Without accounts, only the site's keys verify a signature.
            let mut accounts = Accounts::load(state, viewer, Vec::new()).await?;
            for (id, mut verification) in batch.iter().zip(each) {
                accounts.verify(&mut verification, "").await?;
                if verification.verified_by().is_some() {
                    found.of_site.insert(*id);
                }
            }
        }
        Ok(found)
    }
}

fn requires_pattern(test: &Test) -> bool {
    matches!(test, Test::Message(it) | Test::Author(it) | Test::Committer(it) if it.is_required())
}

async fn read_each<T: Send + 'static>(
    state: &AppState,
    objects: &Objects,
    commits: &[ObjectId],
    read: fn(&Objects, &ObjectId) -> Result<T, ReadError>,
) -> Result<Vec<T>, ViewError> {
    let (objects, commits) = (objects.clone(), commits.to_vec());
    let read = move || {
        let each = commits.iter().map(|id| read(&objects, id));
        each.collect::<Result<Vec<_>, _>>()
    };
    let read = run_blocking(&*state.runtime.tasks, "read signatures", read).await;
    Ok(read.map_err(|_| ViewError::Cache(CacheError::ShuttingDown))??)
}

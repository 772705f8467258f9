//! Receiving and checking a push before its repository is created.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use domain::{Repository, Viewer};
use git_serve::{CommitError, Push, RefCommand, RefOutcome, RefRejection, RepositoryError};

use super::checks::{IncomingPush, run_checks};
use super::commit::{check_options, decline};
use super::signed::validate;
use crate::GitStore;
use crate::cache::Quarantine;
use crate::storage_repository::repository_error;

/// A push to a repository that does not exist yet.
///
/// Deleting a repository after a refused push could lose a concurrent push to it, so the
/// repository is created only once the push has passed every check.
#[derive(Debug)]
pub struct FirstPush {
    store: Arc<GitStore>,
    quarantine: Quarantine,
}

impl FirstPush {
    /// Creates the quarantine directory, which is deleted when the value is dropped.
    #[boxed::future]
    pub async fn begin(store: &Arc<GitStore>) -> Result<Self, RepositoryError> {
        let quarantine = store.cache.quarantine().await;
        Ok(Self {
            store: Arc::clone(store),
            quarantine: quarantine.map_err(repository_error("begin a push"))?,
        })
    }

    /// Returns the directory in which the pack is indexed.
    pub fn quarantine(&self) -> &Path {
        self.quarantine.path()
    }

    /// Runs the checks of a commit against a preview of the repository. Returns the outcomes if the
    /// push would create no ref.
    #[boxed::future]
    pub async fn refusal(
        &self,
        actor: &Viewer,
        preview: &Repository,
        push: &Push,
    ) -> Result<Option<Vec<RefOutcome>>, CommitError> {
        if let Some(Err(invalid)) = push.signed.as_ref().map(validate) {
            return Ok(Some(decline(push, &invalid.to_string())));
        }
        if let Err(message) = check_options(push) {
            return Ok(Some(decline(push, &message)));
        }
        let incoming = IncomingPush::first(&self.store.cache, actor, preview, push);
        let mut rejections = run_checks(&self.store.push_checks(), &incoming).await?;
        for (rejection, command) in rejections.iter_mut().zip(&push.commands) {
            if !command.old.is_null() {
                rejection.get_or_insert(RefRejection::Missing);
            }
        }
        let mut updates = push.commands.iter().zip(&rejections);
        let creates_ref =
            updates.any(|(command, rejection)| rejection.is_none() && !command.new.is_null());
        if push.atomic {
            reject_name_conflicts(&push.commands, &mut rejections);
        }
        let is_aborted = push.atomic && rejections.iter().any(Option::is_some);
        if creates_ref && !is_aborted {
            return Ok(None);
        }
        let outcome = |rejection: Option<RefRejection>| match rejection {
            Some(rejection) => Err(rejection),
            None if is_aborted => Err(RefRejection::AtomicTransaction),
            // The deletion of a ref that does not exist.
            None => Err(RefRejection::Missing),
        };
        Ok(Some(rejections.into_iter().map(outcome).collect()))
    }
}

/// Rejects each new ref that has another new ref as a directory.
fn reject_name_conflicts(commands: &[RefCommand], rejections: &mut [Option<RefRejection>]) {
    let created = commands.iter().filter(|command| !command.new.is_null());
    let names: HashSet<&str> = created.map(|command| command.name.as_str()).collect();
    for (command, rejection) in commands.iter().zip(rejections) {
        let name = command.name.as_str();
        let mut directories = name.match_indices('/').map(|(end, _)| &name[..end]);
        if let Some(directory) = directories.find(|directory| names.contains(directory))
            && let Ok(existing) = git_id::RefName::new(directory)
            && !command.new.is_null()
        {
            rejection.get_or_insert(RefRejection::NameConflict { existing });
        }
    }
}

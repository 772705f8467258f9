//! The dependencies of a commit: from its manifests, from published POMs and from uploaded SBOMs.

mod comparison;
mod poms;
mod snapshot;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use domain::{DbError, Repository};
use git_id::ObjectId;
use git_store::{View, ViewError};
use platform_blobs::BlobError;
use review_findings::FileWalk;
use scan_dependencies::{Dependency, classify_manifest};

use self::comparison::{Comparison, JVM};
use self::poms::Fetcher;
pub(crate) use self::poms::{CachedPoms, PomLimits};
pub use self::poms::{PomSource, RegistryUnavailable};
pub(crate) use self::snapshot::changes;
use crate::Advisories;
use crate::registries::Item;

/// The time for one reading of a commit's manifests.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(120);

/// A failure to list the dependencies of a commit.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InventoryError {
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Db(#[from] DbError),
    #[error(transparent)]
    Blob(#[from] BlobError),
}

impl InventoryError {
    /// Converts the underlying error, by whose type callers choose a message or a status.
    pub(crate) fn into_cause<E: From<ViewError> + From<DbError> + From<BlobError>>(self) -> E {
        match self {
            Self::View(error) => error.into(),
            Self::Db(error) => error.into(),
            Self::Blob(error) => error.into(),
        }
    }
}

/// The dependencies of a commit and of its base, file by file. With a base, unchanged lockfiles are left out.
#[derive(Default)]
pub(crate) struct Inventory {
    pub(crate) new: Vec<Item>,
    /// Their paths are the new ones, or empty for a deleted file.
    pub(crate) old: Vec<Item>,
    /// The manifests that were examined, and what could not be checked.
    pub(crate) walk: FileWalk,
    /// The files on which the result depends.
    pub(crate) inputs: HashSet<String>,
    /// Set if transitive dependencies are missing that another attempt may find.
    pub(crate) failure: Option<RegistryUnavailable>,
}

pub(crate) fn items<'a>(
    path: &str,
    graph: &'a [Dependency],
) -> impl Iterator<Item = Item> + use<'a> {
    let path = Arc::<str>::from(path);
    graph.iter().map(move |it| Item {
        path: Arc::clone(&path),
        dependency: it.clone(),
        through: it.through.map(|index| graph[index].package.name.clone()),
        latest: None,
    })
}

fn uses_poms(path: &str) -> bool {
    classify_manifest(path).is_some_and(|it| JVM.contains(&it.0))
}

impl Inventory {
    /// Reads the repository's files only.
    pub(crate) async fn read(
        view: &View,
        commits: (Option<ObjectId>, ObjectId),
    ) -> Result<Self, ViewError> {
        view.run_with_timeout(READ_TIMEOUT, move |services| {
            Ok(Comparison::read(services, commits)?.into_inventory())
        })
        .await
    }

    /// Returns the manifests whose result does not depend on a registry.
    pub(crate) fn paths_without_poms(&self) -> HashSet<String> {
        let paths = self.walk.paths.iter().filter(|path| !uses_poms(path));
        paths.cloned().collect()
    }
}

impl Advisories {
    /// Lists the dependencies from all sources.
    pub(crate) async fn inventory(
        &self,
        repository: &Repository,
        view: &View,
        commits: (Option<ObjectId>, ObjectId),
        limits: PomLimits,
    ) -> Result<Inventory, InventoryError> {
        let mut state = view
            .run_with_timeout(READ_TIMEOUT, move |services| {
                Comparison::read(services, commits)
            })
            .await?;
        let mut failure = None;
        if let Some(poms) = self.poms.as_deref().filter(|_| state.needs_poms()) {
            let registries = poms
                .source
                .registries(repository)
                .await
                .inspect_err(|error| failure = Some(*error));
            let fetcher = Fetcher {
                poms,
                repository,
                runtime: self.db.runtime(),
                started: self.db.now(),
                max_age: limits.max_age,
                is_anonymous: limits.is_anonymous,
                registries: registries.unwrap_or_default().into(),
            };
            let mut deadline = std::pin::pin!(self.db.runtime().clock.sleep(limits.time));
            state.poms.set_fetching(true);
            loop {
                state = view
                    .run_with_timeout(READ_TIMEOUT, move |services| state.resolve(services))
                    .await?;
                let wanted = Vec::from_iter(state.poms.take_wanted());
                if wanted.is_empty() {
                    break;
                }
                tokio::select! {
                    error = fetcher.fetch_all(wanted, &mut state.poms) => failure = failure.or(error),
                    () = &mut deadline => {
                        failure = Some(RegistryUnavailable);
                        state.poms.set_fetching(false);
                    }
                }
            }
        }
        let mut all = view.run(move |_| Ok(state.into_inventory())).await?;
        all.failure = failure;
        if let Some(failure) = failure {
            // The failure hides as much of the base, which proves nothing about it.
            all.walk.old_gaps.retain(|path| !uses_poms(path));
            let affected = all.walk.skipped.iter_mut().filter(|it| uses_poms(&it.path));
            affected.for_each(|it| it.detail = format!("{failure}; {}", it.detail));
        }
        Box::pin(self.add_sboms(repository, view, commits, &mut all)).await?;
        Ok(all)
    }
}

//! Removing objects for good: finding what holds them, dropping them, and evicting cached copies.

use std::collections::{BTreeMap, HashSet};
use std::error::Error;
use std::sync::atomic::AtomicBool;

use domain::lfs::{LfsObject, POINTER_BYTES, parse_pointer};
use domain::{Failure, Repository};
use git_id::{HashKind, ObjectId, RefName};
use git_pack::{Holders, Objects, ReadError};
use git_serve::RefSnapshot;
use storage_node_api::RepositoryId;

use crate::limits::PURGE_SCAN_TIMEOUT;
use crate::{CacheError, GitStore, View, ViewError};

/// The objects that a purge starts from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    /// These commits, tags or blobs.
    Objects(Vec<ObjectId>),
    /// Every object that no ref reaches.
    Unreachable,
}

/// Everything in a repository that holds the objects of a [`Selection`]. The lists are sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reach {
    /// The named objects that the repository does not have.
    pub missing: Vec<ObjectId>,
    /// The named commits and tags, and every commit or tag, reachable or not, that reaches a named
    /// object.
    pub commits: HashSet<ObjectId>,
    /// The named blobs, and those that only `commits` have. Selected trees that none of `commits`
    /// has are listed here too, so that they are dropped with the rest.
    pub blobs: HashSet<ObjectId>,
    /// The refs that reach a named object.
    pub refs: Vec<RefName>,
    /// The LFS objects that `blobs` point to and that no other blob points to.
    pub lfs: Vec<LfsObject>,
}

/// An error of [`GitStore::drop_objects`]. The call can be repeated.
#[derive(Debug, thiserror::Error)]
pub enum DropError {
    /// A ref reaches one of the objects. Nothing was dropped.
    #[error("drop objects: a ref still reaches {id}; rewrite or delete that ref first")]
    Reachable {
        /// The object.
        id: ObjectId,
    },
    /// Pushes or other maintenance invalidated every attempt.
    #[error("drop objects: the repository kept changing; try again")]
    Contended,
    /// The repository could not be read, repacked or stored.
    #[error("drop objects")]
    Failed {
        /// The class of the cause.
        failure: Failure,
        /// The cause.
        #[source]
        source: Box<dyn Error + Send + Sync>,
    },
}

impl DropError {
    /// Classifies the error.
    pub const fn failure(&self) -> Failure {
        match self {
            Self::Reachable { .. } => Failure::Conflict,
            Self::Contended => Failure::Unavailable,
            Self::Failed { failure, .. } => *failure,
        }
    }
}

impl GitStore {
    /// Finds everything that holds the selected objects, in time linear in the repository's size.
    /// The search stops if the future is dropped.
    #[boxed::future]
    pub async fn find_holders(
        &self,
        repository: &Repository,
        selection: &Selection,
    ) -> Result<Reach, ViewError> {
        // A view's packs can be newer than its refs, so the objects of a concurrent push would look
        // unreachable. Only those that were stored before the refs are read count.
        let stored = View::open(self, repository).await?.objects().await?;
        let view = View::open(self, repository).await?;
        let (refs, selection) = (view.snapshot(), selection.clone());
        let search = view.run_with_timeout(PURGE_SCAN_TIMEOUT, move |services| {
            let (objects, cancel) = (services.objects, services.cancel);
            let tips: Vec<ObjectId> = refs.tips().collect();
            let holders = match &selection {
                Selection::Objects(named) => Holders::of(objects, &tips, named, cancel)?,
                Selection::Unreachable => {
                    let mut found = Holders::of_unreachable(objects, &tips, cancel)?;
                    found.commits.retain(|id| stored.contains(id));
                    found.blobs.retain(|id| stored.contains(id));
                    found
                }
            };
            Ok(Reach {
                refs: holding_refs(&refs, &holders),
                lfs: orphaned_lfs_objects(objects, &holders, cancel)?,
                missing: holders.missing,
                commits: holders.commits,
                blobs: holders.blobs,
            })
        });
        search.await
    }

    /// Returns every blob that any commit, reachable or not, has at a path, sorted. For a directory
    /// these are all blobs below it.
    #[boxed::future]
    pub async fn find_files(
        &self,
        repository: &Repository,
        path: &str,
    ) -> Result<Vec<ObjectId>, ViewError> {
        let view = View::open(self, repository).await?;
        let path = path.to_owned();
        let search = view.run_with_timeout(PURGE_SCAN_TIMEOUT, move |services| {
            git_pack::blobs_at_path(services.objects, path.as_bytes(), services.cancel)
        });
        search.await
    }

    /// Repacks the repository without `ids`, whatever reaches them, and the trees and blobs that only
    /// those have. On success they are in no stored pack or derived file. Other unreachable objects
    /// are kept with their ages, and ids that the repository does not have are ignored.
    ///
    /// Every frontend, including this one, keeps cached copies until [`GitStore::evict`].
    #[boxed::future]
    pub async fn drop_objects(
        &self,
        repository: &Repository,
        ids: &[ObjectId],
    ) -> Result<(), DropError> {
        let entry = self.cache.entry(repository.storage, repository.hash);
        self.maintainer().drop_objects(&entry, ids).await
    }

    /// Deletes everything that this frontend caches of a repository, on disk and in memory. It waits
    /// for the repository's maintenance and downloads on this frontend.
    #[boxed::future]
    pub async fn evict(&self, id: RepositoryId, hash: HashKind) -> Result<(), CacheError> {
        // Results are keyed by object, so those of one repository cannot be told from the others.
        *self.results() = git_services::Cache::default();
        self.cache.evict_repository(id, hash).await
    }
}

fn holding_refs(refs: &RefSnapshot, holders: &Holders) -> Vec<RefName> {
    let holding = refs
        .refs()
        .iter()
        .filter(|it| holders.tips.contains(&it.id));
    holding.map(|reference| reference.name.clone()).collect()
}

/// Returns the LFS objects that only the holders' blobs point to. Different blobs can point to the
/// same object, so all other small blobs are read if there is a candidate.
fn orphaned_lfs_objects(
    objects: &Objects,
    holders: &Holders,
    cancel: &AtomicBool,
) -> Result<Vec<LfsObject>, ReadError> {
    let limit = POINTER_BYTES as u64;
    let mut orphans = BTreeMap::new();
    let is_dropped = |id: &ObjectId| holders.blobs.contains(id);
    git_pack::read_small_blobs(objects, limit, &is_dropped, cancel, &mut |content| {
        orphans.extend(parse_pointer(content).map(|object| (object.id, object)));
    })?;
    if !orphans.is_empty() {
        let is_kept = |id: &ObjectId| !is_dropped(id);
        git_pack::read_small_blobs(objects, limit, &is_kept, cancel, &mut |content| {
            if let Some(object) = parse_pointer(content) {
                orphans.remove(&object.id);
            }
        })?;
    }
    Ok(orphans.into_values().collect())
}

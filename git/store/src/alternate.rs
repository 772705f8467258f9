//! What the origin of a fork has and the fork has not: who pushes to the fork need not send it, if
//! they may read it.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;

use domain::{Access, Action, authorize};
use git_id::ObjectId;
use git_pack::Objects;
use git_serve::{Head, Repository, RepositoryError};
use storage_node_api::ReadPoint;

use super::StorageRepository;
use super::cache::{CacheError, Entry};
use super::storage_repository::because;
use crate::limits::LENT_TIPS;

/// A fork's origin.
pub(crate) struct Lender {
    entry: Arc<Entry>,
    version: u64,
    /// Where its branches are that the fork has none at.
    pub tips: Vec<ObjectId>,
}

impl StorageRepository {
    /// The origin, if it has something to lend and whoever pushes may read it now.
    pub(crate) async fn lender(&self) -> Result<Option<Lender>, RepositoryError> {
        let Some((pusher, origin)) = self
            .pusher
            .as_ref()
            .and_then(|p| Some((p, p.repository.fork_of?)))
        else {
            return Ok(None);
        };
        let (forge, viewer) = (&pusher.authorization.forge, &pusher.authorization.viewer);
        let now = forge.refresh(viewer, origin, ReadPoint::Linearizable);
        let (viewer, row) = now.await.map_err(|error| RepositoryError::Unavailable {
            action: "read what this is a fork of",
            source: error.into(),
        })?;
        let is_granted = authorize(&viewer, Action::Read, row.as_ref()) == Access::Granted;
        let Some(row) = row.filter(|row| is_granted && row.hash == self.hash()) else {
            return Ok(None);
        };
        let entry = self.cache.entry(row.storage, row.hash);
        let (theirs, own) = tokio::try_join!(
            async { self.cache.refs(&entry).await.map_err(because("read refs")) },
            async {
                self.cache
                    .refs(&self.entry)
                    .await
                    .map_err(because("read refs"))
            },
        )?;
        let mut seen: HashSet<ObjectId> = own.snapshot.tips().collect();
        let head = theirs.snapshot.head().and_then(|head| match head {
            Head::Symbolic(name) => theirs.snapshot.get(name).map(|branch| branch.id),
            Head::Detached(id) => Some(*id),
        });
        let branches = theirs.snapshot.refs().iter();
        let branches = branches.filter(|branch| branch.name.as_branch().is_some());
        let tips = head.into_iter().chain(branches.map(|branch| branch.id));
        let tips: Vec<ObjectId> = tips.filter(|id| seen.insert(*id)).take(LENT_TIPS).collect();
        Ok((!tips.is_empty()).then_some(Lender {
            entry,
            version: theirs.version,
            tips,
        }))
    }

    /// The fork's objects with those of its origin.
    pub(crate) async fn with_lent(
        &self,
        own: &Objects,
        lender: &Lender,
    ) -> Result<Objects, RepositoryError> {
        let theirs = self.cache.objects(&lender.entry, lender.version).await;
        let theirs = theirs.map_err(because("fetch packs"))?;
        // A fork has its origin's packs of the time under the same names.
        let mut packs = own.packs();
        let names: HashSet<_> = packs.iter().filter_map(|path| path.file_name()).collect();
        let is_new = |path: &PathBuf| path.file_name().is_some_and(|name| !names.contains(name));
        let more: Vec<PathBuf> = theirs.packs().into_iter().filter(is_new).collect();
        drop(names);
        packs.extend(more);
        let (own, id) = (own.clone(), self.entry.id);
        let open = move || own.reopen(&packs);
        let opened = self.cache.blocking("open packs", open).await;
        let opened = opened.map_err(because("open packs"))?;
        opened.map_err(|source| because("open packs")(CacheError::Open { id, source }))
    }
}

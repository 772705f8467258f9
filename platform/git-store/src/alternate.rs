//! A fork's parent as an alternate object store. A client that pushes to the fork need not send
//! objects of the parent, provided that the pusher may read the parent and could sync the fork.

use std::collections::HashSet;
use std::sync::Arc;

use domain::permissions::Flow;
use domain::{Access, Action, authorize};
use git_id::ObjectId;
use git_pack::Objects;
use git_serve::{Head, Repository, RepositoryError};
use storage_node_api::ReadPoint;

use crate::StorageRepository;
use crate::cache::{CacheError, Entry};
use crate::limits::MAX_ALTERNATE_TIPS;
use crate::storage_repository::repository_error;

/// The parent of a fork, at one version.
pub(crate) struct Alternate {
    entry: Arc<Entry>,
    version: u64,
    /// The parent's branch tips that no ref of the fork points to.
    pub tips: Vec<ObjectId>,
}

impl StorageRepository {
    /// Returns the parent, if it has tips that the fork lacks and the pusher may currently read it.
    pub(crate) async fn alternate(&self) -> Result<Option<Alternate>, RepositoryError> {
        let Some((pusher, origin)) = self
            .pusher
            .as_ref()
            .and_then(|p| Some((p, p.repository.fork_of?)))
        else {
            return Ok(None);
        };
        let (forge, viewer) = (&pusher.authorization.forge, &pusher.authorization.viewer);
        let refresh = forge.refresh(viewer, origin, ReadPoint::Linearizable);
        let (viewer, row) = refresh
            .await
            .map_err(|error| RepositoryError::Unavailable {
                action: "read the parent of this fork",
                source: error.into(),
            })?;
        let is_granted = authorize(&viewer, Action::Read, row.as_ref()) == Access::Granted;
        let Some(row) = row.filter(|row| is_granted && row.hash == self.hash()) else {
            return Ok(None);
        };
        let flow = forge
            .repositories
            .check_flow(&row, &pusher.repository, Flow::Requested);
        let obstacle = flow.await.map_err(|error| RepositoryError::Unavailable {
            action: "compare the audiences of a fork and its parent",
            source: error.into(),
        })?;
        if obstacle.is_some() {
            return Ok(None);
        }
        let entry = self.cache.entry(row.storage, row.hash);
        if entry.has_losses() {
            return Ok(None);
        }
        let (parent, own) = tokio::try_join!(
            async {
                self.cache
                    .refs(&entry)
                    .await
                    .map_err(repository_error("read refs"))
            },
            async {
                self.cache
                    .refs(&self.entry)
                    .await
                    .map_err(repository_error("read refs"))
            },
        )?;
        let mut seen: HashSet<ObjectId> = own.snapshot.tips().collect();
        let head = parent.snapshot.head().and_then(|head| match head {
            Head::Symbolic(name) => parent.snapshot.get(name).map(|branch| branch.id),
            Head::Detached(id) => Some(*id),
        });
        let branches = parent.snapshot.refs().iter();
        let branches = branches.filter(|branch| branch.name.as_branch().is_some());
        let tips = head.into_iter().chain(branches.map(|branch| branch.id));
        let tips: Vec<ObjectId> = tips
            .filter(|id| seen.insert(*id))
            .take(MAX_ALTERNATE_TIPS)
            .collect();
        Ok((!tips.is_empty()).then_some(Alternate {
            entry,
            version: parent.version,
            tips,
        }))
    }

    /// Opens the fork's objects together with the parent's, unless the parent has lost some.
    pub(crate) async fn with_alternate(
        &self,
        own: &Objects,
        alternate: &Alternate,
    ) -> Result<Objects, RepositoryError> {
        let parent = self
            .cache
            .objects(&alternate.entry, alternate.version)
            .await;
        let parent = match parent {
            Err(CacheError::Lost) => return Ok(own.clone()),
            parent => parent.map_err(repository_error("fetch packs"))?,
        };
        let (own, id) = (own.clone(), self.entry.id);
        let open = move || own.with_packs_of(&parent);
        let opened = self.cache.blocking("open packs", open).await;
        let opened = opened.map_err(repository_error("open packs"))?;
        opened.map_err(|source| repository_error("open packs")(CacheError::Open { id, source }))
    }
}

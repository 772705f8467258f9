//! Brings one repository to the tip of its default branch.
//!
//! New contents are added in many small transactions, and one last transaction switches the files
//! and the commit. A search therefore sees the old commit or the new one.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use domain::Repository;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::View;
use runtime::Clock;
use search_index::{Index, RepositoryState, Totals};
use storage_node_api::{DedupDomain, ReadPoint};

use super::contents::{self, Difference};
use super::feed::stamp;
use super::schedule::{Outcome, Ticket};
use super::snapshot::{CHANGED_AT, REMOVED_AT};
use super::{Indexer, Result};
use crate::limits::{BATCH_BYTES, BATCH_FILES, BATCH_TIME, NEW_REPOSITORIES_PERCENT};

/// The bytes that a file's path takes in the index, about.
const FILE_BYTES: u64 = 300;

fn indexed((state, totals): (RepositoryState, Totals)) -> Outcome {
    Outcome::Indexed {
        stamp: state.stamp,
        unsearched: totals.unsearched,
        is_truncated: state.is_truncated,
    }
}

/// A move to another commit.
struct Update {
    index: Arc<Index>,
    objects: Objects,
    state: RepositoryState,
    difference: Difference,
}

impl Indexer {
    pub(super) async fn index_repository(&self, ticket: Ticket) -> Result<Outcome> {
        let (index, id) = (self.open_index().await?, ticket.key.0);
        let Some(repository) = self.state.forge.repositories.by_key(ticket.key).await? else {
            self.remove(&index, id).await?;
            return Ok(Outcome::Gone);
        };
        let reader = Arc::clone(&index);
        let stored = self.blocking(move || Ok(reader.repository(id)?)).await?;
        // A stale read wakes no sleeping group, and will do unless a change is known.
        if let Some(stored) = stored.as_ref().filter(|_| !ticket.has_changed)
            && let Some(record) = self.record(repository.storage, ReadPoint::Stale).await?
            && stamp(&record) == stored.0.stamp
            && !self.state.storage.residency().is_foreign(record.domain)
        {
            return Ok(indexed(stored.clone()));
        }
        let record = self.state.forge.repositories.record(&repository).await?;
        if self.state.storage.residency().is_foreign(record.domain) {
            self.remove(&index, id).await?;
            return Ok(Outcome::Confined(record.domain));
        }
        let state = RepositoryState {
            id,
            stamp: stamp(&record),
            // Another domain has its own policy of where its data may be stored.
            is_exportable: record.domain == DedupDomain(0),
            ..RepositoryState::default()
        };
        let outcome = match stored {
            Some(stored) if stored.0.stamp == state.stamp => return Ok(indexed(stored)),
            stored => self.move_to_tip(&index, &repository, stored, state).await?,
        };
        self.needs_compaction.store(true, Ordering::Relaxed);
        Ok(outcome)
    }

    async fn move_to_tip(
        &self,
        index: &Arc<Index>,
        repository: &Repository,
        stored: Option<(RepositoryState, Totals)>,
        mut state: RepositoryState,
    ) -> Result<Outcome> {
        let view = View::open(&self.state.git, repository).await?;
        let (tip, writer) = (view.refs().head_id(), Arc::clone(index));
        state.commit = tip.map(|id| id.as_bytes().to_vec()).unwrap_or_default();
        if let Some((old, totals)) = stored.clone().filter(|it| it.0.commit == state.commit) {
            let (id, stamp) = (state.id, state.stamp.clone());
            let work = move || Ok(writer.write(|writer| writer.set_stamp(id, &stamp))?);
            self.blocking(work).await?;
            let stamp = state.stamp;
            return Ok(indexed((RepositoryState { stamp, ..old }, totals)));
        }
        let old = stored.map(|it| it.0).filter(|old| !old.commit.is_empty());
        let limit = match old {
            Some(_) => self.size_limit(),
            None => self.size_limit() / 100 * NEW_REPOSITORIES_PERCENT,
        };
        let Some(tip) = tip else {
            self.remove(index, state.id).await?;
            let work = move || {
                let totals = writer.write(|writer| writer.update_repository(&state, &[]))?;
                Ok(indexed((state, totals)))
            };
            return self.blocking(work).await;
        };
        if old.is_none() {
            if !self.has_room(index, limit).await? {
                return Ok(omitted(repository));
            }
            // A fork needs no objects.
            let new = state.clone();
            let copy = move || Ok(writer.write(|writer| writer.copy_repository(&new))?);
            if let Some(copied) = self.blocking(copy).await? {
                return Ok(indexed(copied));
            }
        }
        let (objects, index) = (view.objects().await?, Arc::clone(index));
        let plan = move || Update::new(index, objects, old, state, tip);
        let update = Arc::new(self.blocking(plan).await?);
        let outcome = self.apply_within(&update, limit).await?;
        Ok(outcome.unwrap_or_else(|| omitted(repository)))
    }

    /// Returns whether the index is smaller than `limit`, after freeing space if necessary.
    async fn has_room(&self, index: &Arc<Index>, limit: u64) -> Result<bool> {
        let size = || {
            let index = Arc::clone(index);
            self.blocking(move || Ok(index.size()?))
        };
        if size().await? >= limit && self.needs_compaction.load(Ordering::Relaxed) {
            let _exclusive = self.contents.write().await;
            while self.compact_once().await? {}
        }
        Ok(size().await? < limit)
    }

    /// Applies an update. If it does not fit, it removes the repository and returns `None`.
    async fn apply_within(&self, update: &Arc<Update>, limit: u64) -> Result<Option<Outcome>> {
        let shared = self.contents.read().await;
        if let Some(outcome) = self.apply(update, limit).await? {
            return Ok(Some(outcome));
        }
        drop(shared);
        // Deleted files, or another repository that does not fit, may have taken the room.
        let _exclusive = self.contents.write().await;
        while self.compact_once().await? {}
        let outcome = self.apply(update, limit).await?;
        if outcome.is_none() {
            self.remove(&update.index, update.state.id).await?;
            while self.compact_once().await? {}
        }
        Ok(outcome)
    }

    async fn apply(&self, update: &Arc<Update>, limit: u64) -> Result<Option<Outcome>> {
        let count = update.difference.changes.len();
        let mut next = 0;
        while next < count {
            let (update, clock) = (Arc::clone(update), Arc::clone(&self.state.runtime.clock));
            let add = move || Ok((update.add_contents(next, &*clock)?, update.index.size()?));
            let ((end, bytes), size) = self.blocking(add).await?;
            self.metrics.indexed_bytes.inc_by(bytes as u64);
            self.metrics.index_bytes.set(size.cast_signed());
            if size + count as u64 * FILE_BYTES > limit {
                return Ok(None);
            }
            next = end;
        }
        let (update, now) = (Arc::clone(update), self.state.forge.db.now().millis());
        self.blocking(move || update.commit(now)).await.map(Some)
    }

    async fn remove(&self, index: &Arc<Index>, id: i64) -> Result<()> {
        let (index, now) = (Arc::clone(index), self.state.forge.db.now().millis());
        let work = move || {
            let has_files = index.repository(id)?.map(|it| !it.0.commit.is_empty());
            Ok(index.write(|writer| {
                writer.remove_repository(id)?;
                match has_files {
                    Some(true) => writer.set_mark(REMOVED_AT, now),
                    _ => Ok(()),
                }
            })?)
        };
        self.blocking(work).await?;
        self.needs_compaction.store(true, Ordering::Relaxed);
        Ok(())
    }
}

fn omitted(repository: &Repository) -> Outcome {
    let name = repository.full_name();
    tracing::warn!(
        repo = name,
        "the code index is full; raise search.index_bytes, or free disk space"
    );
    Outcome::Omitted
}

impl Update {
    fn new(
        index: Arc<Index>,
        objects: Objects,
        old: Option<RepositoryState>,
        mut state: RepositoryState,
        tip: ObjectId,
    ) -> Result<Self> {
        let missing = ReadError::Missing {
            id: tip,
            referrer: None,
        };
        let tree = objects.commit(&tip)?.ok_or(missing)?.tree;
        let old = old.filter(|old| !old.is_truncated);
        let old = old.and_then(|old| ObjectId::from_bytes(&old.tree));
        let difference = contents::difference(&objects, old, &tree)?;
        (state.tree, state.is_truncated) = (tree.as_bytes().to_vec(), difference.is_truncated);
        Ok(Self {
            index,
            objects,
            state,
            difference,
        })
    }

    /// Adds the missing contents of some changes. Returns the next change and the bytes of text.
    fn add_contents(&self, start: usize, clock: &dyn Clock) -> Result<(usize, usize)> {
        let (mut batch, mut seen, mut bytes) = (Vec::new(), HashSet::new(), 0);
        let (mut next, deadline) = (start, clock.monotonic() + BATCH_TIME);
        for change in &self.difference.changes[start..] {
            next += 1;
            if let Some(file) = &change.file
                && seen.insert(&file.blob)
                && !self.index.has_content(&file.blob)?
            {
                let content = contents::read(&self.objects, &change.path, &file.blob)?;
                bytes += content.as_ref().map_or(0, |content| content.text.len());
                batch.push((file.blob.clone(), content));
            }
            if bytes >= BATCH_BYTES || batch.len() >= BATCH_FILES || clock.monotonic() > deadline {
                break;
            }
        }
        self.index.write(|writer| writer.add_contents(&batch))?;
        Ok((next, bytes))
    }

    fn commit(&self, now: u64) -> Result<Outcome> {
        let totals = self.index.write(|writer| {
            if self.difference.replaces_all {
                writer.remove_repository(self.state.id)?;
            }
            writer.set_mark(CHANGED_AT, now)?;
            writer.update_repository(&self.state, &self.difference.changes)
        })?;
        Ok(indexed((self.state.clone(), totals)))
    }
}

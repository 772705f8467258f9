//! Reading pending objects on top of a repository's stored ones.

use std::collections::HashMap;
use std::sync::Arc;

use domain::Repository;
use frontend_core::admission::{Cost, Permit, Tenant};
use frontend_core::request::Peer;
use git_id::ObjectId;
use git_pack::{Draft, Header, Kind, Object, Objects, ReadError};
use git_services::Mode;
use git_store::View;

use crate::limits::{MAX_DEPTH, MAX_PENDING_BYTES, SMALL_OVERLAY_BYTES};
use crate::{GitData, GitDataError};

/// How much of the pending objects is loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// The kinds and sizes of the named objects.
    Headers,
    /// The named objects.
    Objects,
    /// All that they reach, but of blobs only the sizes.
    Trees,
    /// All that they reach.
    Everything,
}

/// The stored objects of a repository and some of its pending ones. Reading them blocks.
#[derive(Debug)]
pub struct Overlay {
    pub(crate) draft: Arc<Draft>,
    pub(crate) pending: HashMap<ObjectId, Header>,
    /// Held while much content is in memory.
    _permit: Option<Permit>,
}

impl Overlay {
    /// Returns the objects. Walks of history know only the stored ones.
    pub fn objects(&self) -> &Objects {
        self.draft.objects()
    }

    /// Returns the kind and size of an object, even if its content was not loaded.
    pub fn header(&self, id: &ObjectId) -> Result<Option<Header>, ReadError> {
        match self.pending.get(id) {
            Some(header) => Ok(Some(*header)),
            None => self.objects().header(id),
        }
    }

    /// Fails unless an object exists and is of this kind.
    pub(crate) fn require(&self, id: ObjectId, kind: Kind) -> Result<(), GitDataError> {
        match self.header(&id)? {
            Some(header) if header.kind == kind => Ok(()),
            _ => Err(GitDataError::WrongObject { id, kind }),
        }
    }
}

impl GitData {
    /// Loads those of `roots` that are pending, and skips unknown ones. Stored objects cost no query.
    #[boxed::future]
    pub async fn overlay(
        &self,
        repository: &Repository,
        view: &View,
        mut roots: Vec<ObjectId>,
        depth: Depth,
    ) -> Result<Overlay, GitDataError> {
        let draft = Arc::new(Draft::new(&view.objects().await?, MAX_PENDING_BYTES));
        let (mut pending, mut contents) = (HashMap::new(), Vec::new());
        let (mut bytes, mut permit) = (0, None);
        for level in 0..MAX_DEPTH {
            let (shared, named) = (Arc::clone(&draft), std::mem::take(&mut roots));
            let mut wanted = view
                .read(move |_| Ok(extend(&shared, contents, named)))
                .await??;
            wanted.retain(|id| !pending.contains_key(id));
            if wanted.is_empty() || (level > 0 && depth == Depth::Objects) {
                return Ok(Overlay {
                    draft,
                    pending,
                    _permit: permit,
                });
            }
            let mut found = self.store.find(repository.key, &wanted).await?;
            if level > 0
                && let Some(id) = wanted.iter().find(|id| !found.contains_key(*id))
            {
                return Err(GitDataError::Expired(*id));
            }
            pending.extend(found.iter().map(|(id, location)| (*id, location.header)));
            found.retain(|_, location| match depth {
                Depth::Headers => false,
                Depth::Trees => location.header.kind != Kind::Blob,
                Depth::Objects | Depth::Everything => true,
            });
            bytes += found.values().map(|it| it.header.size).sum::<u64>();
            if bytes > SMALL_OVERLAY_BYTES && permit.is_none() {
                // All large overlays share one tenant, which bounds their memory together.
                let tenant = Tenant::unidentified(Peer::of(&Default::default()));
                let cost = Cost::of_fetch(Some(MAX_PENDING_BYTES));
                permit = Some(self.state.fetches.enter(tenant, cost).await?);
            }
            contents = self.store.read(found).await?;
        }
        Err(GitDataError::TooDeep)
    }
}

/// Adds objects to a draft, and returns what it lacks of their references and of `wanted`.
fn extend(
    draft: &Draft,
    objects: Vec<Object>,
    mut wanted: Vec<ObjectId>,
) -> Result<Vec<ObjectId>, GitDataError> {
    // As in git, every repository has the empty tree.
    draft.make_tree(Vec::new())?;
    for Object { kind, data } in objects {
        wanted.extend(references(draft.objects(), &draft.make(kind, data)?, kind)?);
    }
    wanted.retain(|id| !draft.objects().contains(id));
    wanted.sort_unstable();
    wanted.dedup();
    Ok(wanted)
}

/// Returns the objects of the same repository that an object names.
pub(crate) fn references(
    objects: &Objects,
    id: &ObjectId,
    kind: Kind,
) -> Result<Vec<ObjectId>, ReadError> {
    Ok(match kind {
        Kind::Blob => Vec::new(),
        Kind::Tag => Vec::from_iter(objects.tag(id)?.map(|tag| tag.target)),
        Kind::Commit => {
            let commit = objects.commit(id)?;
            commit.map_or_else(Vec::new, |it| [it.parents, vec![it.tree]].concat())
        }
        Kind::Tree => {
            let entries = objects.tree(id)?.into_iter().flatten();
            let own = entries.filter(|entry| Mode::of(entry.mode) != Mode::Submodule);
            own.map(|entry| entry.id).collect()
        }
    })
}

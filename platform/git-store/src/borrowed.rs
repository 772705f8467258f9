//! Changes that build on the objects of another repository.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{
    CommitSigner, Draft, DraftPack, Kind, NoProgress, Objects, PackOptions, ReadError, Selection,
    WriteError, plan,
};
use git_services::limits::DRAFT_BYTES;
use git_services::{CachedServices, Mode};

use crate::limits::MAX_COPIED_PACK_BYTES;
use crate::{BoundedBuffer, CommitWriteError, EditContext};

/// A draft on top of the objects of two repositories.
#[derive(Debug)]
pub struct Borrowed {
    /// The stored objects of both repositories.
    pub objects: Objects,
    /// Collects the new objects.
    pub draft: Draft,
}

impl Borrowed {
    /// Reads the objects of `services` and `other` as one store.
    pub fn new(services: &CachedServices<'_>, other: &Objects) -> Result<Self, CommitWriteError> {
        let objects = services.objects.with_packs_of(other)?;
        let draft = Draft::new(&objects, DRAFT_BYTES);
        Ok(Self { objects, draft })
    }

    /// Sets the signer of new commits, of which there is none by default.
    #[must_use]
    pub fn with_signer(self, signer: Option<Arc<dyn CommitSigner>>) -> Self {
        let draft = self.draft.with_signer(signer);
        Self { draft, ..self }
    }

    /// Packs the history of the other repository's commit `taken`, as far as the refs lack it, and
    /// the new objects that `tips` reach.
    pub fn pack(
        &self,
        context: &EditContext<'_>,
        taken: ObjectId,
        tips: &[ObjectId],
    ) -> Result<DraftPack, CommitWriteError> {
        let (own, cancel) = (context.services.objects, context.services.cancel);
        let mut seen = HashSet::from([taken]);
        let tree = self.objects.commit(&taken)?.map(|commit| commit.tree);
        self.lacking(own, Vec::from_iter(tree), &mut seen)?;
        // The draft leaves out what the other repository happens to have, such as the tree of an
        // earlier merge, so the objects are collected again.
        let added = self.lacking(own, tips.to_vec(), &mut seen)?;
        let draft = Draft::new(own, DRAFT_BYTES);
        for id in &added {
            if let Some(object) = self.draft.objects().read(id)? {
                draft.make(object.kind, object.data)?;
            }
        }
        if context.refs.tips().any(|tip| tip == taken) {
            return Ok(draft.pack(tips, cancel)?);
        }
        let selection = Selection {
            wants: vec![taken],
            haves: context.refs.tips().collect(),
            without: added,
            ..Selection::default()
        };
        let history = pack_selection(&self.objects, &selection, cancel)?;
        Ok(draft.pack_after(history, tips, cancel)?)
    }

    /// Lists the objects that `open` reaches without passing through `own` or `seen`.
    fn lacking(
        &self,
        own: &Objects,
        mut open: Vec<ObjectId>,
        seen: &mut HashSet<ObjectId>,
    ) -> Result<Vec<ObjectId>, ReadError> {
        let (all, mut found) = (self.draft.objects(), Vec::new());
        while let Some(id) = open.pop() {
            if own.contains(&id) || !seen.insert(id) {
                continue;
            }
            found.push(id);
            match all.header(&id)?.map(|header| header.kind) {
                Some(Kind::Commit) => {
                    if let Some(commit) = all.commit(&id)? {
                        open.extend(commit.parents.into_iter().chain([commit.tree]));
                    }
                }
                Some(Kind::Tree) => {
                    let entries = all.tree(&id)?.into_iter().flatten();
                    let files = entries.filter(|entry| entry.mode != Mode::Submodule.bits());
                    open.extend(files.map(|entry| entry.id));
                }
                _ => {}
            }
        }
        Ok(found)
    }
}

/// Packs the objects that `tip` reaches and `haves` do not.
pub fn pack_objects(
    objects: &Objects,
    tip: ObjectId,
    haves: Vec<ObjectId>,
    cancel: &AtomicBool,
) -> Result<DraftPack, CommitWriteError> {
    let selection = Selection {
        wants: vec![tip],
        haves,
        ..Selection::default()
    };
    pack_selection(objects, &selection, cancel)
}

fn pack_selection(
    objects: &Objects,
    selection: &Selection,
    cancel: &AtomicBool,
) -> Result<DraftPack, CommitWriteError> {
    let options = PackOptions {
        thin: false,
        ofs_delta: true,
        threads: 1,
    };
    let plan = plan(objects, selection, &options, &NoProgress, cancel)?;
    let mut out = BoundedBuffer::new(MAX_COPIED_PACK_BYTES);
    match plan.write(&mut out, &NoProgress, cancel) {
        Ok(_) => Ok(DraftPack {
            bytes: out.into_bytes(),
            objects: plan.objects(),
        }),
        Err(WriteError::Read(error)) => Err(error.into()),
        Err(_) => Err(CommitWriteError::TooManyObjects),
    }
}

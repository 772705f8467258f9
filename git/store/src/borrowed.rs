//! Changes that build on the objects of another repository.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Draft, DraftPack, NoProgress, Objects, PackOptions, Selection, WriteError, plan};
use git_services::CachedServices;
use git_services::limits::DRAFT_BYTES;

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
        // Packs that a fork inherited have the same file names as in its parent.
        let own = services.objects.packs();
        let names: HashSet<_> = own.iter().map(|path| path.file_name()).collect();
        let mut more: Vec<PathBuf> = other.packs();
        more.retain(|path| !names.contains(&path.file_name()));
        let objects = match more.is_empty() {
            true => services.objects.clone(),
            false => services.objects.reopen(&[own, more].concat())?,
        };
        let draft = Draft::new(&objects, DRAFT_BYTES);
        Ok(Self { objects, draft })
    }

    /// Packs the history of the other repository's commit `taken`, as far as the refs lack it, and
    /// the new objects that `tips` reach.
    pub fn pack(
        &self,
        context: &EditContext<'_>,
        taken: ObjectId,
        tips: &[ObjectId],
    ) -> Result<DraftPack, CommitWriteError> {
        let cancel = context.services.cancel;
        if context.refs.tips().any(|tip| tip == taken) {
            return Ok(self.draft.pack(tips, cancel)?);
        }
        let missing = pack_objects(&self.objects, taken, context.refs.tips().collect(), cancel)?;
        Ok(self.draft.pack_after(missing, tips, cancel)?)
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
    let options = PackOptions {
        thin: false,
        ofs_delta: true,
        threads: 1,
    };
    let plan = plan(objects, &selection, &options, &NoProgress, cancel)?;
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

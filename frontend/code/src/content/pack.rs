//! Packs that bring objects from one repository into another.

use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{DraftPack, NoProgress, Objects, PackOptions, Selection, WriteError, plan};
use git_store::CommitWriteError;

use crate::content::BoundedBuffer;
use crate::limits::MAX_UPSTREAM_PACK_BYTES;

/// Packs the objects that `tip` reaches and `haves` do not.
pub(crate) fn pack_objects(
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
    let mut out = BoundedBuffer::new(MAX_UPSTREAM_PACK_BYTES);
    match plan.write(&mut out, &NoProgress, cancel) {
        Ok(_) => Ok(DraftPack {
            bytes: out.into_bytes(),
            objects: plan.objects(),
        }),
        Err(WriteError::Read(error)) => Err(error.into()),
        Err(_) => Err(CommitWriteError::TooManyObjects),
    }
}

use git_id::ObjectId;
use git_pack::{Commit, ReadError};
use git_services::{
    DiffOptions, LineOptions, PatchError, Services, write_binary_patch, write_patch,
};
use git_store::BoundedBuffer;

use crate::limits::{MAX_PATCH_BYTES, MAX_PATCH_FILE_BYTES};
use crate::patch::PatchFormat;

/// Returns the tree of a commit's first parent, if it has one.
pub fn parent_tree(
    services: &dyn Services,
    commit: &Commit,
) -> Result<Option<ObjectId>, ReadError> {
    let Some(parent) = commit.parents.first() else {
        return Ok(None);
    };
    let parent = services.objects().commit(parent)?;
    Ok(parent.map(|parent| parent.tree))
}

/// Formats the diff between two trees. Returns `None` if it exceeds [`MAX_PATCH_BYTES`].
pub fn format_diff(
    services: &dyn Services,
    before: Option<&ObjectId>,
    after: &ObjectId,
) -> Result<Option<Vec<u8>>, ReadError> {
    format_diff_as(services, before, after, PatchFormat::Diff)
}

/// Like [`format_diff`], with the content of binary files unless the format is [`PatchFormat::Diff`].
pub fn format_diff_as(
    services: &dyn Services,
    before: Option<&ObjectId>,
    after: &ObjectId,
    format: PatchFormat,
) -> Result<Option<Vec<u8>>, ReadError> {
    let options = DiffOptions::default();
    let changes = services.diff_trees(before, Some(after), &options)?;
    let mut out = BoundedBuffer::new(MAX_PATCH_BYTES);
    let lines = LineOptions {
        most_bytes: MAX_PATCH_FILE_BYTES,
        ..options.lines
    };
    let write = match format {
        PatchFormat::Diff => write_patch,
        PatchFormat::BinaryDiff | PatchFormat::Mail => write_binary_patch,
    };
    match write(services.objects(), &changes, &lines, &mut out) {
        Ok(()) => Ok(Some(out.into_bytes())),
        Err(PatchError::Read(error)) => Err(error),
        Err(PatchError::Write(_) | PatchError::TooLong) => Ok(None),
    }
}

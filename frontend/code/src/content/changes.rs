use git_id::ObjectId;
use git_pack::{Commit, ReadError};
use git_services::{
    DiffOptions, FileChange, FileDiff, LineOptions, PatchError, Services, write_patch,
};

use crate::content::BoundedBuffer;
use crate::limits::{
    MAX_DIFF_FILES, MAX_DISPLAYED_DIFF_BYTES, MAX_PATCH_BYTES, MAX_PATCH_FILE_BYTES,
};

/// The differences between two trees.
#[derive(Debug)]
pub(crate) struct Changes {
    /// At most [`MAX_DIFF_FILES`] files, whose lines total at most [`MAX_DISPLAYED_DIFF_BYTES`].
    pub(crate) files: Vec<(FileChange, FileDiff)>,
    /// The number of further changed files.
    pub(crate) omitted: usize,
}

impl Changes {
    /// Compares two trees. A missing `before` counts as the empty tree.
    pub(crate) fn read(
        services: &dyn Services,
        before: Option<&ObjectId>,
        after: &ObjectId,
    ) -> Result<Self, ReadError> {
        let options = DiffOptions::default();
        let changes = services.diff_trees(before, Some(after), &options)?;
        let omitted = changes.len().saturating_sub(MAX_DIFF_FILES);
        let mut files = Vec::new();
        let mut lines = LineOptions {
            most_bytes: MAX_DISPLAYED_DIFF_BYTES,
            ..options.lines
        };
        for change in changes.into_iter().take(MAX_DIFF_FILES) {
            let diff = services.diff_file(&change, &lines)?;
            lines.most_bytes = lines.most_bytes.saturating_sub(diff.shown_bytes());
            files.push((change, diff));
        }
        Ok(Self { files, omitted })
    }

    /// Compares a commit with its first parent.
    pub(crate) fn of_commit(services: &dyn Services, commit: &Commit) -> Result<Self, ReadError> {
        let before = parent_tree(services, commit)?;
        Self::read(services, before.as_ref(), &commit.tree)
    }

    pub(crate) fn added(&self) -> u64 {
        let lines = self.files.iter().map(|(_, diff)| u64::from(diff.added));
        lines.sum()
    }

    pub(crate) fn removed(&self) -> u64 {
        let lines = self.files.iter().map(|(_, diff)| u64::from(diff.removed));
        lines.sum()
    }
}

/// Returns the tree of a commit's first parent, if it has one.
pub(crate) fn parent_tree(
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
pub(crate) fn format_diff(
    services: &dyn Services,
    before: Option<&ObjectId>,
    after: &ObjectId,
) -> Result<Option<Vec<u8>>, ReadError> {
    let options = DiffOptions::default();
    let changes = services.diff_trees(before, Some(after), &options)?;
    let mut out = BoundedBuffer::new(MAX_PATCH_BYTES);
    let lines = LineOptions {
        most_bytes: MAX_PATCH_FILE_BYTES,
        ..options.lines
    };
    match write_patch(services.objects(), &changes, &lines, &mut out) {
        Ok(()) => Ok(Some(out.into_bytes())),
        Err(PatchError::Read(error)) => Err(error),
        Err(PatchError::Write(_) | PatchError::TooLong) => Ok(None),
    }
}

//! Comparing the changes of a pull request at two points in time.

use git_id::ObjectId;
use git_pack::{Draft, ReadError};
use git_services::{
    ChangeError, ConflictStyle, DiffOptions, FileChange, MergeOptions, Services,
    diff_trees_with_cut, merge_trees,
};

use crate::Span;

/// Returns the tree of a commit.
pub fn tree_of(services: &dyn Services, id: ObjectId) -> Result<ObjectId, ReadError> {
    let commit = services.objects().commit(&id)?;
    Ok(commit
        .ok_or(ReadError::Missing { id, referrer: None })?
        .tree)
}

/// Lists the files that the page of a diff shows, which says when it is cut. No check may rely on it being complete.
pub(crate) fn changed_files(
    services: &dyn Services,
    span: Span,
) -> Result<Vec<FileChange>, ReadError> {
    let (before, after) = (tree_of(services, span.base)?, tree_of(services, span.head)?);
    let (objects, options) = (services.objects(), DiffOptions::default());
    let listed = diff_trees_with_cut(
        objects,
        Some(&before),
        Some(&after),
        &options,
        services.cancel(),
    );
    Ok(listed?.0)
}

/// Reviewed changes, applied to a later merge base.
#[derive(Clone, Copy, Debug)]
pub struct Replayed {
    /// The resulting tree. Its difference from the later head is what was not reviewed.
    pub tree: ObjectId,
    /// Whether the changes applied without conflicts. Otherwise files have conflict markers.
    pub is_clean: bool,
}

/// Applies the changes of `reviewed` to the commit `base`, with new objects in `draft`. Returns `None`
/// if the reviewed commits were pruned, or if the merge exceeds the server's limits.
pub fn replay(
    services: &dyn Services,
    draft: &Draft,
    reviewed: Span,
    base: ObjectId,
) -> Result<Option<Replayed>, ReadError> {
    let merge = || {
        let theirs = tree_of(services, reviewed.head)?;
        if reviewed.base == base {
            return Ok(Replayed {
                tree: theirs,
                is_clean: true,
            });
        }
        let (ancestor, ours) = (tree_of(services, reviewed.base)?, tree_of(services, base)?);
        let options = MergeOptions {
            ours: "base",
            theirs: "reviewed",
            style: ConflictStyle::Merge,
        };
        let merged = merge_trees(
            draft,
            &ancestor,
            &ours,
            &theirs,
            &options,
            services.cancel(),
        )?;
        Ok(Replayed {
            tree: merged.tree,
            is_clean: merged.is_clean(),
        })
    };
    match merge() {
        Ok(replayed) => Ok(Some(replayed)),
        Err(ChangeError::Read(error)) if !matches!(error, ReadError::Missing { .. }) => Err(error),
        Err(_) => Ok(None),
    }
}

/// Returns whether `current` has exactly the changes of `reviewed`, on whatever base.
pub(crate) fn has_same_changes(
    services: &dyn Services,
    reviewed: Span,
    current: Span,
) -> Result<bool, ReadError> {
    let tree = tree_of(services, current.head)?;
    let replayed = replay(services, &services.draft(), reviewed, current.base)?;
    Ok(replayed.is_some_and(|replayed| replayed.is_clean && replayed.tree == tree))
}

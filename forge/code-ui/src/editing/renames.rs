//! Follows a file that was renamed during an edit.

use frontend_content::{TreeNode, decode_path};
use git_id::ObjectId;
use git_pack::{Kind, ReadError};
use git_services::{CachedServices, DiffOptions, Services as _, Side};

/// Returns what the file at `path` was renamed to between two commits. The first comes from a form, and
/// need not exist.
pub fn find_rename(
    services: &CachedServices<'_>,
    [old, new]: [ObjectId; 2],
    path: &str,
) -> Result<Option<Side>, ReadError> {
    let objects = services.objects;
    if objects
        .header(&old)?
        .is_none_or(|it| it.kind != Kind::Commit)
    {
        return Ok(None);
    }
    let Some((old, new)) = TreeNode::root(objects, &old)?.zip(TreeNode::root(objects, &new)?)
    else {
        return Ok(None);
    };
    let changes = match services.diff_trees(Some(&old.id), Some(&new.id), &DiffOptions::default()) {
        Err(ReadError::TooLarge(_)) => return Ok(None),
        changes => changes?,
    };
    Ok(changes.into_iter().find_map(|change| {
        let is_rename = change.similarity.is_some() && decode_path(&change.before?.path) == path;
        change.after.filter(|_| is_rename)
    }))
}

//! Which files belong in Git LFS.

use git_id::ObjectId;
use git_pack::{Objects, ReadError};

use super::{Attribute, Attributes, read_short};

/// The files that git and git-lfs read themselves, and that must therefore never be pointers.
const OWN_FILES: [&[u8]; 4] = [
    b".gitattributes",
    b".gitignore",
    b".gitmodules",
    b".lfsconfig",
];

/// Returns whether a tree's attributes assign a path to Git LFS. They do not if its `.lfsconfig` names
/// an LFS server, since clients would not look for the object here.
///
/// # Errors
///
/// An object is missing or damaged.
pub fn is_lfs_path(objects: &Objects, tree: &ObjectId, path: &[u8]) -> Result<bool, ReadError> {
    let name = path.rsplit(|byte| *byte == b'/').next().unwrap_or(path);
    let filter = Attributes::of_path(objects, tree, path)?.get("filter");
    if filter != Attribute::Value(b"lfs".to_vec()) || OWN_FILES.contains(&name) {
        return Ok(false);
    }
    Ok(!has_own_lfs_server(objects, tree)?)
}

/// Returns whether a tree's `.lfsconfig` names an LFS server.
///
/// # Errors
///
/// An object is missing or damaged.
pub fn has_own_lfs_server(objects: &Objects, tree: &ObjectId) -> Result<bool, ReadError> {
    let config = match objects.entry_at_path(tree, b".lfsconfig")? {
        Some(entry) => read_short(objects, &entry.id)?.unwrap_or_default(),
        None => Vec::new(),
    };
    let config = String::from_utf8_lossy(&config).to_ascii_lowercase();
    let mut keys = config.lines().filter_map(|line| line.split_once('='));
    Ok(keys.any(|(key, _)| matches!(key.trim(), "url" | "lfsurl")))
}

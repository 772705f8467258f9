//! Finds paths in trees, through symbolic links and whatever the encoding of their names.

use std::collections::HashMap;

use domain::lfs::{LfsObject, POINTER_BYTES, parse_pointer};
use frontend_markup::text::decode_lossy;
use git_id::ObjectId;
use git_pack::{Objects, ReadError, TreeEntry, submodules};
use git_services::Mode;

use crate::limits::{MAX_GITMODULES_BYTES, MAX_SYMLINK_BYTES, MAX_SYMLINK_HOPS};

/// The object at a path.
#[derive(Clone, Debug)]
pub struct TreeNode {
    /// The object.
    pub id: ObjectId,
    /// The kind of entry.
    pub mode: Mode,
    /// The path as git stores it, which may not be UTF-8.
    pub path: Vec<u8>,
}

impl TreeNode {
    /// Returns the root directory of a commit.
    pub fn root(objects: &Objects, commit: &ObjectId) -> Result<Option<Self>, ReadError> {
        Ok(objects
            .commit(commit)?
            .map(|commit| Self::of_tree(commit.tree)))
    }

    fn of_tree(id: ObjectId) -> Self {
        Self {
            id,
            mode: Mode::Directory,
            path: Vec::new(),
        }
    }

    /// Finds a path in a commit. A name that is not UTF-8 is found by its decoded form.
    pub fn find(
        objects: &Objects,
        commit: &ObjectId,
        path: &str,
    ) -> Result<Option<Self>, ReadError> {
        match objects.commit(commit)? {
            Some(commit) => Self::find_in_tree(objects, &commit.tree, path),
            None => Ok(None),
        }
    }

    /// Like [`Self::find`], in a root tree.
    pub fn find_in_tree(
        objects: &Objects,
        tree: &ObjectId,
        path: &str,
    ) -> Result<Option<Self>, ReadError> {
        let mut node = Some(Self::of_tree(*tree));
        for name in path.split('/').filter(|name| !name.is_empty()) {
            let Some(parent) = &node else { break };
            node = parent.child(objects, name)?;
        }
        Ok(node)
    }

    /// Like [`Self::find`], but follows symbolic links. Returns `None` if one is dangling, leaves
    /// the repository or is part of a loop.
    pub fn follow(
        objects: &Objects,
        commit: &ObjectId,
        path: &str,
    ) -> Result<Option<Self>, ReadError> {
        let reversed = |path: &str| path.rsplit('/').map(str::to_owned).collect::<Vec<_>>();
        let (mut pending, mut hops) = (reversed(path), 0);
        let mut ancestors = Vec::from_iter(Self::root(objects, commit)?);
        while let Some((name, parent)) = pending.pop().zip(ancestors.last()) {
            match name.as_str() {
                "" | "." => {}
                ".." => _ = ancestors.pop(),
                name => match parent.child(objects, name)? {
                    None => return Ok(None),
                    Some(link) if link.mode == Mode::Link => {
                        hops += 1;
                        let target = read_blob(objects, &link.id, MAX_SYMLINK_BYTES)?;
                        match target.filter(|target| !target.starts_with(b"/")) {
                            Some(target) if hops <= MAX_SYMLINK_HOPS => {
                                pending.extend(reversed(&decode_lossy(&target)));
                            }
                            _ => return Ok(None),
                        }
                    }
                    Some(child) => ancestors.push(child),
                },
            }
        }
        Ok(ancestors.pop())
    }

    /// Finds an entry of this directory.
    fn child(&self, objects: &Objects, name: &str) -> Result<Option<Self>, ReadError> {
        if self.mode != Mode::Directory {
            return Ok(None);
        }
        let mut entry = objects.entry_at_path(&self.id, name.as_bytes())?;
        if entry.is_none() && !name.is_ascii() {
            let mut entries = objects.tree(&self.id)?.into_iter().flatten();
            entry = entries.find(|entry| decode_lossy(&entry.name) == name);
        }
        Ok(entry.map(|entry| self.join(&entry)))
    }

    /// Describes an entry of this directory.
    pub fn join(&self, entry: &TreeEntry) -> Self {
        let separator: &[u8] = if self.path.is_empty() { b"" } else { b"/" };
        Self {
            id: entry.id,
            mode: Mode::of(entry.mode),
            path: [&self.path, separator, &entry.name].concat(),
        }
    }
}

/// Decodes a path name by name, so that [`TreeNode::find`] finds the result.
pub fn decode_path(path: &[u8]) -> String {
    let names: Vec<_> = path.split(|byte| *byte == b'/').map(decode_lossy).collect();
    names.join("/")
}

/// Returns the size of a blob, or 0 if it is missing.
pub fn blob_size(objects: &Objects, id: &ObjectId) -> Result<u64, ReadError> {
    Ok(objects.header(id)?.map_or(0, |header| header.size))
}

/// Reads a blob. Returns `None` if it is missing or larger than `limit` bytes.
pub fn read_blob(
    objects: &Objects,
    id: &ObjectId,
    limit: u64,
) -> Result<Option<Vec<u8>>, ReadError> {
    match blob_size(objects, id)? <= limit {
        true => Ok(objects.read(id)?.map(|object| object.data)),
        false => Ok(None),
    }
}

/// Returns the LFS object that a blob points to, if it is a pointer.
pub fn read_pointer(objects: &Objects, id: &ObjectId) -> Result<Option<LfsObject>, ReadError> {
    let content = read_blob(objects, id, POINTER_BYTES as u64)?;
    Ok(content.and_then(|content| parse_pointer(&content)))
}

/// Reads the URLs of a commit's submodules, by path.
pub fn read_submodule_urls(
    objects: &Objects,
    commit: &ObjectId,
) -> Result<HashMap<Vec<u8>, Vec<u8>>, ReadError> {
    let text = match TreeNode::find(objects, commit, ".gitmodules")? {
        Some(file) if file.mode.is_file() => read_blob(objects, &file.id, MAX_GITMODULES_BYTES)?,
        _ => None,
    };
    Ok(submodules(&text.unwrap_or_default())
        .into_iter()
        .map(|it| (it.path, it.url))
        .collect())
}

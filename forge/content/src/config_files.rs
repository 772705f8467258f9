//! Finds the files with which a repository configures the forge, in any letter case.

use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;

use crate::tree::TreeNode;

/// The directories for CODEOWNERS and templates, in order of precedence. The empty one is the root.
pub const CONFIG_DIRECTORIES: [&str; 7] = [
    ".devflow", ".gitea", ".github", "", "docs", ".forgejo", ".gitlab",
];

/// The most spellings of one path that are found.
const MAX_SPELLINGS: usize = 16;

impl TreeNode {
    /// Finds everything whose path equals `path` in any letter case. Of each name, the given spelling
    /// comes first. Symbolic links are not followed.
    pub fn find_spellings(
        objects: &Objects,
        commit: &ObjectId,
        path: &str,
    ) -> Result<Vec<Self>, ReadError> {
        let mut nodes = Vec::from_iter(Self::root(objects, commit)?);
        for name in path.split('/').filter(|name| !name.is_empty()) {
            let mut children = Vec::new();
            for parent in nodes.iter().filter(|node| node.mode == Mode::Directory) {
                let mut entries = objects.tree(&parent.id)?.unwrap_or_default();
                entries.retain(|entry| entry.name.eq_ignore_ascii_case(name.as_bytes()));
                entries.sort_by_key(|entry| entry.name != name.as_bytes());
                children.extend(entries.iter().map(|entry| parent.join(entry)));
            }
            children.truncate(MAX_SPELLINGS);
            nodes = children;
        }
        Ok(nodes)
    }

    /// Finds the first of `paths` that is a file. Other spellings count only if none of the paths
    /// exists as given, and symbolic links only if there is no file.
    pub fn find_config(
        objects: &Objects,
        commit: &ObjectId,
        paths: &[&str],
    ) -> Result<Option<Self>, ReadError> {
        let mut found = Vec::new();
        for path in paths {
            found.extend(Self::find_spellings(objects, commit, path)?);
        }
        found.retain(|node| node.mode.is_file() || node.mode == Mode::Link);
        let is_exact = |node: &Self| paths.iter().any(|path| path.as_bytes() == node.path);
        let rank = |node: &Self| (node.mode == Mode::Link, !is_exact(node));
        Ok(found.into_iter().min_by_key(rank))
    }
}

//! The submodules that a tree's `.gitmodules` declares.

use frontend_content::{TreeNode, read_blob};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};

use crate::engine::{Record, Value};

const FILE_BYTES: u64 = 1 << 20;

/// Lists all of them, or `only` the one at a path.
pub(crate) fn of_tree(
    objects: &Objects,
    root: &ObjectId,
    only: Option<&str>,
) -> Result<Vec<Value>, ReadError> {
    let file = TreeNode::find_in_tree(objects, root, ".gitmodules")?.filter(|it| it.mode.is_file());
    let bytes = file
        .map(|it| read_blob(objects, &it.id, FILE_BYTES))
        .transpose()?
        .flatten()
        .unwrap_or_default();
    let mut found = Vec::new();
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).into_owned();
    for module in git_pack::submodules(&bytes) {
        let path = text(module.path);
        if only.is_none_or(|it| it == path) {
            let commit = TreeNode::find_in_tree(objects, root, &path)?.map(|it| it.id);
            let record = Record::new()
                .with("name", text(module.name))
                .with("branch", module.branch.map(text));
            found.push(
                record
                    .with("path", path)
                    .with("gitUrl", text(module.url))
                    .with("subprojectCommitOid", commit)
                    .into(),
            );
        }
    }
    Ok(found)
}

//! Warnings about workflows in directories from which none run: Forgejo's, and those in another
//! letter case. Running them would start jobs in existing repositories that nobody has asked for.

use std::collections::HashSet;

use ci_workflow::DIRECTORIES;
use frontend_content::{TreeNode, decode_path};
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;

use crate::source::{is_workflow_name, peel};

const FORGEJO: &str = ".forgejo/workflows";

/// Returns a sentence for each such directory of a commit, unless workflows of the same names run.
pub(crate) fn warnings(objects: &Objects, id: ObjectId) -> Result<Vec<String>, ReadError> {
    let Some((commit, _)) = peel(objects, id)? else {
        return Ok(Vec::new());
    };
    let (mut running, mut ignored) = (HashSet::new(), Vec::new());
    for directory in DIRECTORIES.into_iter().chain([FORGEJO]) {
        let nodes = TreeNode::find_spellings(objects, &commit, directory)?;
        for node in nodes.iter().filter(|node| node.mode == Mode::Directory) {
            let entries = objects.tree(&node.id)?.unwrap_or_default();
            let names = entries.iter().map(|entry| decode_path(&entry.name));
            let names = Vec::from_iter(names.filter(|name| is_workflow_name(name)));
            let path = decode_path(&node.path);
            match DIRECTORIES.contains(&path.as_str()) {
                true => running.extend(names),
                false => ignored.push((path, names)),
            }
        }
    }
    ignored.retain(|(_, names)| names.iter().any(|name| !running.contains(name)));
    let target = DIRECTORIES[0];
    let warning = |(path, _)| format!("The workflows in {path} do not run; move them to {target}.");
    Ok(ignored.into_iter().map(warning).collect())
}

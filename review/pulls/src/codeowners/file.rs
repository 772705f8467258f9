//! Finding and reading the CODEOWNERS file of a commit.

use domain::lfs::parse_pointer;
use frontend_content::{TreeNode, decode_path, read_blob};
use frontend_markup::text::decode;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;

use crate::codeowners::parse::{LineError, Rule, parse};
use crate::limits::CODEOWNERS_BYTES;

/// The directories that may have the file. The first one counts.
const DIRECTORIES: [&str; 5] = [".devflow", ".gitea", ".github", "", "docs"];

/// Where a CODEOWNERS file is.
#[derive(Clone)]
pub(super) struct Location {
    pub(super) commit: ObjectId,
    pub(super) path: String,
    /// The path of its text, which differs for a symbolic link.
    pub(super) content_path: Vec<u8>,
}

/// A parsed CODEOWNERS file.
pub(super) struct File {
    pub(super) location: Location,
    pub(super) rules: Vec<Rule>,
    pub(super) errors: Vec<LineError>,
    /// The remedy, if the file cannot be read.
    pub(super) unreadable: Option<String>,
}

impl File {
    pub(super) fn read(objects: &Objects, commit: ObjectId) -> Result<Option<Self>, ReadError> {
        let Some(path) = find(objects, &commit)? else {
            return Ok(None);
        };
        let node = TreeNode::follow(objects, &commit, &path)?.filter(|it| it.mode.is_file());
        let content = node
            .as_ref()
            .map(|it| read_blob(objects, &it.id, CODEOWNERS_BYTES));
        let parsed = match content.transpose()? {
            None => Err("point the link to a file of this repository".to_owned()),
            Some(None) => Err(format!(
                "shorten it to at most {} MiB",
                CODEOWNERS_BYTES >> 20
            )),
            Some(Some(bytes)) if parse_pointer(&bytes).is_some() => {
                Err("store it in git, not in LFS".to_owned())
            }
            Some(Some(bytes)) => decode(&bytes)
                .map(|it| parse(&it.text))
                .ok_or_else(|| "save it as plain text".to_owned()),
        };
        let unreadable = parsed.as_ref().err().cloned();
        let (rules, errors) = parsed.unwrap_or_else(|suggestion| {
            let error = LineError {
                line: 1,
                column: 1,
                kind: "Unreadable file",
                suggestion,
                source: String::new(),
            };
            (Vec::new(), vec![error])
        });
        let content_path = node.map(|it| it.path).unwrap_or_default();
        let location = Location {
            commit,
            path,
            content_path,
        };
        Ok(Some(Self {
            location,
            rules,
            errors,
            unreadable,
        }))
    }
}

fn find(objects: &Objects, commit: &ObjectId) -> Result<Option<String>, ReadError> {
    for directory in DIRECTORIES {
        let tree = TreeNode::find(objects, commit, directory)?;
        let Some(tree) = tree.filter(|tree| tree.mode == Mode::Directory) else {
            continue;
        };
        let entries = objects.tree(&tree.id)?.unwrap_or_default();
        let found = entries
            .iter()
            .filter(|entry| entry.name.eq_ignore_ascii_case(b"CODEOWNERS"))
            .map(|entry| tree.join(entry))
            .find(|node| node.mode.is_file() || node.mode == Mode::Link);
        if let Some(node) = found {
            return Ok(Some(decode_path(&node.path)));
        }
    }
    Ok(None)
}

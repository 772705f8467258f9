//! Finding the README of a directory.

use frontend_content::TreeNode;
use frontend_markup::markdown::is_markdown;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::Mode;

/// The directories in which the README of the root is looked for, in GitHub's order.
const ROOT_PLACES: [&str; 3] = [".github", "", "docs"];

/// The extensions of READMEs that are not Markdown, in order of preference.
const OTHER_EXTENSIONS: [&str; 11] = [
    "",
    "txt",
    "rst",
    "adoc",
    "asciidoc",
    "org",
    "rdoc",
    "textile",
    "pod",
    "mediawiki",
    "ipynb",
];

/// The most candidates in one directory that are tried.
const MAX_CANDIDATES: usize = 8;

/// Returns the name of a directory's README, and the file that it is or links to.
pub fn find_readme(
    objects: &Objects,
    commit: &ObjectId,
    directory: &str,
) -> Result<Option<(String, TreeNode)>, ReadError> {
    if !directory.is_empty() {
        return find_in(objects, commit, directory);
    }
    let mut places = ROOT_PLACES.into_iter();
    places
        .find_map(|place| find_in(objects, commit, place).transpose())
        .transpose()
}

fn find_in(
    objects: &Objects,
    commit: &ObjectId,
    place: &str,
) -> Result<Option<(String, TreeNode)>, ReadError> {
    let directory = TreeNode::follow(objects, commit, place)?;
    let Some(directory) = directory.filter(|node| node.mode == Mode::Directory) else {
        return Ok(None);
    };
    let entries = objects.tree(&directory.id)?.unwrap_or_default();
    let names = entries
        .iter()
        .filter_map(|entry| str::from_utf8(&entry.name).ok());
    let mut candidates: Vec<_> = names.filter_map(|name| Some((rank(name)?, name))).collect();
    candidates.sort_unstable();
    for (_, name) in candidates.into_iter().take(MAX_CANDIDATES) {
        let file = TreeNode::follow(objects, commit, &format!("{place}/{name}"))?;
        if let Some(file) = file.filter(|file| file.mode.is_file()) {
            return Ok(Some((name.to_owned(), file)));
        }
    }
    Ok(None)
}

/// Ranks the name of a README, lowest first: Markdown, then other text, then translations.
fn rank(name: &str) -> Option<usize> {
    let name = name.to_ascii_lowercase();
    let (stem, extension) = name.split_once('.').unwrap_or((&name, ""));
    match (stem, is_markdown(&name)) {
        ("readme", true) if extension == "md" => Some(0),
        ("readme", true) if !extension.contains('.') => Some(1),
        ("readme", true) => Some(usize::MAX - usize::from(extension.starts_with("en"))),
        ("readme", false) => Some(
            2 + OTHER_EXTENSIONS
                .iter()
                .position(|known| *known == extension)?,
        ),
        _ => None,
    }
}

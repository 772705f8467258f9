//! Reads the directory or file at a path of a commit, for display.

use std::collections::HashMap;

use git_id::ObjectId;
use git_pack::{Commit, Objects, ReadError};
use git_services::Services;

use crate::content::truncate_lossy;
use crate::limits::{MAX_DISPLAYED_ENTRIES, MAX_README_BYTES};

/// README file names in lower case, in order of preference.
const READMES: &[&str] = &[
    "readme.md",
    "readme.markdown",
    "readme.txt",
    "readme",
    "readme.rst",
];

/// The mode of a directory in a tree.
const DIRECTORY: u32 = 0o040_000;
/// The mode of a symbolic link in a tree.
const LINK: u32 = 0o120_000;
/// The mode of a submodule in a tree.
const SUBMODULE: u32 = 0o160_000;

/// The directory or file at a path.
#[derive(Debug)]
pub(super) enum PathContent {
    Directory(Directory),
    File(File),
}

#[derive(Debug)]
pub(super) struct Directory {
    pub(super) commit: CommitSummary,
    /// The entries, directories first.
    pub(super) entries: Vec<Entry>,
    /// The number of further entries.
    pub(super) omitted: usize,
    pub(super) readme: Option<Readme>,
}

/// The fields of a commit that lists show.
#[derive(Clone, Debug)]
pub(super) struct CommitSummary {
    pub(super) id: ObjectId,
    pub(super) author: String,
    pub(super) subject: String,
    /// Seconds since the Unix epoch.
    pub(super) time: i64,
}

impl CommitSummary {
    pub(super) fn new(id: ObjectId, commit: &Commit) -> Self {
        Self {
            id,
            author: truncate_lossy(&commit.author.name),
            subject: first_line(&commit.message),
            time: commit.committer.time,
        }
    }
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) name: String,
    pub(super) kind: EntryKind,
    /// The size in bytes, for files only.
    pub(super) size: Option<u64>,
    /// The last commit that changed the entry, if known.
    pub(super) last_commit: Option<CommitSummary>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EntryKind {
    Directory,
    Submodule,
    Link,
    File,
}

#[derive(Debug)]
pub(super) struct Readme {
    pub(super) name: String,
    pub(super) text: String,
}

#[derive(Debug)]
pub(super) struct File {
    pub(super) size: u64,
    /// `None` if the file exceeds the size limit.
    pub(super) content: Option<Vec<u8>>,
}

/// Reads a path of a commit. Returns `None` if the path or the commit does not exist. The content
/// of a file larger than `limit` bytes is not read.
pub(super) fn read_path(
    services: &dyn Services,
    tip: ObjectId,
    path: &str,
    limit: u64,
) -> Result<Option<PathContent>, ReadError> {
    let objects = services.objects();
    let Some(commit) = objects.commit(&tip)? else {
        return Ok(None);
    };
    let tree = if path.is_empty() {
        commit.tree
    } else {
        match objects.entry_at_path(&commit.tree, path.as_bytes())? {
            None => return Ok(None),
            Some(entry) if entry.mode == SUBMODULE => return Ok(None),
            Some(entry) if entry.mode == DIRECTORY => entry.id,
            Some(entry) => return Ok(read_file(objects, &entry.id, limit)?.map(PathContent::File)),
        }
    };
    let summary = CommitSummary::new(tip, &commit);
    let listing = read_directory(services, &tree, path, summary)?;
    Ok(listing.map(PathContent::Directory))
}

fn read_file(objects: &Objects, id: &ObjectId, limit: u64) -> Result<Option<File>, ReadError> {
    let Some(header) = objects.header(id)? else {
        return Ok(None);
    };
    let content = if header.size <= limit {
        objects.read(id)?
    } else {
        None
    };
    Ok(Some(File {
        size: header.size,
        content: content.map(|object| object.data),
    }))
}

fn read_directory(
    services: &dyn Services,
    tree: &ObjectId,
    path: &str,
    commit: CommitSummary,
) -> Result<Option<Directory>, ReadError> {
    let objects = services.objects();
    let Some(mut tree_entries) = objects.tree(tree)? else {
        return Ok(None);
    };
    tree_entries.sort_by(|a, b| (kind(a.mode), &a.name).cmp(&(kind(b.mode), &b.name)));
    let name = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let readme = tree_entries
        .iter()
        .filter(|entry| kind(entry.mode) == EntryKind::File)
        .filter_map(|entry| {
            let key = name(&entry.name).to_ascii_lowercase();
            let rank = READMES.iter().position(|readme| *readme == key)?;
            Some((rank, entry))
        })
        .min_by_key(|(rank, _)| *rank);
    let readme = match readme {
        Some((_, entry)) => read_text(objects, &entry.id)?.map(|text| Readme {
            name: name(&entry.name),
            text,
        }),
        None => None,
    };
    let omitted = tree_entries.len().saturating_sub(MAX_DISPLAYED_ENTRIES);
    let last = last_commits(services, &commit.id, path)?;
    let mut entries = Vec::new();
    for entry in tree_entries.into_iter().take(MAX_DISPLAYED_ENTRIES) {
        let kind = kind(entry.mode);
        let size = match kind {
            EntryKind::File => objects.header(&entry.id)?.map(|header| header.size),
            EntryKind::Directory | EntryKind::Submodule | EntryKind::Link => None,
        };
        entries.push(Entry {
            name: name(&entry.name),
            kind,
            size,
            last_commit: last.get(&entry.name).cloned(),
        });
    }
    Ok(Some(Directory {
        commit,
        entries,
        omitted,
        readme,
    }))
}

/// Returns the last commit that changed each entry of a directory, by entry name.
fn last_commits(
    services: &dyn Services,
    tip: &ObjectId,
    path: &str,
) -> Result<HashMap<Vec<u8>, CommitSummary>, ReadError> {
    let (mut summaries, mut last) = (HashMap::new(), HashMap::new());
    let changes = services.last_changes(tip, path.as_bytes())?;
    for change in changes.iter().flat_map(|changes| changes.iter()) {
        let Some(id) = change.commit else { continue };
        if !summaries.contains_key(&id)
            && let Some(commit) = services.objects().commit(&id)?
        {
            summaries.insert(id, CommitSummary::new(id, &commit));
        }
        if let Some(summary) = summaries.get(&id) {
            last.insert(change.entry.name.clone(), summary.clone());
        }
    }
    Ok(last)
}

fn read_text(objects: &Objects, id: &ObjectId) -> Result<Option<String>, ReadError> {
    let content = read_file(objects, id, MAX_README_BYTES)?.and_then(|file| file.content);
    Ok(content.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}

fn kind(mode: u32) -> EntryKind {
    match mode {
        DIRECTORY => EntryKind::Directory,
        SUBMODULE => EntryKind::Submodule,
        LINK => EntryKind::Link,
        _ => EntryKind::File,
    }
}

fn first_line(message: &[u8]) -> String {
    let line = message
        .split(|byte| *byte == b'\n')
        .next()
        .unwrap_or_default();
    String::from_utf8_lossy(line).chars().take(120).collect()
}

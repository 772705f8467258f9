use std::sync::atomic::AtomicBool;

use git_id::ObjectId;

use super::ObjectGraph;
use crate::Kind;
use crate::bitmap::Bitmap;
use crate::objects::{Objects, ReadError};
use crate::parse::{EntryKind, RawEntries, commit_links};

/// Returns every blob that any commit has at a path or, for a directory, below it. The list is
/// sorted, and empty for an empty path.
///
/// # Errors
///
/// An object is unreadable, or the search is cancelled.
pub fn blobs_at_path(
    objects: &Objects,
    path: &[u8],
    cancel: &AtomicBool,
) -> Result<Vec<ObjectId>, ReadError> {
    let (mut graph, hash) = (ObjectGraph::new(objects, &[], cancel), objects.hash());
    let names = path.split(|byte| *byte == b'/');
    let names: Vec<&[u8]> = names.filter(|name| !name.is_empty()).collect();
    if names.is_empty() {
        return Ok(Vec::new());
    }
    // The distinct objects at the part of the path that was followed so far, newest first.
    let (mut level, mut seen) = (Vec::new(), Bitmap::default());
    for number in graph.numbers() {
        if graph.kind(number)? == Kind::Commit {
            let commit = graph.load(number)?;
            let tree = commit_links(&commit.data, hash).and_then(|it| graph.number(&it.tree));
            level.extend(tree.filter(|tree| seen.insert(*tree)));
        }
    }
    for name in names {
        seen = Bitmap::default();
        for number in std::mem::take(&mut level) {
            if graph.kind(number)? != Kind::Tree {
                continue;
            }
            let tree = graph.load(number)?;
            let entries = RawEntries::new(&tree.data, hash).map_while(Result::ok);
            let found = entries.filter(|it| it.name == name && it.kind() != EntryKind::Submodule);
            let found = found.filter_map(|entry| graph.number(&entry.object_id()));
            level.extend(found.filter(|number| seen.insert(*number)));
        }
    }
    let (mut below, mut blobs) = (Bitmap::default(), Vec::new());
    graph.mark(&seen, &mut below)?;
    for number in below.range(0..u32::MAX) {
        if graph.kind(number)? == Kind::Blob {
            blobs.push(graph.id(number));
        }
    }
    blobs.sort_unstable();
    Ok(blobs)
}

/// Visits the content of each blob that is selected and has fewer than `limit` bytes.
///
/// # Errors
///
/// An object is unreadable, or the search is cancelled.
pub fn read_small_blobs(
    objects: &Objects,
    limit: u64,
    is_selected: &dyn Fn(&ObjectId) -> bool,
    cancel: &AtomicBool,
    visit: &mut dyn FnMut(&[u8]),
) -> Result<(), ReadError> {
    let mut graph = ObjectGraph::new(objects, &[], cancel);
    for number in graph.numbers() {
        let id = graph.id(number);
        if is_selected(&id)
            && graph.kind(number)? == Kind::Blob
            && objects.header(&id)?.is_some_and(|it| it.size < limit)
        {
            visit(&graph.load(number)?.data);
        }
    }
    Ok(())
}

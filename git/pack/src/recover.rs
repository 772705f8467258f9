//! Collects the objects that a repository has lost from other packs, which may be damaged.
//!
//! Only objects that the given tips reach are taken, so a source can add no new content. Unlike a
//! connectivity check, the walk assumes of no object that its history is complete.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Seek};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::{HashKind, ObjectId};

use crate::bitmap::Bitmap;
use crate::hashing::gix_kind;
use crate::id_map::IdMap;
use crate::objects::MAX_READ_BYTES;
use crate::parse::{EntryKind, commit_links, tag_target};
use crate::plan::plan_exactly;
use crate::{
    Kind, NoProgress, Object, Objects, PlanError, RawEntries, ReadError, ReceiveError,
    ReceiveOptions, ReceivedPack, WriteError, receive,
};

/// The result of [`recover`].
#[derive(Debug)]
pub struct Recovered {
    /// New packs with the objects that were found.
    pub packs: Vec<ReceivedPack>,
    /// The tips that lack objects even with those packs.
    pub incomplete: Vec<ObjectId>,
}

/// An error while recovering objects.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// An object of the intact packs is unreadable.
    #[error("read the remaining objects")]
    Read(#[from] ReadError),
    /// A new pack could not be planned.
    #[error("select the recovered objects")]
    Plan(#[from] PlanError),
    /// A new pack could not be written.
    #[error("write the recovered objects")]
    Write(#[from] WriteError),
    /// A new pack could not be indexed.
    #[error("index the recovered objects")]
    Index(#[from] ReceiveError),
    /// The directory could not be used.
    #[error("store the recovered objects")]
    Io(#[from] io::Error),
}

/// Packs the objects that `tips` reach and `intact` lacks into `directory`.
///
/// Each comes from the first of the pack files `sources` in which it is readable. A source without
/// an index is indexed, a damaged header or trailer is rewritten, and a useless source is skipped.
///
/// # Errors
///
/// An intact object is unreadable, or the disk fails.
pub fn recover(
    intact: &Objects,
    sources: &[PathBuf],
    tips: &[ObjectId],
    directory: &Path,
    cancel: &AtomicBool,
) -> Result<Recovered, RecoverError> {
    let hash = intact.hash();
    let open = |path: &PathBuf| {
        let open = |path: &PathBuf| Objects::open_packs(hash, std::slice::from_ref(path)).ok();
        let objects = open(path).or_else(|| match restore_ends(path, hash) {
            Some(()) => open(path),
            None => open(
                &index(File::open(path).ok()?, hash, directory, cancel)
                    .ok()?
                    .pack,
            ),
        })?;
        let taken = Bitmap::with_capacity(objects.packed_objects());
        Some((objects, taken))
    };
    let mut walk = Walk {
        intact,
        sources: sources.iter().filter_map(open).collect(),
        is_complete: IdMap::default(),
        cancel,
    };
    let (mut packs, mut incomplete) = (Vec::new(), Vec::new());
    for tip in tips {
        if !walk.visit(*tip)? {
            incomplete.push(*tip);
        }
    }
    for (source, taken) in walk.sources.into_iter().filter(|it| it.1.count() > 0) {
        let mut out = BufWriter::new(tempfile::tempfile_in(directory)?);
        plan_exactly(&source, taken)?.write(&mut out, &NoProgress, cancel)?;
        let mut file = out.into_inner().map_err(io::Error::from)?;
        file.rewind()?;
        packs.push(index(file, hash, directory, cancel)?);
    }
    Ok(Recovered { packs, incomplete })
}

/// Rewrites a pack's header and trailer from its index, because it does not open without them.
fn restore_ends(path: &Path, hash: HashKind) -> Option<()> {
    let index = gix_pack::index::File::at(path.with_extension("idx"), gix_kind(hash)).ok()?;
    let header = [*b"PACK", [0, 0, 0, 2], index.num_objects().to_be_bytes()];
    let file = File::options().write(true).open(path).ok()?;
    let end = file
        .metadata()
        .ok()?
        .len()
        .checked_sub(hash.len_bytes() as u64)?;
    file.write_all_at(header.as_flattened(), 0).ok()?;
    file.write_all_at(index.pack_checksum().as_bytes(), end)
        .ok()
}

/// Indexes objects that the repository has accepted before, so no limit of pushes applies.
fn index(
    pack: File,
    hash: HashKind,
    directory: &Path,
    cancel: &AtomicBool,
) -> Result<ReceivedPack, ReceiveError> {
    let options = ReceiveOptions {
        hash,
        max_bytes: u64::MAX,
        max_objects: u32::MAX,
        max_object_bytes: MAX_READ_BYTES,
        fsck: None,
        threads: 1,
        sync: false,
    };
    let (mut input, bases) = (BufReader::new(pack), Objects::empty(hash));
    receive(&mut input, directory, &bases, &options, &NoProgress, cancel)
}

/// An object that another one refers to, and whether it is known to be a blob.
type Link = (ObjectId, bool);

struct Walk<'a> {
    intact: &'a Objects,
    /// Each source, with the numbers of the objects taken from it.
    sources: Vec<(Objects, Bitmap)>,
    is_complete: IdMap<bool>,
    cancel: &'a AtomicBool,
}

impl Walk<'_> {
    /// Visits all that a tip reaches, depth first. Returns whether nothing is missing.
    fn visit(&mut self, tip: ObjectId) -> Result<bool, ReadError> {
        // The objects on the way from the tip, each with its remaining links and its result so far.
        let mut path = vec![(None, vec![(tip, false)], true)];
        while let Some((id, links, is_complete)) = path.last_mut() {
            if self.cancel.load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            let Some(&(next, is_blob)) = links.last() else {
                self.is_complete.extend(id.map(|id| (id, *is_complete)));
                path.pop();
                continue;
            };
            if let Some(result) = self.is_complete.get(&next) {
                *is_complete &= result;
                links.pop();
                continue;
            }
            let found = self.take(next, is_blob)?;
            let exists = found.is_some();
            path.push((Some(next), found.unwrap_or_default(), exists));
        }
        Ok(self.is_complete[&tip])
    }

    /// Finds an object and returns its links.
    fn take(&mut self, id: ObjectId, is_blob: bool) -> Result<Option<Vec<Link>>, ReadError> {
        if is_blob && self.intact.contains(&id) {
            return Ok(Some(Vec::new()));
        }
        let object = self.intact.read(&id)?.or_else(|| {
            self.sources.iter_mut().find_map(|(source, taken)| {
                let object = source.read(&id).ok()??;
                taken.insert(source.number_among(&[], &id)?);
                Some(object)
            })
        });
        let parse = |object: Object| {
            let kind = object.kind;
            links(&object, id.kind()).ok_or(ReadError::Malformed { id, kind })
        };
        object.map(parse).transpose()
    }
}

fn links(object: &Object, hash: HashKind) -> Option<Vec<Link>> {
    let mut links = Vec::new();
    match object.kind {
        Kind::Blob => {}
        Kind::Tag => links.push((tag_target(&object.data, hash)?.0, false)),
        Kind::Commit => {
            let commit = commit_links(&object.data, hash)?;
            links.extend(commit.parents().chain([commit.tree]).map(|id| (id, false)));
        }
        Kind::Tree => {
            for entry in RawEntries::new(&object.data, hash) {
                let entry = entry.ok()?;
                match entry.kind() {
                    EntryKind::Tree => links.push((entry.object_id(), false)),
                    EntryKind::Blob => links.push((entry.object_id(), true)),
                    EntryKind::Submodule => {}
                }
            }
        }
    }
    Some(links)
}

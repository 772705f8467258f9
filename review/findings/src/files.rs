//! Reading a commit's files, or its changes, for a scanner. All functions block.

use std::collections::HashSet;
use std::sync::atomic::Ordering;

use frontend_content::decode_path;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_services::{DiffOptions, Mode, Services, Side};
use scan_core::{ChangedFile, SkipReason, Skipped, TextFile};

use crate::limits::{BYTES_PER_SCAN, FILES_PER_SCAN};
use crate::{Extent, Report, Scope, Target, is_same_gap};

/// The files that a scanner reads.
#[derive(Clone, Copy, Debug)]
pub struct Selection {
    /// Returns whether a path is of interest.
    pub wanted: fn(&str) -> bool,
    /// The size above which a file is skipped.
    pub max_bytes: u64,
}

/// The outcome of [`walk_changes`].
#[derive(Debug, Default)]
pub struct FileWalk {
    /// The old and new paths of all changes that were reached, wanted or not.
    pub paths: HashSet<String>,
    /// The wanted files that are binary or too large.
    pub skipped: Vec<Skipped>,
    /// The paths in `skipped` that would have been skipped for the same reason before the change.
    pub old_gaps: HashSet<String>,
    /// Whether it stopped at [`FILES_PER_SCAN`] or [`BYTES_PER_SCAN`].
    pub is_cut: bool,
}

impl FileWalk {
    /// Adds the outcome to the report of a scan that walked from `target.base` to `target.commit`.
    pub fn finish(self, target: &Target, report: &mut Report) {
        report.skipped.extend(self.skipped);
        report.old_gaps.extend(self.old_gaps);
        if self.is_cut {
            report.is_partial = true;
            let size = BYTES_PER_SCAN >> 20;
            report.warnings.push(format!(
                "The scan stopped at its limit of {FILES_PER_SCAN} files or {size} MiB."
            ));
        }
        if self.is_cut || target.scope == Scope::DefaultBranch && target.base.is_some() {
            report.extent = Extent::Paths(self.paths);
        }
    }
}

pub(crate) fn tree_of(objects: &Objects, id: &ObjectId) -> Result<ObjectId, ReadError> {
    let missing = ReadError::Missing {
        id: *id,
        referrer: None,
    };
    Ok(objects.commit(id)?.ok_or(missing)?.tree)
}

pub(crate) fn read_blob(
    objects: &Objects,
    path: &str,
    id: &ObjectId,
    max_bytes: u64,
) -> Result<Result<TextFile, Skipped>, ReadError> {
    let missing = || ReadError::Missing {
        id: *id,
        referrer: None,
    };
    if objects.header(id)?.ok_or_else(missing)?.size > max_bytes {
        return Ok(Err(Skipped::new(path, SkipReason::TooLarge)));
    }
    Ok(TextFile::decode(
        path,
        &objects.read(id)?.ok_or_else(missing)?.data,
    ))
}

/// Reads one file of a commit. Returns `None` if there is no regular file at the path.
pub fn read_file(
    objects: &Objects,
    commit: &ObjectId,
    path: &str,
    max_bytes: u64,
) -> Result<Option<Result<TextFile, Skipped>>, ReadError> {
    let entry = objects.entry_at_path(&tree_of(objects, commit)?, path.as_bytes())?;
    let entry = entry.filter(|entry| Mode::of(entry.mode).is_file());
    entry
        .map(|entry| read_blob(objects, path, &entry.id, max_bytes))
        .transpose()
}

/// Visits the selected files that differ between two commits, one at a time. Without `base`, every file is
/// new. An old side that is binary or too large counts as absent.
pub fn walk_changes(
    services: &dyn Services,
    (base, commit): (Option<ObjectId>, ObjectId),
    selection: Selection,
    mut visit: impl FnMut(ChangedFile),
) -> Result<FileWalk, ReadError> {
    let objects = services.objects();
    let before = base.map(|base| tree_of(objects, &base)).transpose()?;
    let after = tree_of(objects, &commit)?;
    let changes = services.diff_trees(before.as_ref(), Some(&after), &DiffOptions::for_scan())?;
    let (mut walk, mut files, mut bytes) = (FileWalk::default(), 0, 0);
    for change in changes {
        if services.cancel().load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        if files >= FILES_PER_SCAN || bytes > BYTES_PER_SCAN {
            walk.is_cut = true;
            break;
        }
        let mut read = |side: Option<Side>| {
            let Some(side) = side else { return Ok(None) };
            let path = decode_path(&side.path);
            let is_wanted = side.mode.is_file() && (selection.wanted)(&path);
            let file = is_wanted.then(|| read_blob(objects, &path, &side.id, selection.max_bytes));
            walk.paths.insert(path);
            file.transpose()
        };
        let (old, old_gap) = match read(change.before)?.transpose() {
            Ok(old) => (old, None),
            Err(gap) => (None, Some(gap)),
        };
        match read(change.after)?.transpose() {
            Err(skipped) => {
                if old_gap.is_some_and(|old| is_same_gap(&old, &skipped)) {
                    walk.old_gaps.insert(skipped.path.clone());
                }
                walk.skipped.push(skipped);
            }
            Ok(None) if old.is_none() => {}
            Ok(new) => {
                files += 1;
                bytes += old
                    .iter()
                    .chain(&new)
                    .map(|file| file.text().len() as u64)
                    .sum::<u64>();
                visit(ChangedFile::compare(old, new));
            }
        }
    }
    Ok(walk)
}

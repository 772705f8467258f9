//! Patches in the unified form, with git's extended headers (git-diff(1), "Generating patch text").

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Draft, Kind, ReadError};

use super::ChangeError;
use super::editor::TreeEditor;
use super::files::{EditError, PathText, check_path};
use super::hunks::{FilePatch, Hunk, parse};
use crate::cancel;
use crate::limits::DIFF_BYTES;
use crate::merge::Version;
use crate::mode::Mode;

/// Why a patch is not applied. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    /// The change cannot be made at all.
    #[error(transparent)]
    Change(#[from] ChangeError),
    /// A file of it cannot be made, changed or deleted.
    #[error(transparent)]
    File(#[from] EditError),
    /// It is no patch.
    #[error("line {line} of the patch: {reason}")]
    Malformed {
        /// The line, counted from 1.
        line: usize,
        /// What is wrong.
        reason: &'static str,
    },
    /// The lines around a change are not those of the patch.
    #[error(
        "the patch does not apply to {path} near line {line}: create it again from the current branch"
    )]
    DoesNotFit {
        /// The file.
        path: PathText,
        /// Where the patch expects the change.
        line: usize,
    },
}

/// Applies a patch to a tree, all of it or nothing, and gives the new tree. Lines around a change must be those that
/// the patch has, but may have moved, as `git apply` has it.
///
/// # Errors
///
/// See [`ApplyError`].
pub fn apply_patch(
    draft: &Draft,
    tree: &ObjectId,
    patch: &[u8],
    cancel: &AtomicBool,
) -> Result<ObjectId, ApplyError> {
    let files = parse(patch)?;
    let mut editor = TreeEditor::new(draft, tree)?;
    // All that goes, goes first: it may be in the way of what comes.
    let mut made = BTreeMap::new();
    for file in &files {
        apply((draft, tree), &mut editor, &mut made, file, cancel)?;
    }
    for (path, version) in made {
        if editor.get(&path)?.is_some() {
            let path = PathText(path);
            return Err(EditError::Exists { path }.into());
        }
        let put = editor.put(&path, version)?;
        put.map_err(EditError::from)?;
    }
    Ok(editor.write()?)
}

/// Takes a file away, and puts what becomes of it to what is made.
fn apply(
    (draft, tree): (&Draft, &ObjectId),
    editor: &mut TreeEditor<'_>,
    made: &mut BTreeMap<Vec<u8>, Version>,
    file: &FilePatch<'_>,
    cancel: &AtomicBool,
) -> Result<(), ApplyError> {
    cancel::check(cancel).map_err(ChangeError::from)?;
    for path in [&file.before, &file.after].into_iter().flatten() {
        check_path(path)?;
    }
    let (old, content) = match &file.before {
        None => (None, Vec::new()),
        Some(path) => {
            let missing = || EditError::Missing {
                path: PathText(path.clone()),
            };
            // What moves is meant as it was before the patch.
            let is_moved = file.after.is_some() && file.after != file.before;
            let known = match is_moved {
                true => None,
                false => made.remove(path),
            };
            let version = match known {
                Some(known) => known,
                None => original(draft, tree, path)?.ok_or_else(missing)?,
            };
            let content = read(draft, path, &version)?;
            if !file.is_copy {
                editor.remove(path)?;
            }
            (Some(version), content)
        }
    };
    let path = file.after.as_ref().or(file.before.as_ref());
    let path = path.map_or(&[][..], Vec::as_slice);
    let content = change(&content, &file.hunks, path, cancel)?;
    let Some(path) = &file.after else {
        return match content.is_empty() {
            true => Ok(()),
            false => Err(ApplyError::DoesNotFit {
                path: PathText(path.to_vec()),
                line: 1,
            }),
        };
    };
    let mode = file.mode.or(old.map(|old| old.mode));
    let id = draft.make(Kind::Blob, content).map_err(ChangeError::from)?;
    let version = Version {
        mode: mode.unwrap_or(Mode::File),
        id,
    };
    match made.insert(path.clone(), version) {
        None => Ok(()),
        Some(_) => {
            let path = PathText(path.clone());
            Err(EditError::Exists { path }.into())
        }
    }
}

/// What is at a path of a tree.
fn original(draft: &Draft, tree: &ObjectId, path: &[u8]) -> Result<Option<Version>, ChangeError> {
    let entry = draft.objects().entry_at_path(tree, path)?;
    Ok(entry.map(|entry| Version {
        mode: Mode::of(entry.mode),
        id: entry.id,
    }))
}

fn read(draft: &Draft, path: &[u8], version: &Version) -> Result<Vec<u8>, ApplyError> {
    let in_the_way = || EditError::InTheWay {
        path: PathText(path.to_vec()),
    };
    if matches!(version.mode, Mode::Directory | Mode::Submodule) {
        return Err(in_the_way().into());
    }
    let objects = draft.objects();
    let header = objects.header(&version.id).map_err(ChangeError::from)?;
    if header.is_some_and(|header| header.size > DIFF_BYTES) {
        return Err(in_the_way().into());
    }
    let object = objects.read(&version.id).map_err(ChangeError::from)?;
    Ok(object.map(|object| object.data).unwrap_or_default())
}

/// The content after all hunks.
fn change(
    content: &[u8],
    hunks: &[Hunk<'_>],
    path: &[u8],
    cancel: &AtomicBool,
) -> Result<Vec<u8>, ApplyError> {
    let mut lines: Vec<&[u8]> = crate::diff::split_lines(content);
    for hunk in hunks {
        let place = find(&lines, hunk, cancel).map_err(ChangeError::from)?;
        let place = place.ok_or_else(|| ApplyError::DoesNotFit {
            path: PathText(path.to_vec()),
            line: hunk.old_line,
        })?;
        lines.splice(place..place + hunk.old.len(), hunk.new.iter().copied());
    }
    Ok(lines.concat())
}

/// Where the lines are that a hunk replaces: as near as can be to where it says, and of two places that are
/// as near below, as git has it. In a text that was made for it each
/// place takes as long as the hunk has lines.
fn find(lines: &[&[u8]], hunk: &Hunk<'_>, cancel: &AtomicBool) -> Result<Option<usize>, ReadError> {
    let Some(last) = lines.len().checked_sub(hunk.old.len()) else {
        return Ok(None);
    };
    let fits = |at: usize| {
        (!hunk.is_first || at == 0)
            && (!hunk.is_last || at == last)
            && lines[at..at + hunk.old.len()] == hunk.old
    };
    let wanted = hunk.new_line.saturating_sub(1).min(last);
    for distance in 0..=wanted.max(last - wanted) {
        cancel::check(cancel)?;
        let above = wanted.checked_sub(distance);
        let below = Some(wanted + distance).filter(|at| *at <= last);
        if let Some(found) = [below, above].into_iter().flatten().find(|at| fits(*at)) {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

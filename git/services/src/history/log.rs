use std::collections::HashSet;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Objects, ReadError};

use super::walk::{LogWalk, Step};

/// Which commits of a history are asked for.
#[derive(Clone, Debug, Default)]
pub struct LogOptions {
    /// Only those that changed this path; empty for all.
    pub path: Vec<u8>,
    /// Whether the history of a file continues under its earlier names.
    pub follow: bool,
    /// What these reach is left out.
    pub not: Vec<ObjectId>,
    /// Only those whose committer's time is not before this, in seconds since the epoch.
    pub since: Option<i64>,
    /// Only those whose committer's time is not after this.
    pub until: Option<i64>,
    /// So many are passed over.
    pub skip: usize,
    /// At most so many are given.
    pub limit: usize,
}

/// A part of a history.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogPage {
    /// Newest first.
    pub commits: Vec<ObjectId>,
    /// Whether others follow.
    pub more: bool,
}

/// A commit in the history of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathCommit {
    /// The commit.
    pub commit: ObjectId,
    /// The path in that commit; `None` if the commit deleted it.
    pub path: Option<Vec<u8>>,
    /// The previous path, if the commit renamed the file.
    pub renamed_from: Option<Vec<u8>>,
}

/// A page of the history of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PathLogPage {
    /// Newest first.
    pub commits: Vec<PathCommit>,
    /// Whether others follow.
    pub more: bool,
    /// Whether earlier names may be missing because of
    /// [`RENAME_SEARCHES`](crate::limits::RENAME_SEARCHES).
    pub is_incomplete: bool,
}

/// The commits that a commit reaches, as `git log` orders and simplifies them: a commit that has the path
/// as one of its parents has it is followed to that parent only.
///
/// # Errors
///
/// An object is missing or damaged, or nobody waits any more.
pub fn log(
    objects: &Objects,
    tip: &ObjectId,
    options: &LogOptions,
    cancel: &AtomicBool,
) -> Result<LogPage, ReadError> {
    let mut walk = LogWalk::new(objects, tip, options, cancel)?;
    let (steps, more) = read_page(&mut walk, options)?;
    let commits = steps.into_iter().map(|step| step.commit).collect();
    Ok(LogPage { commits, more })
}

/// How many commits [`log`] gives if there is no limit.
///
/// # Errors
///
/// As for [`log`].
pub fn count(
    objects: &Objects,
    tip: &ObjectId,
    options: &LogOptions,
    cancel: &AtomicBool,
) -> Result<usize, ReadError> {
    let mut count = 0;
    walk_log(objects, tip, options, cancel, &mut |_| {
        count += 1;
        true
    })?;
    Ok(count)
}

/// Visits the commits of [`log`], without its `skip` and `limit`, until `visit` returns false.
///
/// # Errors
///
/// As for [`log`].
pub fn walk_log(
    objects: &Objects,
    tip: &ObjectId,
    options: &LogOptions,
    cancel: &AtomicBool,
    visit: &mut dyn FnMut(ObjectId) -> bool,
) -> Result<(), ReadError> {
    let mut walk = LogWalk::new(objects, tip, options, cancel)?;
    while let Some(step) = walk.next()? {
        if !visit(step.commit) {
            break;
        }
    }
    Ok(())
}

/// Like [`log`], with the path that each commit has changed.
///
/// # Errors
///
/// As for [`log`].
pub fn path_log(
    objects: &Objects,
    tip: &ObjectId,
    options: &LogOptions,
    cancel: &AtomicBool,
) -> Result<PathLogPage, ReadError> {
    let mut walk = LogWalk::new(objects, tip, options, cancel)?;
    let (steps, more) = read_page(&mut walk, options)?;
    let commits = steps.into_iter().map(|step| PathCommit {
        commit: step.commit,
        path: step.exists.then(|| walk.name(step.name).to_vec()),
        renamed_from: step.renamed_from.map(|name| walk.name(name).to_vec()),
    });
    Ok(PathLogPage {
        commits: commits.collect(),
        more,
        is_incomplete: walk.is_incomplete(),
    })
}

/// Returns the requested commits of a walk, and whether others follow.
fn read_page(walk: &mut LogWalk<'_>, options: &LogOptions) -> Result<(Vec<Step>, bool), ReadError> {
    let (mut steps, mut skipped) = (Vec::new(), 0);
    while let Some(step) = walk.next()? {
        if skipped < options.skip {
            skipped += 1;
        } else if steps.len() < options.limit {
            steps.push(step);
        } else {
            return Ok((steps, true));
        }
    }
    Ok((steps, false))
}

/// Commits that were met.
pub(super) type Seen = HashSet<ObjectId>;

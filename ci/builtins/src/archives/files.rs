//! Work on files in blocking threads, which ends when the step is cancelled.

use std::cell::Cell;
use std::fmt::Display;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use tokio_util::sync::CancellationToken;

use crate::Error;
use crate::confined::{Dir, Metadata};
use crate::glob::{Patterns, Search};

/// The most files, directories and links in an artifact or a cache.
const MAX_ENTRIES: usize = 1_000_000;

/// Paths with their attributes.
pub(super) type Entries = Vec<(PathBuf, Metadata)>;

pub(super) fn failed(cause: impl Display) -> Error {
    Error(cause.to_string())
}

/// Runs `work` on a blocking thread. Dropping the future cancels the token that it gets.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce(&CancellationToken) -> io::Result<T> + Send + 'static,
) -> Result<T, Error> {
    let stop = CancellationToken::new();
    let _guard = stop.clone().drop_guard();
    let result = tokio::task::spawn_blocking(move || work(&stop)).await;
    result.map_err(failed)?.map_err(failed)
}

/// Fails before the entry with this index if there are too many, or if the step was cancelled.
pub(super) fn check_entry(index: usize, stop: &CancellationToken) -> io::Result<()> {
    if index >= MAX_ENTRIES {
        return Err(io::Error::other(format!(
            "there are more than {MAX_ENTRIES} files"
        )));
    } else if stop.is_cancelled() {
        return Err(io::Error::other("the step was cancelled"));
    }
    Ok(())
}

/// Returns all matches of the patterns.
pub(super) async fn find(
    dir: &Dir,
    patterns: &Patterns,
    options: Search,
) -> Result<Entries, Error> {
    let (dir, patterns) = (dir.clone(), patterns.clone());
    blocking(move |stop| {
        let options = Search {
            stop: stop.clone(),
            ..options
        };
        let mut entries = Vec::new();
        patterns.search(&dir, &options, |path, entry| {
            entries.push((path.to_owned(), *entry));
            check_entry(entries.len() - 1, stop)
        })?;
        Ok(entries)
    })
    .await
}

/// Refuses the name of an archive's entry unless it stays below the directory that it is joined to.
pub(super) fn check_name(name: &Path) -> io::Result<()> {
    let is_plain = |it| matches!(it, Component::Normal(_) | Component::CurDir);
    name.components()
        .all(is_plain)
        .then_some(())
        .ok_or_else(|| escapes(name))
}

pub(super) fn escapes(name: &Path) -> io::Error {
    io::Error::other(format!(
        "the archive's entry {name:?} would escape its destination"
    ))
}

/// A reader that fails once the step is cancelled or its budget is spent.
///
/// Archive libraries keep headers in memory, so the budget is small while they read those.
pub(super) struct Guarded<R> {
    inner: R,
    stop: CancellationToken,
    /// The bytes that may still be read; at first unlimited.
    pub(super) budget: Rc<Cell<u64>>,
}

impl<R> Guarded<R> {
    pub(super) fn new(inner: R, stop: &CancellationToken) -> Self {
        Self {
            inner,
            stop: stop.clone(),
            budget: Rc::new(Cell::new(u64::MAX)),
        }
    }
}

impl<R: Read> Read for Guarded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        check_entry(0, &self.stop)?;
        let count = self.inner.read(buffer)?;
        let left = self.budget.get().checked_sub(count as u64);
        self.budget
            .set(left.ok_or_else(|| io::Error::other("the archive's headers are too large"))?);
        Ok(count)
    }
}

impl<R: Seek> Seek for Guarded<R> {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.inner.seek(position)
    }
}

//! The files that the parts of a review did not check.

use std::collections::HashSet;

use review_findings::Gate;
use review_findings::limits::LISTED_SKIPS;
use scan_core::Skipped;
use serde::Serialize;

use crate::review::{Overview, summary};

/// A changed file that one part did not check, or only partly.
#[derive(Debug, Serialize)]
pub struct UncheckedFile {
    /// The name of the part.
    pub part: String,
    /// The path and the reason.
    #[serde(flatten)]
    pub file: Skipped,
    /// Whether somebody accepted that.
    pub accepted: bool,
    /// Whether it was just as unchecked before the pull request, so that it does not block.
    pub preexisting: bool,
}

impl Overview {
    pub(crate) fn unchecked_files(&self) -> Vec<UncheckedFile> {
        let files = self.scans.iter().flat_map(|scan| {
            scan.unchecked().map(move |file| UncheckedFile {
                part: scan.source.clone(),
                file: file.clone(),
                accepted: scan.is_accepted(),
                preexisting: scan.old_gaps.contains(&file.path),
            })
        });
        files.collect()
    }

    /// Counts the files, each once. It is a lower bound if several parts have more than they list.
    pub(crate) fn unchecked_count(&self) -> u64 {
        let listed = self.scans.iter().flat_map(|scan| scan.unchecked());
        let listed: HashSet<_> = listed.map(|file| &file.path).collect();
        self.scans
            .iter()
            .map(|scan| scan.unchecked_count)
            .fold(listed.len() as u64, u64::max)
    }

    /// Returns the counts, as in `0 errors, 1 warning, 0 info; 2 files not checked`.
    pub(crate) fn headline(&self) -> String {
        let levels = summary(&self.open);
        match self.unchecked_count() {
            0 => levels,
            1 => format!("{levels}; 1 file not checked"),
            count => format!("{levels}; {count} files not checked"),
        }
    }

    /// Returns whether a file that the review does not ignore waits to be accepted.
    pub(crate) fn has_blocking_files(&self) -> bool {
        let (Gate::Unchecked(paths), ignored) = (&self.gate, &self.row.settings.ignore.1) else {
            return false;
        };
        paths.len() >= LISTED_SKIPS || paths.iter().any(|path| !ignored.is_match(path))
    }
}

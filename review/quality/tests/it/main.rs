//! Tests of `scan-quality`.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod changes;
mod coverage;
mod history;
mod libraries;

use scan_core::{ChangedFile, TextFile};

/// Returns a change in which an empty text stands for a missing file.
fn change(path: &str, old: &str, new: &str) -> ChangedFile {
    let file = |text: &str| (!text.is_empty()).then(|| TextFile::new(path, text));
    ChangedFile::compare(file(old), file(new))
}

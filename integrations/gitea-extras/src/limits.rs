//! The limits of these routes.

/// The most files in one response of `file-contents`, as in Gitea.
pub(crate) const FILES: usize = 30;

/// The most bytes of encoded content in that response. It fits the largest file that has content.
pub(crate) const FILES_BYTES: usize = 32 << 20;

/// The largest git note, in bytes.
pub(crate) const NOTE_BYTES: u64 = 10 << 20;

/// The most bytes of all `.editorconfig` files that apply to one path.
pub(crate) const EDITORCONFIG_BYTES: u64 = 64 << 10;

/// The most directories in a path whose EditorConfig properties are requested.
pub(crate) const EDITORCONFIG_DEPTH: usize = 256;

/// The longest section name that applies, in bytes, as in the EditorConfig specification.
pub(crate) const SECTION_BYTES: usize = 1024;

/// The repositories that one job deletes, and that one query lists.
pub(crate) const REPOSITORIES_PER_JOB: u32 = 100;

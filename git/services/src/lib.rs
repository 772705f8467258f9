//! What the layers above ask of a repository's objects: its services.
//!
//! Everything is computed from immutable objects, which [`git_pack::Objects`] reads. Nothing here reads
//! refs or knows accounts, a protocol or a frontend. Blocking throughout; what may take long takes a flag that
//! cancels it. Every bound has a name in [`limits`].
//!
//! [`Services`] is all of them; [`CachedServices`] remembers results that never change.
//!
//! * [`archive`] writes tar, tar.gz and zip, as `git archive` does.
//! * [`last_changes`] lists a directory with the commit that changed each entry last; [`log`], [`compare`] and
//!   [`merge_bases`] answer what else is asked of history.
//! * [`diff_trees`], [`diff_file`] and [`write_patch`] say what changed, as `git diff` does. [`visit_changes`] streams
//!   the changes of trees that are too large to list.
//! * [`blame`] says which commit each line of a file is from; [`search`] looks for text in files.
//! * [`merge_commits`] and [`merge_trees`] merge as `git merge-tree` does, [`merge_text`] single texts.
//! * [`integrate`] brings a branch into another in every way that Gitea has; [`cherry_pick`], [`revert`], [`edit_files`]
//!   and [`apply_patch`] make one change. All that is new is made in a [`git_pack::Draft`].
//! * [`languages`] counts how much of a tree is in which; [`changed_files`] classifies the files that differ between two.
//! * [`list_tree`] lists a tree with what is below it, [`signed`] takes a signature out of its object.

mod archive;
mod attributes;
mod blame;
mod cache;
mod cancel;
mod change;
mod diff;
mod history;
mod languages;
pub mod limits;
mod merge;
mod mode;
mod search;
mod services;
mod signed;
mod tree;

pub use archive::{ArchiveError, ArchiveOptions, Format, FormatContext, FormatRef, archive};
pub use attributes::{has_own_lfs_server, is_lfs_path};
pub use blame::{
    BlameError, BlamedLines, IGNORE_REVS_FILE, IgnoreRevsProblem, IgnoredRevisions, blame,
};
pub use cache::Cache;
pub use change::{
    ApplyError, ChangeError, EditError, FileAction, FileEdit, Integrated, Integration, MergeStyle,
    PathText, Picked, apply_patch, cherry_pick, edit_files, integrate, replay_commits, revert,
    set_entries,
};
pub use diff::{
    Algorithm, Change, DiffOptions, FileChange, FileDiff, Hunk, HunkLine, LineKind, LineOptions,
    PatchError, Side, Whitespace, diff_file, diff_text, diff_trees, diff_trees_with_cut,
    rename_source, select_changes, visit_changes, visit_own_changes, word_changes,
    write_binary_patch, write_hunk, write_patch,
};
pub use history::{
    Comparison, LastChange, Link, LogOptions, LogPage, PathCommit, PathLogPage, Range, compare,
    count, last_changes, log, merge_bases, path_log, walk_log,
};
pub use languages::{
    ChangedFile, FileClass, LanguageSize, changed_files, is_generated, language_names, languages,
};
pub use merge::{
    Conflict, ConflictKind, ConflictStyle, Labels, MergeOptions, MergedPart, MergedText,
    MergedTree, TextOptions, Unmerged, Version, merge_commits, merge_parts, merge_text,
    merge_trees,
};
pub use mode::Mode;
pub use search::{Found, FoundLine, SearchError, SearchOptions, search};
pub use services::{CachedServices, Services};
pub use signed::{Signed, signed};
pub use tree::{PathEntry, TreeListing, list_tree};

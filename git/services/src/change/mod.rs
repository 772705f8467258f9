//! Changes without a working tree: files written, patches applied, branches merged, commits put elsewhere.
//!
//! Everything new is made in a [`Draft`](git_pack::Draft), which whoever asked pushes, or forgets. Nothing here
//! moves a ref.

mod editor;
mod files;
mod hunks;
mod integrate;
mod patch;
mod pick;

use git_pack::{DraftError, ReadError};

pub use files::{EditError, FileAction, FileEdit, PathText, edit_files, set_entries};
pub use integrate::{Integrated, Integration, MergeStyle, integrate, replay_commits};
pub use patch::{ApplyError, apply_patch};
pub use pick::{Picked, cherry_pick, revert};

/// Why a change cannot be made at all.
#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    /// An object is missing or damaged, or nobody waits any more.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A new object was not made.
    #[error(transparent)]
    Draft(#[from] DraftError),
    /// The histories never were one.
    #[error("the commits have no common ancestor")]
    Unrelated,
    /// More paths differ than are looked at.
    #[error("more than {limit} paths differ: merge in a working copy and push the result")]
    TooManyPaths {
        /// The most that are looked at.
        limit: usize,
    },
    /// Directories are nested too deep.
    #[error("directories are nested more than {limit} deep")]
    TooDeep {
        /// The deepest that is looked at.
        limit: usize,
    },
    /// More commits than are rewritten at once.
    #[error("there are more than {limit} commits: rebase in a working copy and push the result")]
    TooManyCommits {
        /// The most that are rewritten.
        limit: usize,
    },
}

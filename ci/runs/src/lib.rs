//! The use cases on runs that the pages and both REST APIs share: lists, attempts, changes by a viewer,
//! and downloads of logs.
//!
//! The tables belong to `ci-engine` and `ci-logs`. The caller checks that the viewer may read a
//! repository's runs, or for a [`Command`] that the viewer may change them.

mod accounts;
mod attempt;
mod control;
mod downloads;
mod failure;
mod list;
mod log_archive;
mod sections;
mod state;

pub use accounts::{Accounts, actors, load_accounts};
pub use attempt::Attempt;
pub use control::{COMMENT_CHARS, Command, Control, Pending};
pub use downloads::LogDownloads;
pub use failure::failing_lines;
pub use list::{JobSet, Lists, RunFilter, Within, comparable};
pub use sections::{Section, sections};
pub use state::State;

//! Routes that change a repository's content: files, patches, merges, branches and tags.
//!
//! Every change takes the same path as a push and needs the same permission.

pub(super) mod branches;
mod caller;
pub(super) mod files;
pub(super) mod merge;
mod options;
pub(super) mod patch;
mod response;
pub(super) mod tags;
pub(super) mod upstream;

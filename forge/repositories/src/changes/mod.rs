//! The use cases that change a repository's content. Every change takes the same path as a push.

mod files;
mod identity;
mod merge;
mod upstream;

pub use files::{commit_files, decode_base64};
pub use identity::{custom_signature, own_signature};
pub use merge::{BranchMerge, merge_branch};
pub use upstream::{ForkSync, SyncKind, sync_fork};

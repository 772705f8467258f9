//! Questions about commits: which came last, which are on one side only, which both sides share.

mod bases;
mod compare;
mod last;
mod log;
mod painted;
mod queue;
mod range;
mod walk;

pub use bases::merge_bases;
pub(crate) use bases::merge_bases_of;
pub use compare::{Comparison, compare};
pub use last::{LastChange, last_changes};
pub use log::{LogOptions, LogPage, PathCommit, PathLogPage, count, log, path_log, walk_log};
pub(crate) use queue::ByTime;
pub use range::{Link, Range};

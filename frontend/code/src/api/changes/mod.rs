//! Changes by REST instead of a push: files written and deleted, patches, branches brought up to date.
//!
//! Whatever is made here goes the way of a push, by the same right.

mod branches;
mod caller;
mod files;
mod merge;
mod options;
mod patch;
mod response;
mod tags;
mod upstream;

pub(super) use branches::{create as create_branch, delete as delete_branch};
pub(super) use caller::Caller;
pub(super) use files::{change_many, create, delete, update};
pub(super) use merge::merge;
pub(super) use options::initial_commit;
pub(super) use patch::apply;
pub(super) use tags::{create as create_tag, delete as delete_tag};
pub(super) use upstream::merge_upstream;

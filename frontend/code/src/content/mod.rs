//! What is in a repository, for REST and pages alike: revisions, files, changes, archives.

mod archive;
mod changes;
mod new_commit;
mod patch;
mod raw;
mod revision;
mod text;

pub(crate) use archive::{Asked, archive};
pub(crate) use changes::{Changes, patch, tree_before};
pub(crate) use new_commit::{NewCommit, branch_name, now, signature};
pub(crate) use patch::{CommitPatch, PatchForm};
pub(crate) use raw::{RawFile, is_text};
pub(crate) use revision::{Revision, resolve, resolve_text};
pub(crate) use text::truncate_lossy;

//! Repository content, shared by the REST routes and the pages: revisions, files, diffs and
//! archives.

mod archive;
mod bounded_buffer;
mod changes;
mod new_commit;
mod patch;
mod raw;
mod revision;
mod truncate;

pub(crate) use archive::{ArchiveRequest, stream_archive};
pub(crate) use bounded_buffer::BoundedBuffer;
pub(crate) use changes::{Changes, format_diff, parent_tree};
pub(crate) use new_commit::{NewCommit, branch_name, now, signature};
pub(crate) use patch::{CommitPatch, PatchFormat};
pub(crate) use raw::{RawFile, is_text};
pub(crate) use revision::{Revision, resolve_or_default, resolve_revision};
pub(crate) use truncate::truncate_lossy;

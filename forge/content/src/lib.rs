//! Repository content for REST routes, pages and jobs: revisions, files, diffs, archives, signatures and
//! the models of commits. It has no routes.

mod archive;
mod attribution;
mod branches;
mod cache;
mod changes;
mod config_files;
pub mod limits;
mod model;
mod patch;
mod raw;
mod reader;
mod revision;
mod signatures;
mod tags;
mod text;
mod tree;

pub use archive::{ArchiveError, ArchiveRequest, stream_archive};
pub use attribution::{Accounts, attribute_commits, attribute_tips};
pub use branches::{create_branch, delete_branch};
pub use cache::{ByWeight, SizedCache, Weight, clear_caches, sized_cache};
pub use changes::{format_diff, format_diff_as, parent_tree};
pub use config_files::CONFIG_DIRECTORIES;
pub use model::branch::BranchCommit;
pub use model::commit::{Commit, CommitDetails, CommitUser, RepoUrls};
pub use model::contents::Contents;
pub use model::file_commit::FileCommit;
pub use model::verification::Verification;
pub use patch::{CommitPatch, PatchFormat};
pub use raw::{Download, RawFile, is_text};
pub use reader::{ContentsDetails, PathContents, read_base64, read_file, read_path};
pub use revision::{Expected, RefKind, Revision, RevisionError, resolve_commit, unambiguous_name};
pub use signatures::CommitSignatures;
pub use tags::{tags_newest_first, version_key};
pub use text::{read_decoded, read_decoded_commit, read_text, short_id, truncate_lossy};
pub use tree::{TreeNode, blob_size, decode_path, read_blob, read_pointer, read_submodule_urls};

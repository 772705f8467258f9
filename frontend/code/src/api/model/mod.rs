//! Response bodies, as in Gitea's API description.

mod branch;
mod commit;
mod key;
mod object;
mod tag;
mod verification;

pub(super) use branch::Branch;
pub use branch::BranchCommit;
pub use commit::{Commit, CommitDetails, RepoUrls};
pub(super) use commit::{CommitMeta, CommitUser, Comparison, format_date};
pub(super) use frontend_core::api::repository::{Permission, Repository, describe, describe_all};
pub(super) use key::DeployKey;
pub use object::Contents;
pub(super) use object::{AnnotatedTag, Blob, ContentLinks, GitObject, Reference, Tree, TreeEntry};
pub(super) use tag::{Tag, TagCommit};
pub(super) use verification::PayloadUser;
pub use verification::Verification;

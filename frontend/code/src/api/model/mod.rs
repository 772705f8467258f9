//! The shapes of answers, after Gitea's published description of its API.

mod branch;
mod commit;
mod key;
mod object;
mod tag;

pub(super) use branch::{Branch, BranchCommit};
pub(super) use commit::{
    Addresses, Commit, CommitMeta, CommitUser, Comparison, Verification, date,
};
pub(super) use frontend_core::api::repository::{Permission, Repository, describe, describe_all};
pub(super) use key::DeployKey;
pub(super) use object::{
    AnnotatedTag, Blob, ContentLinks, Contents, Reference, Target, Tree, TreeEntry,
};
pub(super) use tag::{Tag, TagCommit};

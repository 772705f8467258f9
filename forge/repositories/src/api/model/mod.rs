//! Response bodies, as in Gitea's API description.

mod branch;
mod comparison;
mod key;
mod object;
mod tag;

pub(super) use branch::Branch;
pub(super) use comparison::Comparison;
pub(super) use frontend_core::api::repository::{Permission, Repository, describe, describe_all};
pub(super) use key::DeployKey;
pub(super) use object::{AnnotatedTag, Blob, GitObject, Reference, Tree, TreeEntry};
pub(super) use tag::{Tag, TagCommit};

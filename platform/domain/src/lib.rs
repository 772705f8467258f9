//! What the forge does, whoever asks and over whatever protocol: accounts,
//! tokens, keys, repositories and who may do what with them.
//!
//! Metadata lives in SQL behind [`storage_node_api::Metadata`]; refs and packs live in the
//! repository's group behind [`storage_node_api::Order`]. A fact has one home: SQL names
//! a repository and says who may see it, its group holds HEAD and all refs. What
//! spans both is written as a small state that [`Repositories::reconcile`]
//! finishes after a crash.
//!
//! [`authorize`] is the one function that decides about access, and every
//! protocol calls it.
//!
//! Not here: HTTP, git's protocol, pages, and anything that knows how storage
//! is done.

pub mod accounts;
pub mod allow_lists;
pub mod apps;
pub mod audit;
pub mod automations;
pub mod avatars;
pub mod commit_copies;
mod forge;
pub mod gpg_keys;
mod guarded;
mod id;
mod jobs;
pub mod keys;
mod last_used;
mod leases;
pub mod lfs;
pub mod limits;
mod live;
pub mod name_bindings;
pub mod name_history;
mod object_changed;
pub mod organizations;
pub mod permissions;
pub mod policy;
pub mod properties;
pub mod protection;
pub mod published;
mod push_certificates;
pub mod quotas;
pub mod repositories;
mod schema;
mod search;
pub mod secrets;
pub mod site_policy;
pub mod social;
pub mod statuses;
#[cfg(test)]
mod testing;
pub mod tokens;
pub mod two_factor;

pub use accounts::{Accounts, PasswordCost, User};
pub use forge::Forge;
pub use id::{AccountId, KeyId, LockId, RepositoryKey, TeamId, TokenId};
pub use keys::Keys;
pub use leases::Leases;
pub use lfs::Lfs;
pub use live::Live;
pub use object_changed::ObjectChanged;
pub use organizations::Organizations;
pub use permissions::{Access, Action, Namespace, Unit, Viewer, authorize};
pub use platform_db::{CommitError, Commits, DbError, Failure, Page, Slice, read_only};
pub use push_certificates::{NewPushCertificate, PushCertificate, PushCertificates};
pub use repositories::{Repositories, Repository};
pub use schema::migrations;
pub use tokens::{Scopes, Tokens};

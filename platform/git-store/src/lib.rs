//! Git repositories on the storage tier: the pack cache, read-only views, pushes and commits
//! that the server makes. No HTTP.
//!
//! Packs are read from a cache directory in which each repository has git's own layout, so any
//! git tool can inspect it. Refs are cached by version. A push is indexed in quarantine while
//! its bytes stream to storage, and becomes visible with one commit in the repository's group.

mod alternate;
mod borrowed;
mod bounded_buffer;
mod cache;
mod commit_writer;
mod config;
mod edited_files;
mod empty;
mod error_chain;
mod head;
pub mod limits;
mod maintenance;
mod metrics;
mod name_cache;
mod pack_store;
mod purge;
mod push;
mod refs;
mod refs_prefetch;
mod reorder_buffer;
mod site_signer;
mod stage;
mod storage_repository;
mod store;
mod view;

pub use borrowed::{Borrowed, pack_objects};
pub use bounded_buffer::BoundedBuffer;
pub use cache::{CacheError, PackCache};
pub use commit_writer::{
    Change, Changes, CommitWriteError, CommitWriter, EditContext, RefUpdate, WriteAdmission,
};
pub use config::Config;
pub use edited_files::{EditedFiles, LfsFile};
pub use empty::EmptyRepository;
pub use error_chain::error_chain;
pub use maintenance::{Extent, MaintenanceRequest, RefLog};
pub use metrics::Metrics;
pub use name_cache::{CachedName, NameCache};
pub use purge::{DropError, Reach, Selection};
pub use push::{
    Authorization, BranchDelegation, CheckError, Confirmation, FirstPush, IncomingPush, NewCommit,
    NewCommits, NewCommitsError, PushCheck, PushMethod, PushOrigin, PushSummary, Verdict, decline,
    is_checked_ref, is_fast_forward,
};
pub use refs_prefetch::RefsPrefetch;
pub use site_signer::SiteSigner;
pub use storage_repository::StorageRepository;
pub use store::GitStore;
pub use view::{View, ViewError};

/// The option that marks a push by a token for chosen repositories. What follows from such a push must
/// stay in its repository.
pub const CONFINED_PUSH: &str = "devflow.confined";

//! Storing and committing a push.
//!
//! The pack streams to storage while it is indexed in quarantine. Once everything is durable and
//! the pusher's permission has been rechecked, one Raft entry makes the pack, the refs and the
//! event visible.
//!
//! If a garbage collection cycle or a cluster map change invalidated the upload, the quarantined
//! files are stored and committed again. If a proposal's outcome is unknown, it is repeated under
//! the same request id. If maintenance pruned objects since the connectivity check, the check is
//! repeated.

mod audit;
mod authorization;
mod checks;
mod commit;
mod confirmation;
mod delegation;
mod first;
mod new_commits;
mod new_history;
mod overrides;
mod propose;
mod recheck;
mod repair;
mod session;
mod signed;
mod summary;

pub use audit::is_fast_forward;
pub use authorization::Authorization;
pub use checks::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};
pub use commit::decline;
pub use confirmation::Confirmation;
pub use delegation::BranchDelegation;
pub(super) use delegation::DelegatedPush;
pub use first::FirstPush;
pub use new_commits::{NewCommit, NewCommits, NewCommitsError};
pub use new_history::is_checked_ref;
pub(super) use session::{PushContext, StoragePush};
pub use summary::{PushMethod, PushSummary};

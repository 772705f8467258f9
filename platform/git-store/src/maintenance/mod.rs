//! Repository maintenance: consolidates many small packs into a few.
//!
//! Maintenance is queued when a repository with many packs is opened, so there is no scan and
//! unused repositories cost nothing. Any frontend may run it. It works on hard links to the cached
//! packs, makes the new packs durable, and commits one Raft entry that swaps them for the old ones.
//! Nothing is visible before that, and an interrupted run leaves only temporary files.
//!
//! Each run rebuilds the derived files (commit-graph, bitmaps) and publishes them for all
//! frontends. They are also rebuilt without repacking when they cover too few objects.
//!
//! A lease prevents duplicate work, except for a purge. Safety does not depend on
//! it but on the entry's own precondition. Objects are pruned once they have been unreachable for
//! the configured time, or immediately by a purge.
//!
//! Pack selection and repacking are in `git-pack`; the precondition is in `storage-node-machine`.

mod derived;
mod drop;
mod error;
mod former_tips;
mod maintainer;
mod publish;
mod queue;
mod replace;
mod scratch;
mod task;

pub use former_tips::RefLog;
pub(crate) use queue::MaintenanceQueue;
pub use queue::{Extent, MaintenanceRequest};

//! Maintenance of repositories of the storage tier: many small packs become few.
//!
//! Whoever opens a repository with many packs asks for it, so nothing has to look for work: what
//! nobody opens costs nobody anything. Any frontend may do it. It works on a copy of the cached
//! packs (hard links), makes what comes durable, and commits one entry that puts it in the place of
//! what goes. Until then nothing is visible, and whatever is left of it goes with the process.
//!
//! What makes answers cheaper (commit-graph, bitmaps) is made anew each time and listed beside the
//! packs for all frontends, and also where the packs are well as they are and it covers too little.
//!
//! A lease keeps two frontends from doing the same, unless something is to be dropped; what keeps them from harm is the entry's own
//! guard. Objects are dropped when nothing has reached them for as long as the configuration says, or
//! at once when somebody asks for it.
//!
//! Not here: which packs to take, how they are made (`git-pack`), and what guards the entry
//! (`storage-node-machine`).

mod derived;
mod error;
mod maintainer;
mod queue;
mod replace;
mod scratch;
mod share;
mod task;

pub(crate) use queue::MaintenanceQueue;
pub use queue::{Extent, MaintenanceRequest};

//! Git objects: packs received, read, walked and answered with.
//!
//! This crate is the only one that knows how git stores objects. Above it are the
//! protocol and the servers; below it are files. It knows no refs, no protocol and no
//! network, and keeps no state besides caches: what it derives (edges, reachability, git's own artefacts) can be deleted at
//! any time. Blocking throughout; long operations take a flag that cancels them and tell
//! their progress.
//!
//! * [`Objects`] reads: packs, loose objects, alternates.
//! * [`History`] reads commits for walks, from the commit-graph where it covers them.
//! * [`receive`] takes a pack in, as `git index-pack --stdin --fix-thin --strict` does.
//! * [`check_connected`] says whether new refs lead only to what is there.
//! * [`plan`] and [`Plan::write`] answer a fetch, as `git pack-objects --stdout` does.
//! * [`Holders`] finds everything that holds an object, reachable or not.
//! * [`recover`] collects the objects that a repository has lost.
//! * [`Draft`] makes new objects: what merges and edits store, by way of a push.
//! * [`all_wants_reach_common`] and [`shallow_boundary`] answer what a negotiation asks of
//!   history.
//!
//! * [`Maintenance`] consolidates packs and writes commit-graph, bitmaps and multi-pack-index,
//!   as `git repack` and `git commit-graph` do.

mod bitmap;
mod blocks;
mod connectivity;
mod defect;
mod derived;
mod draft;
mod edges;
mod entry;
mod filter;
mod fsck;
mod hashing;
mod history;
mod holders;
mod id_map;
mod kind;
mod maintain;
mod objects;
mod parse;
mod patterns;
mod plan;
mod progress;
mod reachability;
mod receive;
mod recover;
mod repack;
mod resolve;
mod sorted_ids;
mod staging;

pub use connectivity::{
    ConnectivityError, MAX_TREE_PATHS, TooManyPaths, check_connected, check_connected_and_paths,
    check_tree_paths,
};
pub use defect::Defect;
pub use derived::{ChangedPath, ChangedPaths};
pub use draft::{CommitSigner, Draft, DraftError, DraftPack};
pub use filter::Filter;
pub use fsck::submodules::{Submodule, submodules};
pub use fsck::{FsckPolicy, FsckProblem, FsckWarning, Severity, UnknownCheck};
pub use history::{
    Depth, History, Links, ShallowChange, ShallowError, all_wants_reach_common, shallow_boundary,
};
pub use holders::{Holders, blobs_at_path, read_small_blobs};
pub use kind::Kind;
pub use maintain::{
    Consolidate, MaintainError, MaintainOptions, Maintained, Maintenance, NoBitmaps,
};
pub use objects::{
    Arrival, ArrivingPack, Header, Object, Objects, OpenError, ReadError, TreeLimit,
};
pub use parse::{Commit, MalformedTree, RawEntries, RawEntry, Signature, Tag, TreeEntry};
pub use patterns::{Glob, SparsePatterns};
pub use plan::{
    PackOptions, Plan, PlanError, Selection, StoredPack, WriteError, Written, answering,
    bundle_header, not_reached, offloadable_packs, plan,
};
pub use progress::{NoProgress, Progress};
pub use reachability::Reachability;
pub use receive::{Bases, ReceiveError, ReceiveOptions, ReceivedPack, receive};
pub use recover::{RecoverError, Recovered, recover};
pub use repack::{DeltaOptions, Islands, Repacked, geometric_split};

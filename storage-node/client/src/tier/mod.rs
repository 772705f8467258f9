//! The storage tier as one thing: [`Client`] makes content, order and facts out
//! of a set of nodes, in place or remote.
//!
//! It knows the cluster map, finds leaders and near replicas, and tries again
//! what is safe to try again. What it keeps true:
//! - A put returns only when every chunk is held by a quorum of distinct
//!   failure domains, with the receipts as the nodes gave them.
//! - No bytes of a remote node are returned that are not what their id says.
//! - Once an attempt of a write had an unknown effect, the write ends with the
//!   group's answer or with an unknown effect, never with "nothing happened".
//! - Nothing waits for ever: each call to a node has a limit, and so has the
//!   whole.
//!
//! The decisions are pure (`quorum`, `search`, `attempts`); the rest feeds
//! them with answers. Not here: how a node is reached ([`Links`] says which
//! node to speak to), and what a node does.

mod attempts;
mod calls;
mod client;
mod commit;
mod config;
mod content;
mod dump;
mod erase;
mod get;
mod latency;
mod leases;
mod links;
mod map;
mod metadata;
mod order;
mod pace;
mod positions;
mod put;
mod quorum;
mod read;
mod scoped;
mod search;
#[cfg(test)]
mod tests;
mod underway;
mod versions;
mod watch;
mod windows;

pub use client::Client;
pub use config::{Checked, Config, ConfigError};
pub use erase::{UnfinishedErasures, poll_erasure};
pub use links::{InPlace, Links, NoPeers};
pub use scoped::ScopedReads;
pub use versions::{OlderRelease, check_versions};

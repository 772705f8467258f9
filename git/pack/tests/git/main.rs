//! Against real git: packs made by git are received, packs made here are indexed by git.

#![expect(clippy::unwrap_used, reason = "these are tests")]

mod clone;
mod commit_graph;
mod connectivity;
mod damage;
mod fetch;
mod fixture;
mod fsck;
mod fsck_policy;
mod histories;
mod maintain;
mod offload;
mod packs;
mod partial;
mod purge;
mod reading;
mod receive;
mod shallow;
mod unfolding;
mod updates;

//! The services compared with git itself.

#![expect(clippy::unwrap_used, reason = "a test ends at the first surprise")]

mod archive;
mod blame;
mod changes;
mod counts;
mod diff;
mod export_subst;
mod fixture;
mod follow;
mod histories;
mod history;
mod ignore_revs;
mod languages;
mod merge;
mod merges;
mod patches;
mod search;
mod unfolding;
mod worlds;

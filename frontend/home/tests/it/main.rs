//! The home pages, social features and activity of a whole forge in memory.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod activity;
mod design_system;
mod harness;
mod in_place;
mod pages;
mod social;

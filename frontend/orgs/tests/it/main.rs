//! Organisations, teams, collaborators and transfers through REST, git, LFS and the pages.

#![expect(clippy::unwrap_used, reason = "a test may fail by panicking")]

mod automations;
mod handover;
mod harness;
mod invitations;
mod pages;
mod protocols;
mod rest;
mod service_accounts;
mod transfers;
mod two_factor;

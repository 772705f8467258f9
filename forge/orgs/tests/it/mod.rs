//! Organisations, teams, collaborators and transfers through REST, git, LFS and the pages.

mod automations;
mod handover;
mod harness;
mod invitations;
mod pages;
mod properties;
mod protocols;
mod rest;
mod service_accounts;
mod transfers;
mod two_factor;

//! Administration, the audit log and quotas, tested over HTTP on in-memory storage.

mod audit;
mod audit_stream;
mod bound_names;
mod events;
mod git_events;
mod harness;
mod large_accounts;
mod membership;
mod pages;
mod policies;
mod quotas;
mod reclaim;
mod reserved_names;
mod rest;

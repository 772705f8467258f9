//! A whole forge in memory for the tests of features, with an HTTP client and helpers for real git.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

pub mod api;
pub mod automations;
mod browser;
mod database;
pub mod forge;
pub mod git;
pub mod gitea;
pub mod gpg;
pub mod http;
pub mod metrics;
pub mod openapi;
pub mod pulls;
mod queries;
pub mod region;
pub mod script;
mod server;
pub mod smtp;
mod tables;
pub mod two_factor;

pub use browser::Browser;
pub use forge::{PASSWORD, Server, TestForge, manual_clock};
pub use http::{Request, Response};
pub use platform_postgres::testing::storage;
pub use queries::QueryLog;
pub use tables::Tables;

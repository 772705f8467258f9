//! GitHub's REST routes of accounts.

mod access;
mod hooks;
mod organizations;
mod support;
mod users;

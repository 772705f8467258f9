//! GitHub's REST routes of accounts.

mod access;
mod apps;
mod hooks;
mod organizations;
mod roles;
mod support;
mod users;

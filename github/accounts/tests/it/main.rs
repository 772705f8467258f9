//! GitHub's REST routes of accounts.

mod access;
mod organizations;
mod support;
mod users;

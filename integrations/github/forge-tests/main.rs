//! The tests below `integrations/github/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../accounts/tests/it/mod.rs"]
mod github_accounts;
#[path = "../actions/tests/it/mod.rs"]
mod github_actions;
#[path = "../core/tests/it/mod.rs"]
mod github_core;
#[path = "../graphql/tests/it/mod.rs"]
mod github_graphql;
#[path = "../issues/tests/it/mod.rs"]
mod github_issues;
#[path = "../repositories/tests/it/mod.rs"]
mod github_repositories;

//! The tests below `forge/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../accounts/tests/it/mod.rs"]
mod frontend_accounts;
#[path = "../admin/tests/it/mod.rs"]
mod frontend_admin;
#[path = "../home/tests/it/mod.rs"]
mod frontend_home;
#[path = "../manual/tests/it/mod.rs"]
mod frontend_manual;
#[path = "../oauth/tests/it/mod.rs"]
mod frontend_oauth;
#[path = "../orgs/tests/it/mod.rs"]
mod frontend_orgs;
#[path = "../passkeys/tests/it/mod.rs"]
mod frontend_passkeys;
#[path = "../purge/tests/it/mod.rs"]
mod frontend_purge;
#[path = "../ref-history/tests/it/mod.rs"]
mod frontend_ref_history;
#[path = "../releases/tests/it/mod.rs"]
mod frontend_releases;
#[path = "../rendered-diff/tests/it/mod.rs"]
mod frontend_rendered_diff;
#[path = "../scim/tests/it/mod.rs"]
mod frontend_scim;
#[path = "../sso/tests/it/mod.rs"]
mod frontend_sso;
#[path = "../wiki/tests/it/mod.rs"]
mod frontend_wiki;

//! The tests below `integrations/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../ci-triggers/tests/it/mod.rs"]
mod ci_triggers;
#[path = "../backups/tests/it/mod.rs"]
mod integrations_backups;
#[path = "../devflow/tests/it/mod.rs"]
mod integrations_devflow;
#[path = "../gitea-extras/tests/it/mod.rs"]
mod integrations_gitea;
#[path = "../import/tests/it/mod.rs"]
mod integrations_import;
#[path = "../mcp/tests/it/mod.rs"]
mod integrations_mcp;
#[path = "../mirrors/tests/it/mod.rs"]
mod integrations_mirrors;
#[path = "../webhooks/tests/it/mod.rs"]
mod integrations_webhooks;
#[path = "../notifications/tests/it/mod.rs"]
mod tracker_notifications;

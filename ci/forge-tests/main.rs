//! The tests below `ci/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../actions/tests/it/mod.rs"]
mod ci_actions;
#[path = "../artifacts/tests/it/mod.rs"]
mod ci_artifacts;
#[path = "../dispatch/tests/it/mod.rs"]
mod ci_dispatch;
#[path = "../engine/tests/it/mod.rs"]
mod ci_engine;
#[path = "../logs/tests/it/mod.rs"]
mod ci_logs;
#[path = "../settings/tests/it/mod.rs"]
mod ci_settings;
#[path = "../web/tests/it/mod.rs"]
mod ci_web;

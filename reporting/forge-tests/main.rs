//! The tests below `reporting/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../insights/tests/it/mod.rs"]
mod reporting_insights;
#[path = "../monitoring/tests/it/mod.rs"]
mod reporting_monitoring;

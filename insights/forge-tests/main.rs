//! The tests below `insights/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../charts/tests/it/mod.rs"]
mod reporting_insights;
#[path = "../monitoring/tests/it/mod.rs"]
mod reporting_monitoring;
#[path = "../search-code/tests/it/mod.rs"]
mod search_code;
#[path = "../search-navigation/tests/it/mod.rs"]
mod search_navigation;
#[path = "../search-pages/tests/it/mod.rs"]
mod search_pages;

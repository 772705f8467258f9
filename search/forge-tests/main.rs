//! The tests below `search/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../code/tests/it/mod.rs"]
mod search_code;
#[path = "../navigation/tests/it/mod.rs"]
mod search_navigation;
#[path = "../pages/tests/it/mod.rs"]
mod search_pages;

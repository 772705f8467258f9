//! The tests below `tracker/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../api/tests/it/mod.rs"]
mod tracker_api;
#[path = "../boards/tests/it/mod.rs"]
mod tracker_boards;
#[path = "../core/tests/it/mod.rs"]
mod tracker_core;
#[path = "../live/tests/it/mod.rs"]
mod tracker_live;
#[path = "../pages/tests/it/mod.rs"]
mod tracker_pages;
#[path = "../time/tests/it/mod.rs"]
mod tracker_time;

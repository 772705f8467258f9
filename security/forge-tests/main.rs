//! The tests below `security/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../dashboard/tests/it/mod.rs"]
mod review_dashboard;
#[path = "../dependencies/tests/it/mod.rs"]
mod review_dependencies;
#[path = "../images/tests/it/mod.rs"]
mod review_images;
#[path = "../sarif/tests/it/mod.rs"]
mod review_sarif;
#[path = "../scanners/tests/it/mod.rs"]
mod review_security;

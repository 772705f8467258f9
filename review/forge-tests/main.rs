//! The tests below `review/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../analysis/tests/it/mod.rs"]
mod review_analysis;
#[path = "../dashboard/tests/it/mod.rs"]
mod review_dashboard;
#[path = "../dependencies/tests/it/mod.rs"]
mod review_dependencies;
#[path = "../findings/tests/it/mod.rs"]
mod review_findings;
#[path = "../images/tests/it/mod.rs"]
mod review_images;
#[path = "../merge/tests/it/mod.rs"]
mod review_merge;
#[path = "../pages/tests/it/mod.rs"]
mod review_pages;
#[path = "../protection/tests/it/mod.rs"]
mod review_protection;
#[path = "../pulls/tests/it/mod.rs"]
mod review_pulls;
#[path = "../reviews/tests/it/mod.rs"]
mod review_reviews;
#[path = "../sarif/tests/it/mod.rs"]
mod review_sarif;
#[path = "../security/tests/it/mod.rs"]
mod review_security;
#[path = "../suggestions/tests/it/mod.rs"]
mod review_suggestions;

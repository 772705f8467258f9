//! The tests below `review/` that start a forge. They share this binary, so that the forge is linked once.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

#[path = "../analysis/tests/it/mod.rs"]
mod review_analysis;
#[path = "../findings/tests/it/mod.rs"]
mod review_findings;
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
#[path = "../suggestions/tests/it/mod.rs"]
mod review_suggestions;

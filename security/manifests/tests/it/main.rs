//! Tests of lockfiles, advisories, licences and bills of materials.

#![expect(clippy::unwrap_used, reason = "a test fails at the first error")]

mod advisories;
mod fuzz;
mod lockfiles;
mod manifests;
mod ratings;
mod risks;
mod updates;

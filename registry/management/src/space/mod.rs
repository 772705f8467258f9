//! The space that owners and packages take, and getting back that of deleted versions.
//!
//! An owner's figures depend only on that owner's packages. Only the list of owners, which is for site
//! administrators, compares content between them.

pub(crate) mod api;
mod list;
mod measure;
pub(crate) mod pages;
mod reclaim;

pub(crate) use measure::{MeasureSpace, OWNED_ROWS};
pub(crate) use reclaim::Reclaim;

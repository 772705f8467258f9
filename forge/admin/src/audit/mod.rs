//! Searching, exporting and streaming the audit log, in REST and on pages.

pub(crate) mod api;
mod export;
mod model;
pub(crate) mod page;
mod query;
pub(crate) mod stream;

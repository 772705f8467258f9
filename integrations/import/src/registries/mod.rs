//! Imports of another registry's hosted content.
//!
//! An import is a row for an owner and a source, and a row for each item that the source lists. The
//! items are at once the queue of work, the report, and the record of what earlier runs copied.

pub(crate) mod api;
mod batch;
mod compare;
mod copy;
mod items;
pub(crate) mod job;
mod layout;
mod model;
pub(crate) mod pages;
pub(crate) mod schema;
mod start;
mod statements;

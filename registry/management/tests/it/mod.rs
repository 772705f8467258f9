//! Tests through the HTTP interface.

mod api;
pub(crate) mod harness;
mod linking;
mod pages;
mod registries;
mod space;
mod storage;

//! Tests through the HTTP interface.

mod api;
pub(crate) mod harness;
mod linking;
mod pages;
mod registries;
pub(crate) mod set_up;
mod space;
mod storage;

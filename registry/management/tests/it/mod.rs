//! Tests through the HTTP interface.

mod api;
mod harness;
mod linking;
mod pages;
mod registries;
mod storage;

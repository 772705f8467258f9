//! The container registry, tested over HTTP on in-memory storage.

#![allow(clippy::unwrap_used, reason = "a test fails at the first error")]

mod auth;
mod bad_input;
mod collection;
mod harness;
mod image;
mod lists;
mod manifests;
mod mirror;
mod pages;
mod skopeo;
mod storage;
mod uploads;

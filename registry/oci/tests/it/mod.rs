//! The container registry, tested over HTTP on in-memory storage.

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

//! Integration tests.

mod docker;
mod kubernetes;
mod local;
mod support;

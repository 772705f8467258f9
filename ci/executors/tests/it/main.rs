//! Integration tests.

mod local;
mod support;

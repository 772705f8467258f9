//! Integration tests.

mod files;
mod retry;

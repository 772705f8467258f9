//! Integration tests.

mod job;

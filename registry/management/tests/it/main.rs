//! Tests through the HTTP interface.

mod registries;

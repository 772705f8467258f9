//! Tests through the HTTP interface.

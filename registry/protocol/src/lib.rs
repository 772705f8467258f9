//! Serving package types.

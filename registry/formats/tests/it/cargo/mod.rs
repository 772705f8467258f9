//! Cargo packages.

//! Helm packages.

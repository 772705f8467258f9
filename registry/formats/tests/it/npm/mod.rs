//! npm packages.

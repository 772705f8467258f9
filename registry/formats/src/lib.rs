//! Package types.

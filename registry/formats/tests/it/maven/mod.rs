//! Maven packages.

//! Fixed limits. Those that an operator may change are settings.

/// The most bytes of a form that a page sends.
pub const FORM_BYTES: usize = 16 << 10;

//! Fixed limits. Those that an operator may change are settings.

/// The default size limit of a submitted form.
pub const FORM_BYTES: usize = 16 << 10;

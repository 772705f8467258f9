//! Fixed limits. Limits that an operator may change are settings.

/// The size limit of a form with a whole body. Percent-encoding makes a character up to 12 bytes.
pub(crate) const TEXT_FORM_BYTES: usize = 1 << 20;

/// The versions of a text on one page.
pub(crate) const VERSIONS_PER_PAGE: u32 = 10;

/// The repositories that the form for a transfer suggests.
pub(crate) const SUGGESTED_REPOSITORIES: domain::Slice = domain::Slice {
    limit: 200,
    offset: 0,
};

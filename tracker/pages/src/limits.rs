//! The limits of the pages.

use domain::Slice;

/// The size limit of a form with a whole body. Percent-encoding makes a character up to 12 bytes.
pub(crate) const TEXT_FORM_BYTES: usize = 1 << 20;
/// The entries of a timeline that are loaded at once.
pub(crate) const TIMELINE_PIECE: u32 = 50;
/// The most qualifiers of a search.
pub(crate) const QUALIFIERS: usize = 30;
/// The accounts and milestones that a menu offers.
pub(crate) const MENU: Slice = Slice {
    limit: 500,
    offset: 0,
};
/// The related issues of one kind that the side bar lists.
pub(crate) const RELATED: Slice = Slice {
    limit: tracker_core::limits::RELATIONS as u32,
    offset: 0,
};
/// The versions of a text on one page.
pub(crate) const VERSIONS_PER_PAGE: u32 = 10;

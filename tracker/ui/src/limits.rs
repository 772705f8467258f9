//! Fixed limits. Limits that an operator may change are settings.

use domain::Slice;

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

/// The most rows in each list of the dashboard.
pub(crate) const DASHBOARD_ROWS: u32 = 5;

//! The limits of the REST routes. Those of the data are in `tracker_core::limits`.

/// The size of a page of an issue's comments without `limit`. Gitea's clients expect all of them.
pub(crate) const UNPAGED_COMMENTS: u32 = 300;
/// The most names in one field or query parameter.
pub(crate) const NAMES: usize = 100;

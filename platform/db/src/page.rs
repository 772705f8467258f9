use storage_node_api::metadata::Value;

use crate::ToValue;

/// One page of a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// The items on this page.
    pub items: Vec<T>,
    /// The number of items on all pages.
    pub total: u64,
}

/// The position and size of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slice {
    /// The maximum number of items.
    pub limit: u32,
    /// The number of items to skip.
    pub offset: u64,
}

impl Slice {
    /// Returns the parameters for `LIMIT` and `OFFSET`.
    pub fn params(self) -> [Value; 2] {
        [self.limit.to_value(), self.offset.to_value()]
    }

    /// Returns the number of items on all pages, if a page with `count` items must be the last one.
    pub fn total_if_last(self, count: usize) -> Option<u64> {
        let count = count as u64;
        let is_last = count < self.limit.into() && (count > 0 || self.offset == 0);
        is_last.then_some(self.offset + count)
    }
}

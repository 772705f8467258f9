use crate::limits::{FILES_JSON_BYTES, RAW_FILE_BYTES};

/// The capacity that a request holds while it runs, in units of one small request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cost(pub(super) u32);

/// The kinds of fetch that differ in cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchKind {
    /// Refs, or other data that needs no pack.
    Refs,
    /// An incremental fetch.
    News,
    /// A shallow or partial clone.
    Part,
    /// A full clone.
    Everything,
}

/// Costs by size: the upper bound in bytes, and the cost.
const STEPS: [(u64, u32); 3] = [(16 << 20, 1), (256 << 20, 2), (4 << 30, 4)];
/// The largest push that costs as much as a small request. Git sends larger ones without a length.
const SHORT_PUSH: u64 = 1 << 20;
/// The cost of anything larger than all steps.
const MAX_COST: u32 = 8;
/// A search of all files of a repository, which takes seconds of CPU time.
const SEARCH: Cost = Cost(16);
/// A clone whose packs are not cached, whatever their size.
const COLD: u32 = 4;

impl Cost {
    /// An ordinary request.
    pub const ONE: Self = Self(1);

    /// Returns the cost of a full clone, given the size of the packs if they are cached.
    pub fn of_fetch(stored_bytes: Option<u64>) -> Self {
        stored_bytes.map_or(Self(COLD), by_bytes)
    }

    /// Returns the cost of a fetch of a known kind.
    pub fn of(asks: FetchKind, stored_bytes: Option<u64>) -> Self {
        let Self(whole) = Self::of_fetch(stored_bytes);
        match asks {
            FetchKind::Refs | FetchKind::News => Self::ONE,
            FetchKind::Part => Self(whole.div_ceil(4)),
            FetchKind::Everything => Self(whole),
        }
    }

    /// Returns the cost of holding this many bytes in memory.
    pub(crate) fn of_memory(bytes: u64) -> Self {
        Self(u32::try_from(bytes.div_ceil(2 << 20)).unwrap_or(u32::MAX))
    }

    /// Returns the cost of a page or REST request, given its body size if known. A raw file counts
    /// as the largest possible until it has been read.
    pub fn of_request(path: &str, body_bytes: Option<u64>) -> Self {
        let most = FILES_JSON_BYTES as u64;
        let body = Self::of_memory(body_bytes.map_or(most, |bytes| bytes.min(most)));
        let is_search = path.contains("/search/") || path.ends_with("/search");
        let response = if path.contains("/raw/") || path.contains("/media/") {
            Self::of_memory(RAW_FILE_BYTES)
        } else if is_search && !path.ends_with("/repos/search") {
            SEARCH
        } else {
            Self::ONE
        };
        response.max(body)
    }

    /// Returns the cost of a push, given its length if announced. Small pushes mostly wait for
    /// disks, so many run at once.
    pub fn of_push(announced_bytes: Option<u64>) -> Self {
        match announced_bytes {
            Some(..=SHORT_PUSH) => Self::ONE,
            Some(bytes) => Self(by_bytes(bytes).0 * 4),
            None => Self(8),
        }
    }

    /// A push over SSH, whose length is never announced. Most are small.
    pub const SSH_PUSH: Self = Self(4);
}

fn by_bytes(bytes: u64) -> Cost {
    let step = STEPS.iter().find(|(most, _)| bytes <= *most);
    Cost(step.map_or(MAX_COST, |(_, cost)| *cost))
}

#[cfg(test)]
mod tests {
    use super::{COLD, Cost, FetchKind};

    #[test]
    fn more_bytes_never_cost_less() {
        let sizes = [0, 1, 16 << 20, (16 << 20) + 1, 1 << 30, 5 << 30, u64::MAX];
        let costs = sizes.map(|bytes| Cost::of_fetch(Some(bytes)).0);
        assert_eq!(costs, [1, 1, 1, 2, 4, 8, 8]);
        assert_eq!(Cost::of_fetch(None), Cost(COLD));
        let costs =
            [100, 1 << 20, 2 << 20, 1 << 30, 5 << 30].map(|bytes| Cost::of_push(Some(bytes)).0);
        assert_eq!(costs, [1, 1, 4, 16, 32]);
        assert_eq!(Cost::of_push(None), Cost(8));
    }

    #[test]
    fn bodies_searches_and_raw_files_cost_more() {
        let of = |path, bytes| Cost::of_request(path, bytes).0;
        assert_eq!(of("/api/v1/repos/a/b", Some(0)), 1);
        assert_eq!(of("/api/v1/repos/search", Some(0)), 1);
        for path in ["/api/v1/repos/a/b/search", "/a/b/search/branch/main"] {
            assert_eq!(of(path, Some(0)), 16, "{path}");
        }
        assert_eq!(of("/a/b/raw/branch/main/c", Some(0)), 16);
        let contents = "/api/v1/repos/a/b/contents/c";
        let costs = [Some(1000), Some(20 << 20), Some(u64::MAX), None];
        assert_eq!(costs.map(|bytes| of(contents, bytes)), [1, 10, 16, 16]);
    }

    #[test]
    fn smaller_fetches_cost_less() {
        let of = |stored| {
            let asks = [
                FetchKind::Refs,
                FetchKind::News,
                FetchKind::Part,
                FetchKind::Everything,
            ];
            asks.map(|asks| Cost::of(asks, stored).0)
        };
        assert_eq!(of(Some(1)), [1, 1, 1, 1]);
        assert_eq!(of(Some(5 << 30)), [1, 1, 2, 8]);
        assert_eq!(of(None), [1, 1, 1, COLD]);
    }
}

use crate::limits::{FILES_JSON_BYTES, RAW_FILE_BYTES};

/// What a request takes of the server while it is served, in units of an
/// ordinary small one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cost(pub(super) u32);

/// What a fetch asks for, as far as its cost depends on that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchKind {
    /// Refs, or something else that is read and not made.
    Refs,
    /// What is new since something that the client has.
    News,
    /// The latest commits without those before, or all without most files.
    Part,
    /// All that there is.
    Everything,
}

/// Bytes up to which something costs so much.
const STEPS: [(u64, u32); 3] = [(16 << 20, 1), (256 << 20, 2), (4 << 30, 4)];
/// The longest push, in bytes, that costs no more than an ordinary request: git says of longer ones
/// only that they are.
const SHORT_PUSH: u64 = 1 << 20;
/// What is larger than all steps.
const MOST: u32 = 8;
/// A search through all files of a repository, which keeps a processor busy for seconds.
const SEARCH: Cost = Cost(16);
/// A clone whose packs have to be fetched from the storage, however many they are.
const COLD: u32 = 4;

impl Cost {
    /// An ordinary request.
    pub const ONE: Self = Self(1);

    /// A fetch of everything from a repository whose packs have so many bytes, as
    /// far as is known without asking the storage.
    pub fn of_fetch(stored_bytes: Option<u64>) -> Self {
        stored_bytes.map_or(Self(COLD), by_bytes)
    }

    /// A fetch of which it is known what it asks for.
    pub fn of(asks: FetchKind, stored_bytes: Option<u64>) -> Self {
        let Self(whole) = Self::of_fetch(stored_bytes);
        match asks {
            FetchKind::Refs | FetchKind::News => Self::ONE,
            FetchKind::Part => Self(whole.div_ceil(4)),
            FetchKind::Everything => Self(whole),
        }
    }

    /// So many bytes of an answer that are in memory.
    pub(crate) fn of_memory(bytes: u64) -> Self {
        Self(u32::try_from(bytes.div_ceil(2 << 20)).unwrap_or(u32::MAX))
    }

    /// A page, or a request of the REST interface, whose body has so many bytes, if that is known. Of a
    /// file that is asked for as it is, it is known only when it was read that it is small.
    pub fn of_request(path: &str, body_bytes: Option<u64>) -> Self {
        let most = FILES_JSON_BYTES as u64;
        let body = Self::of_memory(body_bytes.map_or(most, |bytes| bytes.min(most)));
        let is_search = path.contains("/search/") || path.ends_with("/search");
        let answer = if path.contains("/raw/") || path.contains("/media/") {
            Self::of_memory(RAW_FILE_BYTES)
        } else if is_search && !path.ends_with("/repos/search") {
            SEARCH
        } else {
            Self::ONE
        };
        answer.max(body)
    }

    /// A push that says how long it is, or does not, as long ones do. A short one mostly waits for
    /// disks, so that many go together.
    pub fn of_push(announced_bytes: Option<u64>) -> Self {
        match announced_bytes {
            Some(..=SHORT_PUSH) => Self::ONE,
            Some(bytes) => Self(by_bytes(bytes).0 * 4),
            None => Self(8),
        }
    }

    /// A push over SSH, where none says how long it will be: most are short.
    pub const SSH_PUSH: Self = Self(4);
}

fn by_bytes(bytes: u64) -> Cost {
    let step = STEPS.iter().find(|(most, _)| bytes <= *most);
    Cost(step.map_or(MOST, |(_, cost)| *cost))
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
    fn requests_cost_what_they_bring_and_what_they_look_through() {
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
    fn who_asks_for_less_pays_less() {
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

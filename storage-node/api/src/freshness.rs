//! The messages with which a client learns how fresh a replica is.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The lag from which a replica is unhealthy, and sends clients to others.
pub const MAX_LAG: Duration = Duration::from_secs(5);

/// The oldest confirmation that a client accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Bound {
    /// One that begins after the request.
    Exact,
    /// One of at most this age. The node keeps one ready for later requests.
    Within(Duration),
    /// One of at most this age, even from before a restart. The node asks no other.
    Offline(Duration),
}

/// The statement that an index includes every write that was acknowledged some time ago.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confirmation {
    /// The index, which the replica has applied.
    pub index: u64,
    /// That time.
    pub age: Duration,
}

/// The result of a read, with its position in the group's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Indexed<T> {
    /// The result.
    pub value: T,
    /// The state includes every entry up to this index.
    pub first: u64,
    /// The state includes no entry after this index.
    pub last: u64,
    /// For a repository, the index in its slot's [`Stamp`]; otherwise 0.
    pub stamp: u64,
}

impl<T> Indexed<T> {
    /// Converts the result, and keeps its position.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Indexed<U> {
        Indexed {
            value: convert(self.value),
            first: self.first,
            last: self.last,
            stamp: self.stamp,
        }
    }
}

/// A position in the metadata that includes every revocation acknowledged before a write began. This is a
/// stored format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Stamp {
    /// The number of the cluster's recoveries, each of which makes earlier indexes meaningless.
    pub recoveries: u32,
    /// The index in the metadata group.
    pub index: u64,
}

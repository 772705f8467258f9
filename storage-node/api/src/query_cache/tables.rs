//! Sets of tables, which tell the writes that can change the result of a query.

use serde::{Deserialize, Serialize};

/// Names are hashed into this many buckets. A collision only costs a cached result.
const BUCKETS: usize = 4096;

/// The tables that a statement may read or write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Tables {
    /// Any table.
    All,
    /// The buckets of their names, ascending.
    Some(Vec<usize>),
}

impl Default for Tables {
    fn default() -> Self {
        Self::Some(Vec::new())
    }
}

impl Tables {
    /// Adds a table.
    pub fn insert(&mut self, name: &str) {
        let mix =
            |hash: usize, byte: u8| (hash * 31 + usize::from(byte.to_ascii_lowercase())) % BUCKETS;
        self.insert_bucket(name.bytes().fold(0, mix));
    }

    /// Adds the tables of another set.
    pub fn extend(&mut self, other: &Self) {
        match other {
            Self::All => *self = Self::All,
            Self::Some(buckets) => buckets.iter().for_each(|it| self.insert_bucket(*it)),
        }
    }

    fn insert_bucket(&mut self, bucket: usize) {
        if let Self::Some(buckets) = self
            && let Err(place) = buckets.binary_search(&bucket)
        {
            buckets.insert(place, bucket);
        }
    }
}

//! Sets of parts of tables, which tell the writes that can change the result of a query.

use serde::{Deserialize, Serialize};

/// The parts that follow from the schema are hashed into this many buckets. A collision only costs a cached result.
const SCHEMA_BUCKETS: u64 = 1 << 20;

/// The rows of repositories are hashed into this many further buckets, which bounds the memory of their changes.
const REPOSITORY_BUCKETS: u64 = 1 << 16;

/// The parts of tables that a query depends on, or that a write changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Tables {
    /// Any table.
    All,
    /// The buckets of the parts, ascending. Only the replica knows their meaning; its clients compare them.
    Some(Vec<usize>),
}

/// A part of a table.
///
/// Every write changes `Rows` or a `Column`, and also a `Repository` or `AnyRepository`. A query may therefore depend on
/// either kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part<'a> {
    /// Which rows there are. Inserts and deletes change it.
    Rows,
    /// The values of a column. Updates change it.
    Column(&'a str),
    /// The rows of the repository with this id.
    Repository(i64),
    /// Rows whose repository is not known. Whatever depends on a `Repository` depends on this too.
    AnyRepository,
}

impl Default for Tables {
    fn default() -> Self {
        Self::Some(Vec::new())
    }
}

impl Tables {
    /// Adds a part of a table.
    pub fn insert(&mut self, table: &str, part: Part<'_>) {
        let table = hash_name(0, table);
        let bucket = match part {
            Part::Rows => mix(table, 1) % SCHEMA_BUCKETS,
            Part::AnyRepository => mix(table, 2) % SCHEMA_BUCKETS,
            Part::Column(name) => hash_name(mix(table, 3), name) % SCHEMA_BUCKETS,
            Part::Repository(id) => {
                SCHEMA_BUCKETS + mix(table, id.cast_unsigned()) % REPOSITORY_BUCKETS
            }
        };
        self.insert_bucket(bucket as usize);
    }

    /// Adds the parts of another set.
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

fn hash_name(seed: u64, name: &str) -> u64 {
    let bytes = name
        .bytes()
        .map(|byte| u64::from(byte.to_ascii_lowercase()));
    bytes.fold(seed, mix)
}

/// Folds both halves of a product, so that every bit of the input counts.
fn mix(hash: u64, value: u64) -> u64 {
    let product = u128::from(hash ^ value) * 0x9e37_79b9_7f4a_7c15;
    product as u64 ^ (product >> 64) as u64
}

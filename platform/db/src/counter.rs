use storage_node_api::metadata::Statement;

use crate::sql;

/// A gapless sequence 1, 2, 3 … per name and scope, such as the issue numbers of one repository.
/// It needs [`SCHEMA`](crate::SCHEMA).
#[derive(Clone, Copy, Debug)]
pub struct Counter {
    /// The kind of number, such as `issue`.
    pub name: &'static str,
    /// The id of the object that the numbers belong to.
    pub scope: i64,
}

impl Counter {
    /// Returns a statement that increments the counter and returns the new value.
    pub fn increment(self) -> Statement {
        sql!(
            "INSERT INTO counters (scope, name, value) VALUES ($1, $2, 1) \
             ON CONFLICT (scope, name) DO UPDATE SET value = counters.value + 1 RETURNING value",
            self.scope,
            self.name
        )
    }

    /// Returns a statement that increments the counter, to at least `floor + 1`.
    pub fn increment_above(self, floor: u64) -> Statement {
        let upsert = "INSERT INTO counters (scope, name, value) VALUES ($1, $2, $3) \
             ON CONFLICT (scope, name) DO UPDATE SET value = \
             CASE WHEN counters.value < $3 THEN $3 ELSE counters.value + 1 END";
        sql!(upsert, self.scope, self.name, floor + 1)
    }

    /// Returns a statement that creates the counter with a value. It fails if the counter exists.
    pub fn create_at(self, value: u64) -> Statement {
        let insert = "INSERT INTO counters (scope, name, value) VALUES ($1, $2, $3)";
        sql!(insert, self.scope, self.name, value)
    }

    /// Returns an expression for the current value, for [`SqlBuilder::push`](crate::SqlBuilder::push).
    /// A later statement of the same batch uses it to store the number just allocated.
    pub fn current(self) -> Statement {
        sql!(
            "(SELECT value FROM counters WHERE scope = $1 AND name = $2)",
            self.scope,
            self.name
        )
    }

    /// Returns a statement that deletes the counter.
    pub fn delete(self) -> Statement {
        sql!(
            "DELETE FROM counters WHERE scope = $1 AND name = $2",
            self.scope,
            self.name
        )
    }
}

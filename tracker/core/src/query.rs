//! Helpers for building and running queries.

use platform_db::{Db, DbError, Guard, SqlBuilder, Statement, ToValue, sql};
use serde::de::DeserializeOwned;

use crate::Period;

/// Joins fragments, each of which numbers its own placeholders.
pub fn concat(fragments: impl IntoIterator<Item = Statement>) -> Statement {
    let mut fragments = fragments.into_iter();
    let mut builder = SqlBuilder::new(fragments.next().unwrap_or_else(|| sql!("")));
    for fragment in fragments {
        builder.push(fragment);
    }
    builder.build()
}

/// Appends `IN (…)` to a fragment. An empty list matches no row.
pub fn is_in<T: ToValue>(start: Statement, values: impl IntoIterator<Item = T>) -> Statement {
    SqlBuilder::new(start).push_in("", values).build()
}

/// Returns a guard that a query has fewer than `limit` rows.
pub fn has_room(rows: Statement, limit: usize) -> Statement {
    let count = sql!("SELECT total FROM (SELECT count(*) AS total FROM");
    concat([count, rows, sql!(") AS counted WHERE total < $1", limit)]).guarded(Guard::Rows(1))
}

/// Runs a query that ends in a column with `IN (…)`, for `chunk` ids at a time, followed by `end`.
pub async fn fetch_in<T: DeserializeOwned, I: ToValue + Sync>(
    db: &Db,
    [start, end]: [&str; 2],
    ids: &[I],
    chunk: usize,
) -> Result<Vec<T>, DbError> {
    let mut rows = Vec::new();
    for ids in ids.chunks(chunk) {
        let query = concat([is_in(sql!(start), ids), sql!(end)]);
        rows.extend(db.fetch_all::<T>(query).await?);
    }
    Ok(rows)
}

/// Returns whether a query of one integer column has a row.
#[boxed::future]
pub async fn exists(db: &Db, query: Statement) -> Result<bool, DbError> {
    let found: Option<i64> = db.fetch_optional(concat([query, sql!("LIMIT 1")])).await?;
    Ok(found.is_some())
}

/// Sorts values and removes repeats.
pub fn distinct<T: Ord>(values: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut values = Vec::from_iter(values);
    values.sort_unstable();
    values.dedup();
    values
}

impl Period {
    /// Returns the conditions on a column, each after `AND`. Clients name whole seconds.
    pub fn conditions(self, column: &str) -> Statement {
        let since = self
            .since
            .map(|time| sql!(format!("AND {column} >= $1"), time));
        let end = self
            .before
            .map(|time| time.seconds().saturating_add(1).saturating_mul(1000));
        concat(
            since
                .into_iter()
                .chain(end.map(|end| sql!(format!("AND {column} < $1"), end))),
        )
    }
}

//! Collects rows, and inserts them with few statements.

use std::collections::{BTreeMap, BTreeSet};

use platform_db::{SqlBuilder, Statement, ToValue, Value, sql};
use tracker_core::{IssueId, imported};

use crate::limits::{BATCH_BYTES, BATCH_STATEMENTS, IDS_PER_STATEMENT, ROWS_PER_STATEMENT};

/// Rows to insert unless they exist.
#[derive(Debug, Default)]
pub(super) struct Rows {
    /// By their table and columns.
    tables: BTreeMap<&'static str, Vec<Vec<Value>>>,
    /// The issues whose texts are among them.
    pub(super) issues: BTreeSet<i64>,
}

/// Estimates the encoded size of some values.
pub(crate) fn size(values: &[Value]) -> usize {
    let sizes = values
        .iter()
        .map(|it| it.as_text().map_or(0, str::len) + 24);
    sizes.sum()
}

/// Splits items into groups of at most `count` and [`BATCH_BYTES`]. A larger item is a group of its own.
pub(crate) fn groups<T>(items: Vec<T>, count: usize, size: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut groups, mut bytes) = (Vec::<Vec<T>>::new(), 0);
    for item in items {
        let item_bytes = size(&item);
        match groups.last_mut() {
            Some(group) if group.len() < count && bytes + item_bytes <= BATCH_BYTES => {
                bytes += item_bytes;
                group.push(item);
            }
            _ => {
                bytes = item_bytes;
                groups.push(vec![item]);
            }
        }
    }
    groups
}

impl Rows {
    /// Adds a row. `table` is its name followed by the columns in parentheses.
    pub(super) fn add(&mut self, table: &'static str, values: &[&dyn ToValue]) {
        let row = values.iter().map(|value| value.to_value()).collect();
        self.tables.entry(table).or_default().push(row);
    }

    /// Returns batches that insert the rows, update what is derived from them, and end with `last`.
    pub(super) fn into_batches(self, last: Option<Statement>) -> Vec<Vec<Statement>> {
        let mut statements = Vec::new();
        for (table, rows) in self.tables {
            for rows in groups(rows, ROWS_PER_STATEMENT, |row| size(row)) {
                let mut insert = SqlBuilder::new(sql!(format!("INSERT INTO {table}")));
                insert
                    .push_values(rows)
                    .push(sql!("ON CONFLICT DO NOTHING"));
                statements.push(insert.build());
            }
        }
        let mut batches = groups(statements, BATCH_STATEMENTS, |it| size(&it.params));
        // The statements of `refresh` must share a batch.
        let mut statements = batches.pop().unwrap_or_default();
        let issues = Vec::from_iter(self.issues.into_iter().map(IssueId));
        for ids in issues.chunks(IDS_PER_STATEMENT) {
            statements.extend(imported::refresh(ids));
        }
        statements.extend(last);
        batches.extend(Some(statements).filter(|it| !it.is_empty()));
        batches
    }
}

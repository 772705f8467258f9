//! A backup's metadata in a temporary SQLite database, migrated to the current schema.
//!
//! Only the tables that a restore needs get their rows. SQLite keeps them in an unnamed file that it removes itself.

use std::collections::{BTreeMap, HashMap};

use backup::{Extractor, MetadataRecord};
use platform_db::{Schema, Value};
use rusqlite::types::{Value as Cell, ValueRef};
use rusqlite::{Connection, params_from_iter};
use storage_node_api::dump::TableRows;

use super::Result;
use super::tables::{CONSULTED, COPIED, LEFT_OUT};

const SCHEMAS: [Schema; 7] = [
    platform_db::SCHEMA,
    platform_blobs::SCHEMA,
    frontend_releases::SCHEMA,
    tracker_core::SCHEMA,
    tracker_time::SCHEMA,
    review_pulls::SCHEMA,
    review_reviews::SCHEMA,
];

/// A row by its columns' names.
pub(super) type Row = BTreeMap<String, Value>;

pub(super) struct Snapshot {
    database: Connection,
    /// For each table whose rows are not loaded, how many name each repository.
    other_rows: BTreeMap<String, HashMap<i64, u64>>,
}

pub(super) fn integer(row: &Row, column: &str) -> i64 {
    row.get(column).and_then(Value::as_integer).unwrap_or(0)
}

pub(super) fn text<'a>(row: &'a Row, column: &str) -> &'a str {
    match row.get(column) {
        Some(Value::Text(text)) => text,
        _ => "",
    }
}

fn cell(value: &Value) -> Cell {
    match value {
        Value::Null => Cell::Null,
        Value::Integer(number) => Cell::Integer(*number),
        Value::Text(text) => Cell::Text(text.clone()),
        Value::Blob(bytes) => Cell::Blob(bytes.to_vec()),
    }
}

impl Snapshot {
    pub(super) async fn load(backup: &mut Extractor) -> Result<Self> {
        let mut snapshot = Self {
            database: Connection::open("")?,
            other_rows: BTreeMap::new(),
        };
        snapshot.execute("PRAGMA foreign_keys = OFF; PRAGMA journal_mode = OFF; BEGIN")?;
        let (core, mut applied) = (domain::migrations(), [0; SCHEMAS.len()]);
        let (old, new) = core.split_at(backup.migrations(&core)?.len());
        old.iter().try_for_each(|it| snapshot.execute(&it.sql))?;
        while let Some(record) = backup.next_metadata().await? {
            match record {
                // The text comes from this release, so a backup cannot make it run other SQL.
                MetadataRecord::Migration(module, _) => {
                    if let Some(index) = SCHEMAS.iter().position(|it| it.module == module) {
                        let known = SCHEMAS[index].migrations.get(applied[index]);
                        snapshot.execute(known.ok_or(super::RestoreError::NewerBackup)?.1)?;
                        applied[index] += 1;
                    }
                }
                MetadataRecord::Rows(page) => snapshot.add(&page)?,
            }
        }
        new.iter().try_for_each(|it| snapshot.execute(&it.sql))?;
        for (schema, count) in SCHEMAS.iter().zip(applied) {
            schema.migrations[count..]
                .iter()
                .try_for_each(|it| snapshot.execute(it.1))?;
        }
        Ok(snapshot)
    }

    fn add(&mut self, page: &TableRows) -> Result<()> {
        let table = page.table.as_str();
        if CONSULTED.contains(&table) || COPIED.iter().any(|it| it.0 == table) {
            let columns = Vec::from_iter(
                page.columns
                    .iter()
                    .map(|it| format!("\"{}\"", it.replace('"', "\"\""))),
            )
            .join(", ");
            let marks = vec!["?"; page.columns.len()].join(", ");
            let mut insert = self
                .database
                .prepare(&format!("INSERT INTO {table} ({columns}) VALUES ({marks})"))?;
            for row in &page.rows {
                insert.execute(params_from_iter(row.iter().map(cell)))?;
            }
            return Ok(());
        }
        let mut names = ["repository_id", "holder_id", "scope_id", "owner_id"].iter();
        if let Some(column) = names.find_map(|name| page.columns.iter().position(|it| it == name)) {
            let counts = self.other_rows.entry(page.table.clone()).or_default();
            // A rule that has moved to `rulesets` leaves a row with a negative priority.
            let priority = page.columns.iter().position(|it| it == "priority");
            let priority = priority.filter(|_| page.table == "protection_rules");
            let rows = page.rows.iter();
            let rows = rows.filter(|row| priority.is_none_or(|it| row[it].as_integer() >= Some(0)));
            for id in rows.filter_map(|row| row[column].as_integer()) {
                *counts.entry(id).or_default() += 1;
            }
        }
        Ok(())
    }

    pub(super) fn execute(&self, sql: &str) -> Result<()> {
        Ok(self.database.execute_batch(sql)?)
    }

    pub(super) fn query(&self, sql: &str, parameters: &[Value]) -> Result<Vec<Row>> {
        let mut select = self.database.prepare(sql)?;
        let columns = Vec::from_iter(select.column_names().into_iter().map(str::to_owned));
        let value = |cell: ValueRef<'_>| match cell {
            ValueRef::Integer(number) => Value::Integer(number),
            ValueRef::Text(bytes) => Value::Text(String::from_utf8_lossy(bytes).into_owned()),
            // Portable tables have only integers and text.
            _ => Value::Null,
        };
        let rows = select.query_map(params_from_iter(parameters.iter().map(cell)), |row| {
            columns
                .iter()
                .enumerate()
                .map(|(index, name)| Ok((name.clone(), value(row.get_ref(index)?))))
                .collect()
        })?;
        Ok(rows.collect::<std::result::Result<_, _>>()?)
    }

    /// Finds a repository's row, and makes it the subject of the conditions in [`COPIED`].
    pub(super) fn select_repository(&self, owner: &str, name: &str) -> Result<Option<Row>> {
        let select = "SELECT r.* FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE u.name_key = lower(?) AND r.name_key = lower(?) AND r.state = 'active'";
        let found = self.query(select, &[owner.into(), name.into()])?.pop();
        if let Some(id) = found.as_ref().map(|it| integer(it, "id")) {
            self.execute(&format!(
                "CREATE TEMP TABLE own_repository AS SELECT {id}; \
                 CREATE TEMP TABLE own_issues AS SELECT id FROM issues WHERE repository_id = {id}"
            ))?;
        }
        Ok(found)
    }

    /// Counts a repository's rows in the tables that are not copied.
    pub(super) fn left_out(&self, repository: i64) -> BTreeMap<String, u64> {
        let mut counts = BTreeMap::new();
        for (table, rows) in &self.other_rows {
            let known = LEFT_OUT
                .iter()
                .find(|it| it.1.iter().any(|start| table.starts_with(start)));
            *counts
                .entry(known.map_or_else(|| table.replace('_', " "), |it| it.0.to_owned()))
                .or_default() += rows.get(&repository).unwrap_or(&0);
        }
        counts.retain(|label, count| !label.is_empty() && *count > 0);
        counts
    }
}

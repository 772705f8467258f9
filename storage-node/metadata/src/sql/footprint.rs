//! The [parts](Part) of tables that a statement reads or writes, for the cache of results.
//!
//! Nothing here is declared by a caller. SQLite reports the columns that a statement uses and the rows that it writes,
//! and the [`Outline`] of a query shows whether it can depend on fewer rows than all.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::types::ValueRef;
use rusqlite::{Connection, OptionalExtension};
use storage_node_api::metadata::{Rows, Value};
use storage_node_api::query_cache::{Part, Tables};

use super::outline::Outline;
use super::schema::quote;
use crate::limits::{MAX_TRACKED_RESULT_ROWS, MAX_TRACKED_WRITTEN_ROWS};

/// Returns the column that holds the repository of a table's rows. The table need not have it: then all its writes
/// change [`Part::AnyRepository`].
fn repository_column(table: &str) -> &'static str {
    match table.eq_ignore_ascii_case("repositories") {
        true => "id",
        false => "repository_id",
    }
}

/// The accesses reported while a statement compiles, by lower-case table name.
#[derive(Debug, Default)]
pub(crate) struct Compiled(BTreeMap<String, Use>);

/// The parts of a table that a query reads or a write changes.
#[derive(Debug, Default)]
pub(crate) struct Use {
    columns: BTreeSet<String>,
    pub(crate) inserts: bool,
    pub(crate) deletes: bool,
}

/// A statement's reads or writes, apart from its parameters and rows.
#[derive(Debug)]
pub(crate) enum Footprint {
    /// The same parts in every run.
    Fixed(Tables),
    /// The tables of a query.
    Reads(Vec<Read>),
}

/// How a query depends on one table.
#[derive(Debug)]
pub(crate) struct Read {
    table: String,
    /// The parameters that name the only repositories whose rows it reads.
    restrictions: Option<Vec<usize>>,
    /// The rows, and the columns that are not `copied`.
    deciding: Tables,
    /// The place of the repository in the result, and the columns that matter only for the returned rows.
    copied: Option<(usize, Tables)>,
}

/// The ids of the rows that batches have inserted or updated, by table; `None` if they are too many.
#[derive(Debug, Default)]
pub(crate) struct WrittenRows(BTreeMap<String, Option<BTreeSet<i64>>>);

impl Compiled {
    pub(crate) fn table(&mut self, table: &str) -> &mut Use {
        self.0.entry(table.to_ascii_lowercase()).or_default()
    }

    pub(crate) fn add_column(&mut self, table: &str, column: &str) {
        self.table(table)
            .columns
            .insert(column.to_ascii_lowercase());
    }

    /// Returns the footprint of a write. [`WrittenRows`] has the rest.
    pub(crate) fn into_write(self) -> Footprint {
        let mut tables = Tables::default();
        for (table, used) in &self.0 {
            // An update through an alias of the row id does not name the column that it changes.
            let moves_rows = used.deletes || used.columns.contains("rowid");
            if used.inserts || moves_rows {
                tables.insert(table, Part::Rows);
            }
            for column in &used.columns {
                tables.insert(table, Part::Column(column));
            }
            // The repository that such a row had cannot be read afterwards.
            if moves_rows || used.columns.contains(repository_column(table)) {
                tables.insert(table, Part::AnyRepository);
            }
        }
        Footprint::Fixed(tables)
    }

    /// Returns the footprint of a query with this text.
    pub(crate) fn into_query(self, sql: &str) -> Footprint {
        let sql = sql.to_ascii_lowercase();
        let Some(outline) = Outline::new(&sql) else {
            return Footprint::Fixed(Tables::All);
        };
        let read = |(table, used): (String, Use)| Read::new(&outline, table, &used.columns);
        Footprint::Reads(self.0.into_iter().map(read).collect())
    }
}

impl Footprint {
    /// Adds the parts of one run to `tables`.
    pub(crate) fn add(&self, params: &[Value], rows: &Rows, tables: &mut Tables) {
        match self {
            Self::Fixed(fixed) => tables.extend(fixed),
            Self::Reads(reads) => reads.iter().for_each(|it| it.add(params, rows, tables)),
        }
    }
}

impl Read {
    fn new(outline: &Outline<'_>, table: String, columns: &BTreeSet<String>) -> Self {
        let (key, columns) = (
            repository_column(&table),
            columns.iter().map(String::as_str),
        );
        let found = outline.copied(&table, key, columns.clone());
        let found = found.filter(|(_, names)| !names.is_empty());
        let (mut deciding, mut copied) = (Tables::default(), Tables::default());
        deciding.insert(&table, Part::Rows);
        for column in columns {
            let is_copied = found
                .as_ref()
                .is_some_and(|(_, names)| names.contains(&column));
            let parts = if is_copied {
                &mut copied
            } else {
                &mut deciding
            };
            parts.insert(&table, Part::Column(column));
        }
        Self {
            restrictions: outline.restrictions(&table, key),
            deciding,
            copied: found.map(|(place, _)| (place, copied)),
            table,
        }
    }

    fn add(&self, params: &[Value], Rows { rows, .. }: &Rows, tables: &mut Tables) {
        let repositories = self.restricted_to(params).or_else(|| {
            tables.extend(&self.deciding);
            let (place, columns) = self.copied.as_ref()?;
            if rows.len() > MAX_TRACKED_RESULT_ROWS {
                tables.extend(columns);
                return None;
            }
            // A write of a row with any other value there changes `AnyRepository`.
            Some(
                rows.iter()
                    .filter_map(|row| row[*place].as_integer())
                    .collect(),
            )
        });
        if let Some(repositories) = repositories {
            tables.insert(&self.table, Part::AnyRepository);
            for id in repositories {
                tables.insert(&self.table, Part::Repository(id));
            }
        }
    }

    /// Only integers count, because SQLite would convert a text before it compares.
    fn restricted_to(&self, params: &[Value]) -> Option<Vec<i64>> {
        let parameters = self.restrictions.as_ref()?.iter();
        parameters.map(|at| params.get(*at)?.as_integer()).collect()
    }
}

impl WrittenRows {
    pub(crate) fn insert(&mut self, table: &str, row: i64) {
        let rows = self
            .0
            .entry(table.to_owned())
            .or_insert_with(|| Some(BTreeSet::new()));
        match rows {
            Some(ids) if ids.len() < MAX_TRACKED_WRITTEN_ROWS => {
                ids.insert(row);
            }
            _ => *rows = None,
        }
    }

    /// Adds the repositories of the rows to `tables`. Call it before the commit.
    pub(crate) fn add(self, connection: &Connection, tables: &mut Tables) -> rusqlite::Result<()> {
        // After a migration, a table may be gone.
        if *tables == Tables::All {
            return Ok(());
        }
        for (table, rows) in self.0 {
            let column = repository_column(&table);
            let has_column = connection.column_exists(None, table.as_str(), column)?;
            let Some(rows) = rows.filter(|_| has_column) else {
                tables.insert(&table, Part::AnyRepository);
                continue;
            };
            let sql = format!("SELECT {column} FROM {} WHERE rowid = ?1", quote(&table));
            let mut select = connection.prepare_cached(&sql)?;
            for row in rows {
                let part = select.query_row([row], |row| match row.get_ref(0)? {
                    ValueRef::Integer(id) => Ok(Part::Repository(id)),
                    _ => Ok(Part::AnyRepository),
                });
                // A row that is gone was rolled back, deleted, or written again under another id.
                if let Some(part) = part.optional()? {
                    tables.insert(&table, part);
                }
            }
        }
        Ok(())
    }
}

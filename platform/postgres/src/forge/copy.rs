//! Copies, compares and deletes all rows of a database.

use std::collections::BTreeMap;

use runtime::Runtime;
use storage_node_api::Metadata;
use storage_node_api::dump::TableRows;
use storage_node_api::metadata::{Migration, QueryError, Statement, Value};

use super::storage::dump;
use super::{TransferError, record};
use crate::limits::{COPY_BYTES, COPY_VALUES, DELETE_ROWS, DUMP_RETRIES};
use crate::sql::{quote, quote_list};
use crate::statement::row_size;

pub(super) async fn has_rows(database: &dyn Metadata) -> Result<bool, QueryError> {
    // A node keeps few dumps, so frontends that start together may end each other's.
    let mut retries = DUMP_RETRIES;
    loop {
        match async { dump(database).await?.next().await }.await {
            Err(QueryError::Unavailable) if retries > 0 => retries -= 1,
            page => return Ok(page?.is_some()),
        }
    }
}

/// The database that a transfer writes to.
pub(super) struct Target<'a> {
    pub(super) database: &'a dyn Metadata,
    /// Part of every batch: it fails once the transfer was cancelled or another has taken over.
    pub(super) fence: Statement,
    pub(super) runtime: &'a Runtime,
}

impl Target<'_> {
    /// Creates the source's tables and inserts its rows. `known` is this release's base schema.
    pub(super) async fn fill(
        &self,
        source: &dyn Metadata,
        known: &[Migration],
        progress: &(dyn Fn(&str) + Sync),
    ) -> Result<(), TransferError> {
        let mut dump = dump(source).await?;
        let applied = dump.migrations().iter().map(|step| step.text_hash);
        let base = known.get(..applied.len());
        let base = base.filter(|base| base.iter().map(Migration::text_hash).eq(applied));
        let base = base.ok_or(TransferError::NewerSchema)?;
        let mut steps: Vec<_> = base.iter().cloned().map(Migration::into_batch).collect();
        steps.extend(
            dump.module_migrations()
                .iter()
                .map(|step| step.clone().into_batch()),
        );
        for step in steps {
            record::execute(self.database, step, self.runtime).await?;
        }
        let mut current = String::new();
        while let Some(page) = dump.next().await? {
            if page.table != current {
                current.clone_from(&page.table);
                progress(&format!("copying {current}"));
            }
            for insert in inserts(&page) {
                self.write(&current, insert).await?;
            }
        }
        Ok(())
    }

    /// Deletes all rows in bounded batches, the referencing tables first.
    pub(super) async fn clear(&self) -> Result<(), TransferError> {
        // The columns that hold no NULL include the primary key, so they identify a row.
        let mut tables: Vec<(String, Vec<String>, usize)> = Vec::new();
        let mut dump = dump(self.database).await?;
        while let Some(page) = dump.next().await? {
            let (table, mut key, count) = tables
                .pop_if(|(table, ..)| *table == page.table)
                .unwrap_or_else(|| (page.table.clone(), page.columns.clone(), 0));
            for (index, column) in page.columns.iter().enumerate() {
                if page.rows.iter().any(|row| row[index] == Value::Null) {
                    key.retain(|name| name != column);
                }
            }
            tables.push((table, key, count + page.rows.len()));
        }
        drop(dump);
        for (name, key, count) in tables.iter().rev() {
            let (table, key) = (quote(name), quote_list(key));
            let delete = format!(
                "DELETE FROM {table} WHERE ({key}) IN (SELECT {key} FROM {table} LIMIT {DELETE_ROWS})"
            );
            for _ in 0..count.div_ceil(DELETE_ROWS) {
                self.write(name, Statement::new(&delete, [])).await?;
            }
        }
        Ok(())
    }

    async fn write(&self, table: &str, statement: Statement) -> Result<(), TransferError> {
        let statements = vec![self.fence.clone(), statement];
        let written = record::commit(self.database, statements, self.runtime).await;
        written.map_err(|source| {
            let table = table.to_owned();
            TransferError::Write { table, source }
        })
    }
}

/// Returns statements that each insert several rows of the page.
fn inserts(page: &TableRows) -> Vec<Statement> {
    let (table, columns) = (quote(&page.table), quote_list(&page.columns));
    let mut statements: Vec<Statement> = Vec::new();
    let mut bytes = 0;
    for row in &page.rows {
        bytes += row_size(row);
        let has_room = |last: &mut Statement| {
            bytes <= COPY_BYTES && last.params.len() + row.len() <= COPY_VALUES
        };
        let mut insert = if let Some(mut last) = statements.pop_if(has_room) {
            last.sql.push_str(", ");
            last
        } else {
            bytes = row_size(row);
            Statement::new(format!("INSERT INTO {table} ({columns}) VALUES "), [])
        };
        let numbers = (insert.params.len() + 1..).take(row.len());
        let placeholders: Vec<String> = numbers.map(|number| format!("${number}")).collect();
        insert
            .sql
            .push_str(&format!("({})", placeholders.join(", ")));
        insert.params.extend_from_slice(row);
        statements.push(insert);
    }
    statements
}

/// Reads both databases again, and returns the row count of each table if all rows are equal.
pub(super) async fn compare(
    source: &dyn Metadata,
    target: &dyn Metadata,
) -> Result<BTreeMap<String, u64>, TransferError> {
    let copied = checksums(target).await?;
    let original = checksums(source).await?;
    let mut tables = original.keys().chain(copied.keys());
    if let Some(table) = tables.find(|table| original.get(*table) != copied.get(*table)) {
        return Err(TransferError::Mismatch(table.clone()));
    }
    Ok(original
        .into_iter()
        .map(|(table, (rows, _))| (table, rows))
        .collect())
}

/// Returns each table's row count and the sum of its rows' hashes, which is independent of order.
async fn checksums(database: &dyn Metadata) -> Result<BTreeMap<String, (u64, u128)>, QueryError> {
    let mut tables = BTreeMap::<String, (u64, u128)>::new();
    let mut dump = dump(database).await?;
    while let Some(page) = dump.next().await? {
        let (count, sum) = tables.entry(page.table).or_default();
        for row in &page.rows {
            let bytes = postcard::to_vec(&(&page.columns, row));
            let bytes = bytes.expect("postcard can write strings and values");
            let mut hash = [0; 16];
            hash.copy_from_slice(&blake3::hash(&bytes).as_bytes()[..16]);
            *sum = sum.wrapping_add(u128::from_le_bytes(hash));
            *count += 1;
        }
    }
    Ok(tables)
}

//! The record of module migrations.
//!
//! The first module migration creates the table. Creating it when a replica opens would give
//! replicas of different releases different state hashes. The text of each migration is kept so
//! that a backup can recreate the tables of any module.

use rusqlite::Connection;
use storage_node_api::metadata::{Migration, ModuleMigration, Rows, Value};

const TABLE: &str = "CREATE TABLE IF NOT EXISTS _devflow_module_migrations (
    sequence INTEGER PRIMARY KEY, module TEXT NOT NULL, number INTEGER NOT NULL,
    name TEXT NOT NULL, text_hash BLOB NOT NULL, sql TEXT NOT NULL, UNIQUE (module, number)
)";

/// Records an applied migration.
pub(crate) fn record(
    connection: &Connection,
    module: &str,
    migration: &Migration,
) -> rusqlite::Result<()> {
    connection.execute_batch(TABLE)?;
    let Migration { number, name, sql } = migration;
    connection.execute(
        "INSERT INTO _devflow_module_migrations (module, number, name, text_hash, sql) \
         VALUES (?1, ?2, ?3, ?4, ?5)",
        (module, number, name, migration.text_hash(), sql),
    )?;
    Ok(())
}

/// Returns the text hashes of a module's migrations, from number 1.
pub(crate) fn hashes(connection: &Connection, module: &str) -> rusqlite::Result<Vec<Vec<u8>>> {
    if !has_table(connection)? {
        return Ok(Vec::new());
    }
    connection
        .prepare(
            "SELECT text_hash FROM _devflow_module_migrations WHERE module = ?1 ORDER BY number",
        )?
        .query_map([module], |row| row.get(0))?
        .collect()
}

/// Runs the query [`APPLIED_IN_MODULE`](storage_node_api::migrations::APPLIED_IN_MODULE).
pub(crate) fn applied(connection: &Connection, module: &str) -> rusqlite::Result<Rows> {
    let numbered = (1..).zip(hashes(connection, module)?);
    let rows = numbered.map(|(number, hash)| vec![Value::Integer(number), Value::Blob(hash)]);
    Ok(Rows {
        rows: rows.collect(),
        changed: 0,
    })
}

/// Returns the migrations of all modules in the order in which they were applied.
pub(crate) fn all(connection: &Connection) -> rusqlite::Result<Vec<ModuleMigration>> {
    if !has_table(connection)? {
        return Ok(Vec::new());
    }
    connection
        .prepare(
            "SELECT module, number, name, sql FROM _devflow_module_migrations ORDER BY sequence",
        )?
        .query_map([], |row| {
            Ok(ModuleMigration {
                module: row.get(0)?,
                migration: Migration {
                    number: row.get(1)?,
                    name: row.get(2)?,
                    sql: row.get(3)?,
                },
            })
        })?
        .collect()
}

fn has_table(connection: &Connection) -> rusqlite::Result<bool> {
    connection
        .prepare("SELECT 1 FROM sqlite_schema WHERE name = '_devflow_module_migrations'")?
        .exists([])
}

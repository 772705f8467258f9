//! Applying one step of the schema.

use rusqlite::OptionalExtension;
use storage_node_api::metadata::{Migration, Rows, Statement};
use storage_node_api::query_cache::Tables;

use super::apply::Failure;
use crate::rules::Rules;
use crate::sql::gate::Mode;
use crate::sql::statement::Runner;
use crate::sql::{dialect, schema};
use crate::store::Active;
use crate::{Fault, Refusal, modules};

/// Runs a migration inside the entry's savepoint. One that was applied with the
/// same text succeeds without running again.
pub(super) fn run(
    active: &Active,
    rules: &'static Rules,
    module: Option<&str>,
    migration: &Migration,
) -> Result<Vec<Rows>, Failure> {
    let hash = migration.text_hash();
    let (last, recorded) = recorded(active, module, migration.number)
        .map_err(Fault::sqlite("read which migrations were applied to"))?;
    match recorded {
        Some(recorded) if recorded == hash => return Ok(Vec::new()),
        Some(_) => {
            return Err(refused(
                0,
                "the migration was applied with another text".into(),
            ));
        }
        None => {}
    }
    if i64::from(migration.number) != last + 1 {
        let message = format!("migration {} does not follow {last}", migration.number);
        return Err(refused(0, message));
    }
    statements(active, rules, &migration.sql)?;
    let connection = &active.connection;
    match module {
        Some(module) => modules::record(connection, module, migration),
        None => connection
            .prepare_cached("INSERT INTO _devflow_migrations VALUES (?1, ?2, ?3)")
            .and_then(|mut insert| insert.execute((migration.number, &migration.name, hash)))
            .map(drop),
    }
    .map_err(Fault::sqlite("record a migration in"))?;
    Ok(Vec::new())
}

/// The number of the last migration, 0 if there is none, and the hash of this one.
fn recorded(
    active: &Active,
    module: Option<&str>,
    number: u32,
) -> Result<(i64, Option<Vec<u8>>), rusqlite::Error> {
    let connection = &active.connection;
    if let Some(module) = module {
        let hashes = modules::hashes(connection, module)?;
        let last = i64::try_from(hashes.len()).unwrap_or(i64::MAX);
        let found = (1..).zip(hashes).find(|(applied, _)| *applied == number);
        return Ok((last, found.map(|(_, hash)| hash)));
    }
    let last = connection
        .prepare_cached("SELECT coalesce(max(number), 0) FROM _devflow_migrations")?
        .query_row([], |row| row.get(0))?;
    let hash = connection
        .prepare_cached("SELECT text_hash FROM _devflow_migrations WHERE number = ?1")?
        .query_row([number], |row| row.get(0))
        .optional()?;
    Ok((last, hash))
}

/// Runs the text and judges the schema, and the rows if it may have touched any.
fn statements(active: &Active, rules: &'static Rules, sql: &str) -> Result<(), Failure> {
    let pieces = dialect::split(sql).map_err(|error| refused(0, error.to_string()))?;
    let connection = &active.connection;
    let doing = "check the tables of";
    let before = schema::definitions(connection).map_err(Fault::sqlite(doing))?;
    // No trigger may fire or be rewritten, but replacing all would make each migration's cost grow with the schema.
    let mut opened: Vec<String> = before.keys().cloned().collect();
    if pieces.iter().all(only_adds) {
        opened.clear();
    } else if pieces.iter().all(|it| only_adds(it) || changes_rows(it)) {
        let reached = schema::reachable(connection, sql).map_err(Fault::sqlite(doing))?;
        opened.retain(|table| reached.contains(&table.to_ascii_lowercase()));
    }
    schema::remove_triggers(connection, &opened).map_err(Fault::sqlite("open the tables of"))?;
    // Discards what a refused migration left behind.
    active.gate.take_changed();
    active.gate.allow_ops(rules.migration_ops);
    let mut runner = Runner {
        connection,
        gate: &active.gate,
        mode: Mode::Migration,
        rules,
        tables: &mut Tables::All,
        bytes_left: rules.result_bytes,
    };
    let mut last = 0;
    for (piece, position) in pieces.iter().zip(0..) {
        let statement = Statement::new(piece.text, []);
        runner
            .run(&statement)
            .map_err(|stop| Failure::of(stop, position))?;
        last = position;
    }
    let after = schema::definitions(connection).map_err(Fault::sqlite(doing))?;
    let outdated: Vec<String> = after
        .iter()
        .filter(|(table, sql)| opened.contains(table) || before.get(*table) != Some(*sql))
        .map(|(table, _)| table.clone())
        .collect();
    let mut wrong = schema::check(connection, &outdated).map_err(Fault::sqlite(doing))?;
    let touches_rows = |piece: &dialect::Piece<'_>| !["create", "drop"].contains(&&*piece.verb);
    if wrong.is_none() && pieces.iter().any(touches_rows) {
        let mut tables: Vec<String> = after.into_keys().collect();
        if !rules.scans_all_tables {
            // A renamed table has a new name, or that of a table that was renamed or dropped.
            let changed = active.gate.take_changed();
            tables.retain(|table| changed.contains(table) || !before.contains_key(table));
        }
        wrong = schema::mistyped(connection, tables).map_err(Fault::sqlite(doing))?;
    }
    if let Some(message) = wrong {
        return Err(refused(last, message));
    }
    schema::make_triggers(connection, &outdated).map_err(Fault::sqlite("close the tables of"))?;
    Ok(())
}

/// Returns whether a statement creates something or adds a column, and so neither fires nor rewrites a trigger.
fn only_adds(piece: &dialect::Piece<'_>) -> bool {
    let text = piece.text.to_ascii_lowercase();
    piece.verb == "create"
        || piece.verb == "alter" && !text.contains("rename") && !text.contains("drop")
}

fn changes_rows(piece: &dialect::Piece<'_>) -> bool {
    ["insert", "update", "delete"].contains(&&*piece.verb)
}

fn refused(statement: u32, message: String) -> Failure {
    Failure::Refused(Refusal::Statement { statement, message })
}

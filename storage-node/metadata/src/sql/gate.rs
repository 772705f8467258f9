//! SQLite's callbacks: what a statement may do, and for how long.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use rusqlite::Connection;
use rusqlite::hooks::{Action, AuthAction, AuthContext, Authorization};

use crate::limits::OPS_PER_TICK;
use crate::rules::Rules;
use crate::sql::dialect::{INTERNAL, MIGRATIONS_TABLE};
use crate::sql::footprint::{Compiled, WrittenRows};
use crate::sql::plans::Plans;

/// For whom a statement runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Mode {
    /// This crate itself: everything is allowed and nothing counted.
    Internal,
    /// A batch: rows are read and written.
    Batch,
    /// A migration: the schema as well.
    Migration,
    /// A query: rows are read.
    Query,
}

/// The state that a connection's callbacks share with whoever uses it.
#[derive(Debug, Default)]
pub(crate) struct Gate {
    mode: AtomicU8,
    ticks_left: AtomicU64,
    exhausted: AtomicBool,
    denied: Mutex<Option<String>>,
    /// The rules of the statement that runs; `None` in [`Mode::Internal`].
    rules: Mutex<Option<&'static Rules>>,
    /// The tables that migrations wrote to, altered or dropped.
    changed: Mutex<BTreeSet<String>>,
    /// Held by the caller of the running query, if that query may be abandoned.
    caller: Mutex<Option<Weak<()>>>,
    /// The reads of queries and the writes of batches, as their compilation reports them.
    compiled: Mutex<Compiled>,
    written: Mutex<WrittenRows>,
    plans: Mutex<Plans>,
}

impl Gate {
    /// Puts a gate before everything that the connection runs.
    pub(crate) fn install(connection: &Connection) -> Arc<Self> {
        let gate = Arc::new(Self::default());
        let callback = Arc::clone(&gate);
        connection.authorizer(Some(move |context: AuthContext<'_>| {
            callback.authorize(&context)
        }));
        let callback = Arc::clone(&gate);
        connection.progress_handler(OPS_PER_TICK.into(), Some(move || callback.tick()));
        let callback = Arc::clone(&gate);
        connection.update_hook(Some(
            move |action: Action, _: &str, table: &str, row: i64| {
                let is_batch = callback.mode.load(Ordering::Relaxed) == Mode::Batch as u8;
                if is_batch && action != Action::SQLITE_DELETE {
                    lock(&callback.written).insert(table, row);
                }
            },
        ));
        gate
    }

    /// How many instructions may run from now on, outside of [`Mode::Internal`].
    pub(crate) fn allow_ops(&self, ops: u64) {
        self.ticks_left
            .store(ops / u64::from(OPS_PER_TICK), Ordering::Relaxed);
        self.exhausted.store(false, Ordering::Relaxed);
    }

    /// Interrupts the following statements once `caller` has no strong reference left.
    pub(crate) fn set_caller(&self, caller: Option<Weak<()>>) {
        *lock(&self.caller) = caller;
    }

    /// Runs what follows in `mode` under `rules`, until the guard is dropped.
    pub(crate) fn enter(&self, mode: Mode, rules: &'static Rules) -> Entered<'_> {
        *lock(&self.rules) = Some(rules);
        self.mode.store(mode as u8, Ordering::Relaxed);
        Entered(self)
    }

    /// Whether a statement was interrupted because it ran for too long.
    pub(crate) fn exhausted(&self) -> bool {
        self.exhausted.load(Ordering::Relaxed)
    }

    /// What was denied last.
    pub(crate) fn take_denied(&self) -> Option<String> {
        lock(&self.denied).take()
    }

    /// Returns the tables that migrations have changed since the last call, by the names that
    /// they had then. Includes changes through foreign keys.
    pub(crate) fn take_changed(&self) -> BTreeSet<String> {
        std::mem::take(&mut lock(&self.changed))
    }

    /// Returns the tables of the statements that were compiled since the last call.
    pub(crate) fn take_compiled(&self) -> Compiled {
        std::mem::take(&mut lock(&self.compiled))
    }

    /// Returns the rows that batches have written since the last call.
    pub(crate) fn take_written(&self) -> WrittenRows {
        std::mem::take(&mut lock(&self.written))
    }

    pub(crate) fn ticks_left(&self) -> u64 {
        self.ticks_left.load(Ordering::Relaxed)
    }

    pub(crate) fn plans(&self) -> MutexGuard<'_, Plans> {
        lock(&self.plans)
    }

    /// Drops the plans and the compiled statements, because the schema may have changed.
    pub(crate) fn forget_plans(&self, connection: &Connection) {
        *self.plans() = Plans::default();
        connection.flush_prepared_statement_cache();
    }

    fn note_write(&self, action: &AuthAction<'_>) {
        let mut compiled = lock(&self.compiled);
        match *action {
            AuthAction::Insert { table_name } => compiled.table(table_name).inserts = true,
            AuthAction::Delete { table_name } => compiled.table(table_name).deletes = true,
            AuthAction::Update {
                table_name,
                column_name,
            } => compiled.add_column(table_name, column_name),
            _ => {}
        }
    }

    fn note_change(&self, action: &AuthAction<'_>) {
        if let AuthAction::Insert { table_name }
        | AuthAction::Update { table_name, .. }
        | AuthAction::AlterTable { table_name, .. }
        | AuthAction::DropTable { table_name } = action
        {
            lock(&self.changed).insert((*table_name).to_owned());
        }
    }

    fn tick(&self) -> bool {
        if self.mode.load(Ordering::Relaxed) == Mode::Internal as u8 {
            return false;
        }
        let is_abandoned = lock(&self.caller)
            .as_ref()
            .is_some_and(|caller| caller.strong_count() == 0);
        if is_abandoned {
            self.ticks_left.store(0, Ordering::Relaxed);
        }
        let left = self.ticks_left.load(Ordering::Relaxed);
        self.ticks_left
            .store(left.saturating_sub(1), Ordering::Relaxed);
        if left == 0 {
            self.exhausted.store(true, Ordering::Relaxed);
        }
        left == 0
    }

    fn authorize(&self, context: &AuthContext<'_>) -> Authorization {
        // The checks of `schema` run inside the statements that they check.
        if context
            .accessor
            .is_some_and(|trigger| trigger.starts_with(INTERNAL))
        {
            return Authorization::Allow;
        }
        let Some(rules) = *lock(&self.rules) else {
            return Authorization::Allow;
        };
        let denied = match self.mode.load(Ordering::Relaxed) {
            mode if mode == Mode::Internal as u8 => None,
            mode if mode == Mode::Batch as u8 => {
                self.note_write(&context.action);
                deny_in_batch(&context.action, rules)
            }
            mode if mode == Mode::Migration as u8 => {
                self.note_change(&context.action);
                deny_in_migration(&context.action, rules)
            }
            _ => {
                if let AuthAction::Read {
                    table_name,
                    column_name,
                } = context.action
                {
                    lock(&self.compiled).add_column(table_name, column_name);
                }
                deny_in_query(&context.action, rules)
            }
        };
        match denied {
            None => Authorization::Allow,
            Some(what) => {
                *lock(&self.denied) = Some(what);
                Authorization::Deny
            }
        }
    }
}

/// A mode that ends when this is dropped.
pub(crate) struct Entered<'a>(&'a Gate);

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        self.0.mode.store(Mode::Internal as u8, Ordering::Relaxed);
        *lock(&self.0.rules) = None;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn deny_in_query(action: &AuthAction<'_>, rules: &Rules) -> Option<String> {
    match action {
        AuthAction::Select | AuthAction::Recursive => None,
        AuthAction::Function { function_name } => deny_function(function_name, rules.functions),
        AuthAction::Read {
            table_name,
            column_name,
        } => {
            if column_name.eq_ignore_ascii_case("rowid") {
                return Some("an implicit row id".to_owned());
            }
            deny_table(table_name)
        }
        other => Some(format!("{} in a query", name(other))),
    }
}

fn deny_in_batch(action: &AuthAction<'_>, rules: &Rules) -> Option<String> {
    match action {
        AuthAction::Insert { table_name }
        | AuthAction::Delete { table_name }
        | AuthAction::Update { table_name, .. } => deny_write(table_name),
        AuthAction::Select
        | AuthAction::Recursive
        | AuthAction::Function { .. }
        | AuthAction::Read { .. } => deny_in_query(action, rules),
        other => Some(format!("{} outside of a migration", name(other))),
    }
}

fn deny_in_migration(action: &AuthAction<'_>, rules: &Rules) -> Option<String> {
    match action {
        AuthAction::CreateTable { .. }
        | AuthAction::CreateIndex { .. }
        | AuthAction::CreateView { .. }
        | AuthAction::AlterTable { .. }
        | AuthAction::DropTable { .. }
        | AuthAction::DropIndex { .. }
        | AuthAction::DropView { .. }
        | AuthAction::Reindex { .. } => None,
        // Part of adding a column with a constraint.
        AuthAction::Pragma {
            pragma_name: "quick_check" | "integrity_check",
            ..
        } => None,
        AuthAction::Function { function_name } => deny_function(function_name, rules.functions)
            .and_then(|_| deny_function(function_name, rules.alter_functions)),
        AuthAction::Insert { table_name }
        | AuthAction::Delete { table_name }
        | AuthAction::Update { table_name, .. }
        | AuthAction::Read { table_name, .. }
            if is_schema(table_name) =>
        {
            None
        }
        other => deny_in_batch(other, rules),
    }
}

fn deny_function(function: &str, allowed: &[&str]) -> Option<String> {
    let lower = function.to_ascii_lowercase();
    (!allowed.contains(&lower.as_str())).then(|| format!("function {lower}"))
}

/// Tables that only the DDL of a migration touches, never its own statements:
/// SQLite refuses those.
fn is_schema(table: &str) -> bool {
    const TABLES: &[&str] = &[
        "pragma_quick_check",
        "sqlite_master",
        "sqlite_schema",
        "sqlite_temp_master",
        "sqlite_temp_schema",
    ];
    TABLES.contains(&table)
}

fn deny_write(table: &str) -> Option<String> {
    if table.eq_ignore_ascii_case(MIGRATIONS_TABLE) {
        return Some(format!("writing to table {table}"));
    }
    deny_table(table)
}

/// SQLite's own tables and table-valued functions, and this crate's tables.
fn deny_table(table: &str) -> Option<String> {
    let lower = table.to_ascii_lowercase();
    let own = [
        "sqlite_",
        "pragma_",
        "json_",
        "dbstat",
        "fts",
        "rtree",
        "bytecode",
        "tables_used",
    ];
    let internal = lower.starts_with(INTERNAL) && lower != MIGRATIONS_TABLE;
    let foreign = own.iter().any(|prefix| lower.starts_with(prefix));
    (internal || foreign).then(|| format!("table {table}"))
}

fn name(action: &AuthAction<'_>) -> &'static str {
    match action {
        AuthAction::Insert { .. } | AuthAction::Delete { .. } | AuthAction::Update { .. } => {
            "writing"
        }
        AuthAction::Pragma { .. } => "PRAGMA",
        AuthAction::Attach { .. } | AuthAction::Detach { .. } => "ATTACH",
        AuthAction::Transaction { .. } | AuthAction::Savepoint { .. } => "a transaction",
        AuthAction::CreateTrigger { .. } | AuthAction::DropTrigger { .. } => "a trigger",
        AuthAction::CreateVtable { .. } | AuthAction::DropVtable { .. } => "a virtual table",
        AuthAction::CreateTempIndex { .. }
        | AuthAction::CreateTempTable { .. }
        | AuthAction::CreateTempTrigger { .. }
        | AuthAction::CreateTempView { .. }
        | AuthAction::DropTempIndex { .. }
        | AuthAction::DropTempTable { .. }
        | AuthAction::DropTempTrigger { .. }
        | AuthAction::DropTempView { .. } => "a temporary table",
        _ => "changing the schema",
    }
}

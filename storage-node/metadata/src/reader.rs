use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use runtime::Clock;
use rusqlite::Connection;
use storage_node_api::metadata::{QueryError, Rows, Statement, Value, WatchCursor};
use storage_node_api::migrations::APPLIED_IN_MODULE;
use storage_node_api::query_cache::{ResultCache, Tables};

use crate::limits::{MAX_QUERY_OPS, MAX_QUERY_RESULT_BYTES};
use crate::machine::{SqliteMachine, erase, marker, state_hash};
use crate::rules::Rules;
use crate::sql::gate::{Gate, Mode};
use crate::sql::statement::{Runner, Stop};
use crate::store::Store;
use crate::{FactsDump, Fault, modules};

/// Queries on one replica, beside its applying. Each reads one point in time:
/// everything that was applied before it began.
///
/// On disk at most [`MAX_READERS`](crate::limits::MAX_READERS) run at once, and
/// more wait; in memory they take turns with applying.
#[derive(Clone, Debug)]
pub struct Reader {
    store: Arc<Store>,
}

/// Why a query has no rows.
#[derive(Debug, thiserror::Error)]
pub enum ReadFailure {
    /// The query is at fault.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The replica is.
    #[error(transparent)]
    Fault(#[from] Fault),
}

impl Reader {
    pub(crate) fn new(store: Arc<Store>) -> Self {
        Self { store }
    }

    /// Opens the replica in a directory read-only, whether or not another process is using it. The
    /// calling process must not have that replica open.
    pub fn inspect(directory: &Path) -> Result<Self, Fault> {
        Ok(Self::new(Arc::new(Store::inspect(directory)?)))
    }

    /// Runs one `SELECT`. Blocks, for as long as
    /// [`MAX_QUERY_OPS`](crate::limits::MAX_QUERY_OPS) instructions take at most.
    pub fn query(&self, statement: &Statement) -> Result<Rows, ReadFailure> {
        self.query_for(statement, None)
    }

    /// Like [`query`](Self::query), but fails early once `caller` has no strong reference left.
    pub fn query_for(
        &self,
        statement: &Statement,
        caller: Option<Weak<()>>,
    ) -> Result<Rows, ReadFailure> {
        self.run(statement, caller, &mut Tables::All)
    }

    /// Runs a query, and adds the tables that it reads to `tables`.
    fn run(
        &self,
        statement: &Statement,
        caller: Option<Weak<()>>,
        tables: &mut Tables,
    ) -> Result<Rows, ReadFailure> {
        if statement.guard.is_some() {
            let message = "only statements of a batch have guards".to_owned();
            return Err(QueryError::BadStatement { message }.into());
        }
        if let (APPLIED_IN_MODULE, [Value::Text(module)]) = (&*statement.sql, &*statement.params) {
            let rows = self
                .store
                .read_between_migrations(|connection| modules::applied(connection, module))?;
            *tables = Tables::All;
            return Ok(rows.map_err(Fault::sqlite("query"))?);
        }
        let rows = self.store.read(|connection, gate| {
            // The gate does not see all that a view or a generated column reads.
            if follow_schema(connection, gate, self.store.results.schema()).map_err(Stop::Fault)? {
                *tables = Tables::All;
            }
            gate.allow_ops(MAX_QUERY_OPS);
            let mode = Mode::Query;
            let bytes_left = MAX_QUERY_RESULT_BYTES;
            gate.set_caller(caller);
            let rows = Runner {
                connection,
                gate,
                mode,
                rules: &Rules::QUERY,
                tables,
                bytes_left,
            }
            .run(statement);
            gate.set_caller(None);
            rows
        })?;
        rows.map_err(|stop| match stop {
            Stop::Bad(message) => QueryError::BadStatement { message }.into(),
            Stop::TooManyRows => QueryError::TooManyRows.into(),
            Stop::Exhausted => {
                let message = "the query takes too long".to_owned();
                QueryError::BadStatement { message }.into()
            }
            Stop::Constraint { what, .. } => QueryError::BadStatement { message: what }.into(),
            Stop::Fault(source) => Fault::Sqlite {
                doing: "query",
                source,
            }
            .into(),
        })
    }

    /// Returns what [`query`](Self::query) would return now, if
    /// [`query_and_cache`](Self::query_and_cache) has run the statement since the last change of what it
    /// depends on. Does not block.
    pub fn cached(&self, statement: &Statement) -> Option<Rows> {
        self.store.results.get(statement)
    }

    /// Returns the cache of results.
    pub fn results(&self) -> &ResultCache {
        &self.store.results
    }

    /// Like [`query_for`](Self::query_for), and keeps a small result for [`cached`](Self::cached). Also returns its tables.
    pub fn query_and_cache(
        &self,
        statement: Statement,
        caller: Option<Weak<()>>,
    ) -> Result<(Rows, Tables), ReadFailure> {
        let began = self.store.results.generation();
        let mut tables = Tables::default();
        let rows = self.run(&statement, caller, &mut tables)?;
        self.store
            .results
            .insert(began, &statement, tables.clone(), &rows);
        Ok((rows, tables))
    }

    /// Waits until this replica has applied a batch after the cursor that names the topic, and
    /// returns that batch's position, or `after` on a timeout. Holds no connection or thread.
    pub async fn watch(
        &self,
        topic: &str,
        after: WatchCursor,
        timeout: Duration,
        clock: &dyn Clock,
    ) -> WatchCursor {
        let named = std::pin::pin!(self.store.topics.wait(topic, after));
        match select(named, clock.sleep(timeout)).await {
            Either::Left((position, _)) => position,
            Either::Right(_) => after,
        }
    }

    /// The replica that this reads, for whoever is to apply to it after its first user has let go
    /// of it.
    pub fn machine(&self) -> SqliteMachine {
        SqliteMachine::over(Arc::clone(&self.store))
    }

    /// Begins to read all rows of everything that was applied before. Blocks.
    pub fn dump(&self) -> Result<FactsDump, Fault> {
        FactsDump::open(&self.store)
    }

    /// Reads the whole database and says what is damaged, if anything is. A value
    /// that changed before its page had a checksum shows only in the
    /// [`state_hash`](Self::state_hash).
    pub fn check(&self) -> Result<Option<String>, Fault> {
        self.store.check(crate::integrity::check)
    }

    /// Like [`check`](Self::check), by SQLite's `integrity_check` alone, which is slower on a large
    /// database.
    pub fn check_by_lookups(&self) -> Result<Option<String>, Fault> {
        self.store.check(crate::integrity::check_by_lookups)
    }

    /// Returns the statement of a batch that erases the text and bytes in the stored results of the batches up to a log index, or
    /// `None` if there are none. Blocks.
    pub fn erase_results_statement(&self, through: u64) -> Result<Option<Statement>, Fault> {
        let found = self
            .store
            .read(|connection, _| erase::find(connection, through))?;
        let found = found.map_err(Fault::sqlite("read the stored results of"))?;
        Ok((!found.is_empty()).then(|| erase::statement(through)))
    }

    /// Removes the rows that were deleted before the call from the replica's files. Returns `false` if a dump, a snapshot or a
    /// long query still holds them. Blocks.
    pub fn erase_deleted(&self) -> Result<bool, Fault> {
        self.store.erase_deleted()
    }

    /// Returns the size of the database in bytes.
    pub fn size(&self) -> Result<u64, Fault> {
        self.store.read(|connection, _| {
            let pragma = |name| {
                connection
                    .pragma_query_value(None, name, |row| row.get::<_, u32>(0))
                    .map_err(Fault::sqlite("measure"))
            };
            Ok(u64::from(pragma("page_count")?) * u64::from(pragma("page_size")?))
        })?
    }

    /// The state hash together with the marker of the state that it is of.
    /// Applying goes on meanwhile, if the replica is on disk.
    pub fn state_hash(&self) -> Result<(Option<Bytes>, [u8; 32]), Fault> {
        self.store.read(|connection, _| {
            let point = connection
                .unchecked_transaction()
                .map_err(Fault::sqlite("read"))?;
            Ok((marker(&point)?, state_hash(&point)?))
        })?
    }
}

/// Drops a connection's plans unless they are of this generation of the schema. Returns whether the schema has views
/// or generated columns.
fn follow_schema(connection: &Connection, gate: &Gate, schema: u64) -> rusqlite::Result<bool> {
    if gate.plans().schema != schema {
        gate.forget_plans(connection);
    }
    let mut plans = gate.plans();
    plans.schema = schema;
    if plans.hides_reads.is_none() {
        let select = "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE type = 'view') \
            OR EXISTS (SELECT 1 FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table' AND c.hidden <> 0)";
        plans.hides_reads = Some(connection.query_row(select, [], |row| row.get(0))?);
    }
    Ok(plans.hides_reads != Some(false))
}

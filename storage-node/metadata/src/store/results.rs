//! A cache of query results that holds only results of the current state.
//!
//! Queries are deterministic, so a result is valid until one of its tables changes. A [`Change`] marks its tables
//! before any reader can see it, with the generation that begins when it ends. A result counts only if its query
//! began in that generation or later. A hit therefore equals what SQLite would return at that instant.
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hashlink::LinkedHashMap;
use storage_node_api::metadata::{Rows, Statement, Value};

use crate::limits::{MAX_CACHED_RESULT_BYTES, RESULT_CACHE_BYTES};
use crate::sql::tables::{BUCKETS, Tables};

/// The estimated memory of a map entry, without its strings and values.
const ENTRY_BYTES: usize = 512;

/// The estimated overhead of one allocation.
const ALLOCATION_BYTES: usize = 24;

/// Results by SQL text, then by parameters.
type Results = LinkedHashMap<String, BTreeMap<Vec<Value>, Cached>>;

struct Cached {
    rows: Arc<Rows>,
    began: Generation,
    tables: Tables,
    bytes: usize,
}

/// The cached results of one replica.
#[derive(Default)]
pub(crate) struct ResultCache(Mutex<State>);

#[derive(Default)]
struct State {
    results: Results,
    bytes: usize,
    /// The generation after the last change of each bucket of tables, of any table, and of all tables.
    changed: Vec<u64>,
    any_changed: u64,
    all_changed: u64,
    /// The number of changes that have ended.
    generation: u64,
}

/// The generation in which a query began.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Generation(u64);

/// A change of the state in progress. It ends when dropped.
#[must_use]
pub(crate) struct Change<'a>(&'a ResultCache);

impl ResultCache {
    /// Returns a statement's result in the current state, if it is cached.
    pub(crate) fn get(&self, statement: &Statement) -> Option<Rows> {
        if statement.guard.is_some() {
            return None;
        }
        let state = self.lock();
        let cached = state.results.get(&statement.sql)?.get(&statement.params)?;
        let rows = state.is_current(cached).then(|| Arc::clone(&cached.rows))?;
        drop(state);
        Some(Rows::clone(&rows))
    }

    /// Returns the current generation. Call it before the query whose result is to be inserted.
    pub(crate) fn generation(&self) -> Generation {
        Generation(self.lock().generation)
    }

    /// Returns a number that rises when a change of the schema begins, and again when it ends.
    pub(crate) fn schema(&self) -> u64 {
        let state = self.lock();
        2 * state.all_changed + u64::from(state.generation >= state.all_changed)
    }

    /// Stores a result, unless it is large or a change overlapped its query. A full cache is
    /// emptied first.
    pub(crate) fn insert(
        &self,
        began: Generation,
        statement: Statement,
        tables: Tables,
        rows: &Rows,
    ) {
        let values = rows.rows.iter().chain([&statement.params]);
        let bytes = ENTRY_BYTES + values.map(|row| row_bytes(row)).sum::<usize>();
        if bytes > MAX_CACHED_RESULT_BYTES {
            return;
        }
        let cached = Cached {
            rows: Arc::new(rows.clone()),
            began,
            tables,
            bytes,
        };
        let mut state = self.lock();
        if !state.is_current(&cached) {
            return;
        }
        let text_bytes = ENTRY_BYTES + statement.sql.capacity();
        let evicted = (state.bytes + bytes + text_bytes > RESULT_CACHE_BYTES).then(|| state.take());
        if !state.results.contains_key(&statement.sql) {
            state.bytes += text_bytes;
        }
        let by_params = state
            .results
            .entry(statement.sql)
            .or_insert_with(BTreeMap::new);
        let replaced = by_params.insert(statement.params, cached);
        state.bytes = state.bytes + bytes - replaced.map_or(0, |it| it.bytes);
        drop(state);
        drop(evicted);
    }

    /// Outdates the results that depend on these tables. Call it before any reader can see the change, and with the
    /// lock of the connection that applies, because changes must not overlap.
    pub(crate) fn begin_change(&self, tables: &Tables) -> Change<'_> {
        let mut state = self.lock();
        let next = state.generation + 1;
        state.any_changed = next;
        state.changed.resize(BUCKETS, 0);
        match tables {
            Tables::All => state.all_changed = next,
            Tables::Some(buckets) => buckets.iter().for_each(|it| state.changed[*it] = next),
        }
        Change(self)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn is_current(&self, cached: &Cached) -> bool {
        let changed = match &cached.tables {
            Tables::All => self.any_changed,
            Tables::Some(buckets) => buckets
                .iter()
                .filter_map(|it| self.changed.get(*it))
                .fold(self.all_changed, |a, b| a.max(*b)),
        };
        changed <= cached.began.0
    }

    /// Removes all results, for the caller to free outside the lock.
    fn take(&mut self) -> Results {
        self.bytes = 0;
        std::mem::take(&mut self.results)
    }
}

impl Drop for Change<'_> {
    fn drop(&mut self) {
        self.0.lock().generation += 1;
    }
}

impl fmt::Debug for ResultCache {
    /// Leaves out the rows, which may hold secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ResultCache").finish_non_exhaustive()
    }
}

/// Estimates the memory of a row or a list of parameters.
fn row_bytes(row: &[Value]) -> usize {
    let payload = |value: &Value| match value {
        Value::Null | Value::Integer(_) => 0,
        Value::Text(text) => ALLOCATION_BYTES + text.capacity(),
        Value::Blob(blob) => ALLOCATION_BYTES + blob.capacity(),
    };
    let own = size_of::<Vec<Value>>() + ALLOCATION_BYTES + size_of_val(row);
    own + row.iter().map(payload).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use storage_node_api::metadata::{Guard, Rows, Statement, Value};

    use super::{ResultCache, Tables};
    use crate::limits::{MAX_CACHED_RESULT_BYTES, RESULT_CACHE_BYTES};

    fn select(id: i64) -> Statement {
        Statement::new("SELECT a FROM t WHERE id = $1", [Value::Integer(id)])
    }

    fn table() -> Tables {
        let mut tables = Tables::default();
        tables.insert("t");
        tables
    }

    fn rows(bytes: usize) -> Rows {
        Rows {
            rows: vec![vec![Value::Blob(vec![0; bytes])]],
            changed: 0,
        }
    }

    #[test]
    fn a_result_is_found_only_by_its_own_statement() {
        let cache = ResultCache::default();
        cache.insert(cache.generation(), select(1), table(), &rows(1));
        assert_eq!(cache.get(&select(1)), Some(rows(1)));
        let (mut other_text, mut guarded) = (select(1), select(1));
        other_text.sql.push_str(" AND a > 0");
        guarded.guard = Some(Guard::Rows(1));
        for other in [select(2), other_text, guarded] {
            assert_eq!(cache.get(&other), None, "{other:?}");
        }
    }

    #[test]
    fn no_result_survives_a_change_that_overlaps_or_follows_its_query() {
        let cache = ResultCache::default();
        let before = cache.generation();
        cache.insert(before, select(1), table(), &rows(1));
        let change = cache.begin_change(&table());
        let during = cache.generation();
        for began in [before, during] {
            cache.insert(began, select(1), table(), &rows(1));
            assert_eq!(cache.get(&select(1)), None);
        }
        drop(change);
        for began in [before, during] {
            cache.insert(began, select(1), table(), &rows(1));
            assert_eq!(cache.get(&select(1)), None);
        }
        cache.insert(cache.generation(), select(1), table(), &rows(2));
        assert_eq!(cache.get(&select(1)), Some(rows(2)));
    }

    #[test]
    fn memory_is_bounded() {
        let cache = ResultCache::default();
        let large = rows(MAX_CACHED_RESULT_BYTES);
        cache.insert(cache.generation(), select(0), table(), &large);
        assert_eq!(cache.get(&select(0)), None);
        let (size, ids) = (10_000, 1..1000);
        for id in ids.clone() {
            cache.insert(cache.generation(), select(id), table(), &rows(size));
            assert!(cache.get(&select(id)).is_some());
            assert!(cache.lock().bytes <= RESULT_CACHE_BYTES);
        }
        let cached = ids.filter(|id| cache.get(&select(*id)).is_some());
        assert!(cached.count() * size <= RESULT_CACHE_BYTES);
    }
}

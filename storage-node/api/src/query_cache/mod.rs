//! A cache of query results that holds only results of the current state.
//!
//! Queries are deterministic, so a result is valid until a [`Part`] that it depends on changes. A [`Change`] marks its
//! parts before any reader can see it, with the generation that begins when it ends. A result counts only if its query
//! began in that generation or later. A hit therefore equals what SQLite would return at that instant.
//!
//! A replica has one. A client keeps another that [follows](ResultCache::follow) it, whose hits equal what the replica
//! would have returned at its latest response.

mod tables;

use std::cmp::Ordering;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hashlink::LinkedHashMap;
use serde::{Deserialize, Serialize};

pub use self::tables::{Part, Tables};
use crate::metadata::{Rows, Statement, Value};

/// The largest query result that is cached.
const MAX_CACHED_RESULT_BYTES: usize = 128 << 10;

/// The most memory that one replica's cached query results take.
const RESULT_CACHE_BYTES: usize = 16 << 20;

/// The estimated memory of a map entry, without its strings and values.
const ENTRY_BYTES: usize = 512;

/// The estimated overhead of one allocation.
const ALLOCATION_BYTES: usize = 24;

/// The most changed parts that one response names. A client that has missed more drops its results.
const MAX_REPORTED_CHANGES: usize = 4096;

/// The BLAKE3 hash of a statement's text and parameters.
type Key = [u8; 32];

struct Cached {
    rows: Arc<Rows>,
    began: Generation,
    tables: Tables,
    bytes: usize,
}

/// The cached results of one replica.
#[derive(Default)]
pub struct ResultCache(Mutex<State>);

#[derive(Default)]
struct State {
    /// The least recently used first.
    results: LinkedHashMap<Key, Cached>,
    bytes: usize,
    /// The generation after the last change of each bucket, of any table, and of all tables. A replica has the buckets
    /// in the order of their changes.
    changed: LinkedHashMap<usize, u64>,
    any_changed: u64,
    all_changed: u64,
    /// The number of changes that have ended.
    generation: u64,
}

/// The generation in which a query began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Generation(u64);

/// A generation of one run of a node, which starts to count again when it restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// The random id of the run.
    pub run: u64,
    /// The generation.
    pub generation: Generation,
}

/// The changes that a replica has begun after a generation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changes {
    since: u64,
    generation: u64,
    changed: Vec<(usize, u64)>,
    any_changed: u64,
    all_changed: u64,
}

/// The facts with which a client can keep the result of a query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Validity {
    /// The point at which the query began.
    pub began: Cursor,
    /// The tables that it read.
    pub tables: Tables,
    /// The changes from the client's cursor until after the query.
    pub changes: Changes,
}

/// A change of the state in progress. It ends when dropped.
#[must_use]
pub struct Change<'a>(&'a ResultCache);

impl ResultCache {
    /// Returns a statement's result in the current state, if it is cached.
    pub fn get(&self, statement: &Statement) -> Option<Rows> {
        self.get_with_tables(statement, &mut Tables::All)
    }

    /// Like [`get`](Self::get), and adds the tables of the result to `tables`.
    pub fn get_with_tables(&self, statement: &Statement, tables: &mut Tables) -> Option<Rows> {
        if statement.guard.is_some() {
            return None;
        }
        let key = key(statement);
        let mut state = self.lock();
        if !state.is_current(state.results.get(&key)?) {
            state.remove(&key);
            return None;
        }
        let cached = state.results.to_back(&key)?;
        let rows = Arc::clone(&cached.rows);
        tables.extend(&cached.tables);
        drop(state);
        Some(Rows::clone(&rows))
    }

    /// Returns the current generation. Call it before the query whose result is to be inserted.
    pub fn generation(&self) -> Generation {
        Generation(self.lock().generation)
    }

    /// Returns a number that rises when a change of the schema begins, and again when it ends.
    pub fn schema(&self) -> u64 {
        let state = self.lock();
        2 * state.all_changed + u64::from(state.generation >= state.all_changed)
    }

    /// Stores a result, unless it is large or a change overlapped its query. A full cache drops the results that
    /// were used least recently.
    pub fn insert(&self, began: Generation, statement: &Statement, tables: Tables, rows: &Rows) {
        let buckets = match &tables {
            Tables::All => 0,
            Tables::Some(buckets) => buckets.capacity() * size_of::<usize>(),
        };
        let values: usize = rows.rows.iter().map(|row| row_bytes(row)).sum();
        let bytes = ENTRY_BYTES + buckets + values;
        if bytes > MAX_CACHED_RESULT_BYTES {
            return;
        }
        let cached = Cached {
            rows: Arc::new(rows.clone()),
            began,
            tables,
            bytes,
        };
        let key = key(statement);
        let mut state = self.lock();
        if !state.is_current(&cached) {
            return;
        }
        state.remove(&key);
        state.results.insert(key, cached);
        state.bytes += bytes;
        while state.bytes > RESULT_CACHE_BYTES
            && let Some((_, evicted)) = state.results.pop_front()
        {
            state.bytes -= evicted.bytes;
        }
    }

    /// Outdates the results that depend on these tables. Call it before any reader can see the change, and with the
    /// lock of the connection that applies, because changes must not overlap.
    pub fn begin_change(&self, tables: &Tables) -> Change<'_> {
        let mut state = self.lock();
        let next = state.generation + 1;
        state.any_changed = next;
        match tables {
            Tables::All => state.all_changed = next,
            Tables::Some(buckets) => {
                for bucket in buckets {
                    state.changed.insert(*bucket, next);
                }
            }
        }
        Change(self)
    }

    /// Returns the changes after a generation, including one in progress. If they are too many, it returns those
    /// after a later generation.
    pub fn changes(&self, Generation(since): Generation) -> Changes {
        let state = self.lock();
        let newest_first = state.changed.iter().rev().map(|it| (*it.0, *it.1));
        let mut later = newest_first.take_while(|it| it.1 > since);
        let changed = later.by_ref().take(MAX_REPORTED_CHANGES).collect();
        Changes {
            since: later.next().map_or(since, |it| it.1),
            generation: state.generation,
            changed,
            any_changed: state.any_changed,
            all_changed: state.all_changed,
        }
    }

    /// Applies the changes of the cache that this one follows, in any order. Returns how the newest of them compares with
    /// the newest that was known.
    pub fn follow(&self, changes: &Changes) -> Ordering {
        let mut state = self.lock();
        let order =
            (changes.any_changed, changes.generation).cmp(&(state.any_changed, state.generation));
        // Any table may have changed in a gap.
        if changes.since > state.generation {
            state.all_changed = state.all_changed.max(changes.since);
        }
        for (bucket, generation) in &changes.changed {
            let known = state.changed.entry(*bucket).or_insert(0);
            *known = (*known).max(*generation);
        }
        state.all_changed = state.all_changed.max(changes.all_changed);
        state.any_changed = state.any_changed.max(changes.any_changed);
        state.generation = state.generation.max(changes.generation);
        order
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
                .filter_map(|it| self.changed.get(it))
                .fold(self.all_changed, |a, b| a.max(*b)),
        };
        changed <= cached.began.0
    }

    fn remove(&mut self, key: &Key) {
        self.bytes -= self.results.remove(key).map_or(0, |it| it.bytes);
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

fn key(statement: &Statement) -> Key {
    let bytes = postcard::to_vec(&(&statement.sql, &statement.params));
    blake3::hash(&bytes.expect("postcard can write every value")).into()
}

/// Estimates the memory of a row.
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
    use super::{
        MAX_CACHED_RESULT_BYTES, MAX_REPORTED_CHANGES, Part, RESULT_CACHE_BYTES, ResultCache,
        Tables,
    };
    use crate::metadata::{Guard, Rows, Statement, Value};

    fn select(id: i64) -> Statement {
        Statement::new("SELECT a FROM t WHERE id = $1", [Value::Integer(id)])
    }

    fn table() -> Tables {
        let mut tables = Tables::default();
        tables.insert("t", Part::Rows);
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
        cache.insert(cache.generation(), &select(1), table(), &rows(1));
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
        cache.insert(before, &select(1), table(), &rows(1));
        let change = cache.begin_change(&table());
        let during = cache.generation();
        for began in [before, during] {
            cache.insert(began, &select(1), table(), &rows(1));
            assert_eq!(cache.get(&select(1)), None);
        }
        drop(change);
        for began in [before, during] {
            cache.insert(began, &select(1), table(), &rows(1));
            assert_eq!(cache.get(&select(1)), None);
        }
        cache.insert(cache.generation(), &select(1), table(), &rows(2));
        assert_eq!(cache.get(&select(1)), Some(rows(2)));
    }

    #[test]
    fn a_follower_holds_only_results_of_the_latest_response_whatever_their_order() {
        let (replica, mut follower) = (ResultCache::default(), ResultCache::default());
        let (mut values, mut known, mut in_flight) = ([0; 3], [0; 3], Vec::new());
        let (mut seed, mut hits) = (1_usize, 0);
        let mut below = |limit: usize| {
            seed = seed * 48_271 % 0x7fff_ffff;
            seed % limit
        };
        for _ in 0..20_000 {
            let table = below(3);
            let tables = if below(10) == 0 {
                Tables::All
            } else {
                Tables::Some(vec![table])
            };
            match below(20) {
                0..3 => {
                    let _change = replica.begin_change(&tables);
                    values[table] += 1;
                }
                3..11 => in_flight.push((
                    table,
                    tables,
                    values,
                    replica.generation(),
                    replica.changes(follower.generation()),
                )),
                11 => (follower, known) = Default::default(),
                _ if in_flight.is_empty() => {}
                _ => {
                    let (table, tables, state, began, changes) =
                        in_flight.swap_remove(below(in_flight.len()));
                    follower.follow(&changes);
                    follower.insert(began, &select(table as i64), tables, &rows(state[table]));
                    known = known.max(state);
                }
            }
            if let Some(found) = follower.get(&select(table as i64)) {
                assert_eq!(found, rows(known[table]));
                hits += 1;
            }
        }
        assert!(hits > 1000, "{hits}");
    }

    #[test]
    fn a_follower_that_missed_more_changes_than_are_reported_drops_its_results() {
        for (others, is_kept) in [
            (MAX_REPORTED_CHANGES, true),
            (MAX_REPORTED_CHANGES + 1, false),
        ] {
            let (replica, follower) = (ResultCache::default(), ResultCache::default());
            for id in [0, 1] {
                let tables = Tables::Some(vec![id as usize]);
                follower.insert(replica.generation(), &select(id), tables, &rows(1));
            }
            for bucket in 1..=others {
                drop(replica.begin_change(&Tables::Some(vec![bucket])));
            }
            let changes = replica.changes(follower.generation());
            assert_eq!(changes.changed.len(), MAX_REPORTED_CHANGES);
            follower.follow(&changes);
            assert_eq!(follower.get(&select(0)).is_some(), is_kept);
            assert_eq!(follower.get(&select(1)), None);
        }
    }

    #[test]
    fn a_full_cache_keeps_what_is_in_use() {
        let cache = ResultCache::default();
        for id in 0..5000 {
            cache.insert(cache.generation(), &select(id), table(), &rows(10_000));
            assert!(cache.get(&select(0)).is_some());
        }
        assert!((4000..5000).all(|id| cache.get(&select(id)).is_some()));
        assert_eq!(cache.get(&select(1)), None);
    }

    #[test]
    fn memory_is_bounded() {
        let cache = ResultCache::default();
        let large = rows(MAX_CACHED_RESULT_BYTES);
        cache.insert(cache.generation(), &select(0), table(), &large);
        assert_eq!(cache.get(&select(0)), None);
        let (size, ids) = (10_000, 1..3000);
        for id in ids.clone() {
            cache.insert(cache.generation(), &select(id), table(), &rows(size));
            assert!(cache.get(&select(id)).is_some());
            assert!(cache.lock().bytes <= RESULT_CACHE_BYTES);
        }
        let cached = ids.filter(|id| cache.get(&select(*id)).is_some());
        assert!(cached.count() * size <= RESULT_CACHE_BYTES);
    }
}

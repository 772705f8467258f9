//! Events that are too frequent for a SQL write each, and are written in batches.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use platform_db::{Db, Statement, Value};
use runtime::Timestamp;
use tokio::sync::Notify;

use crate::audit::Event;

/// How long events are collected before they are written.
const FLUSH_DELAY: Duration = Duration::from_secs(5);

/// The most distinct events of one action that are collected. The limit is per action, so that a
/// flood of clones cannot displace a force-push.
const EVENTS_PER_ACTION: usize = 10_000;

/// The size of the rows of one table that are collected.
const ROW_BYTES_PER_TABLE: usize = 16 << 20;

/// The size of one SQL batch.
const BATCH_BYTES: usize = 56 << 10;

/// A bounded buffer of audit events. Clones share it.
///
/// Equal events become one with a `count`. Events that do not fit are counted in `audit.overflow`.
#[derive(Clone, Debug)]
pub struct AuditBuffer(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    db: Db,
    collected: Mutex<BTreeMap<&'static str, Collected>>,
    /// The rest of a flush. A statement stays until it has committed, so a flush may fail or be cancelled.
    unwritten: tokio::sync::Mutex<Vec<Statement>>,
    has_events: Notify,
}

/// The events of one action, or the rows of one table.
#[derive(Debug, Default)]
struct Collected {
    events: HashMap<Event, Occurrences>,
    rows: Vec<Statement>,
    row_bytes: usize,
    dropped: Option<Occurrences>,
}

impl Collected {
    fn count_dropped(&mut self, action: &str, first: Timestamp) {
        if self.dropped.is_none() {
            tracing::error!(
                action,
                "the audit buffer is full, further events are only counted"
            );
        }
        let none = Occurrences { first, count: 0 };
        self.dropped.get_or_insert(none).count += 1;
    }
}

#[derive(Debug)]
struct Occurrences {
    first: Timestamp,
    count: u64,
}

impl AuditBuffer {
    pub(crate) fn new(db: Db) -> Self {
        Self(Arc::new(Shared {
            db,
            collected: Mutex::default(),
            unwritten: tokio::sync::Mutex::default(),
            has_events: Notify::new(),
        }))
    }

    /// Adds an event with the present time.
    pub fn record(&self, event: Event) {
        let (action, first) = (event.action(), self.0.db.now());
        let none = Occurrences { first, count: 0 };
        let mut collected = self.collected();
        let own = collected.entry(action).or_default();
        if own.events.len() < EVENTS_PER_ACTION || own.events.contains_key(&event) {
            own.events.entry(event).or_insert(none).count += 1;
        } else {
            own.count_dropped(action, first);
        }
        self.0.has_events.notify_one();
    }

    /// Adds a row that a module keeps about git traffic, to be written in the same batches. The statement may run twice,
    /// and must not fail for any values: it would hold back all later events.
    pub fn record_row(&self, table: &'static str, insert: Statement) {
        let (bytes, mut collected) = (size(&insert), self.collected());
        let own = collected.entry(table).or_default();
        if own.row_bytes + bytes <= ROW_BYTES_PER_TABLE {
            own.row_bytes += bytes;
            own.rows.push(insert);
        } else {
            own.count_dropped(table, self.0.db.now());
        }
        self.0.has_events.notify_one();
    }

    /// Writes events shortly after they are recorded, until the future is dropped.
    #[boxed::future]
    pub async fn run(&self) {
        loop {
            self.0.has_events.notified().await;
            self.0.db.runtime().clock.sleep(FLUSH_DELAY).await;
            self.flush().await;
        }
    }

    /// Writes every event recorded so far. A failure is logged, and the next flush tries again.
    #[boxed::future]
    pub async fn flush(&self) {
        let mut unwritten = self.0.unwritten.lock().await;
        if self.write(&mut unwritten).await {
            *unwritten = self.take_statements();
            self.write(&mut unwritten).await;
        }
    }

    /// Returns whether all statements have committed.
    async fn write(&self, statements: &mut Vec<Statement>) -> bool {
        while !statements.is_empty() {
            let start = last_batch_start(statements);
            if let Err(error) = self.0.db.execute(statements[start..].to_vec()).await {
                let collected: usize = self.collected().values().map(|it| it.events.len()).sum();
                let events = statements.len() + collected;
                tracing::warn!(%error, events, "cannot write buffered audit events");
                self.0.has_events.notify_one();
                return false;
            }
            statements.truncate(start);
        }
        true
    }

    fn take_statements(&self) -> Vec<Statement> {
        let collected = std::mem::take(&mut *self.collected());
        let (mut rows, mut statements) = (Vec::new(), Vec::new());
        for (action, own) in collected {
            let (events, dropped) = (own.events, own.dropped);
            rows.extend(own.rows);
            let events = events.into_iter().map(|(event, seen)| match seen.count {
                1 => (event, seen.first),
                count => (event.detail("count", count), seen.first),
            });
            let overflow = dropped.map(|seen| {
                let event = Event::new("audit.overflow", action).with_actor(Default::default());
                (event.detail("count", seen.count), seen.first)
            });
            for (event, time) in events.chain(overflow) {
                let mut statement = event.statement_at(&self.0.db, time);
                // A batch whose outcome is unknown is sent again.
                statement.sql.push_str(" ON CONFLICT DO NOTHING");
                statements.push(statement);
            }
        }
        // The last ones are written first.
        rows.extend(statements);
        rows
    }

    fn collected(&self) -> MutexGuard<'_, BTreeMap<&'static str, Collected>> {
        self.0
            .collected
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Estimates the bytes that a statement adds to a batch.
fn size(statement: &Statement) -> usize {
    let of_value = |value: &Value| match value {
        Value::Text(text) => text.len() + 10,
        _ => 10,
    };
    statement.sql.len() + statement.params.iter().map(of_value).sum::<usize>()
}

/// Returns the index from which the statements fit into a batch, which takes at least one.
fn last_batch_start(statements: &[Statement]) -> usize {
    let mut bytes = 0;
    let fitting = statements.iter().rev().take_while(|statement| {
        bytes += size(statement);
        bytes <= BATCH_BYTES
    });
    statements.len().saturating_sub(fitting.count().max(1))
}

#[cfg(test)]
mod tests {
    use platform_db::sql;

    use super::{BATCH_BYTES, EVENTS_PER_ACTION, ROW_BYTES_PER_TABLE, last_batch_start};
    use crate::Forge;
    use crate::audit::Event;
    use crate::testing::forge;

    async fn rows(forge: &Forge, condition: &str) -> Vec<String> {
        let query = format!(
            "SELECT action || ' ' || target || ' ' || details AS entry FROM audit_events \
             WHERE {condition} ORDER BY action"
        );
        forge.db.fetch_all(sql!(query)).await.unwrap()
    }

    #[test]
    fn a_batch_is_limited_by_its_size_and_never_empty() {
        let statements = |bytes: usize| vec![sql!("SELECT $1", "x".repeat(bytes)); 5];
        assert_eq!(last_batch_start(&statements(1)), 0);
        assert_eq!(last_batch_start(&statements(BATCH_BYTES / 3)), 3);
        assert_eq!(last_batch_start(&statements(BATCH_BYTES)), 4);
    }

    #[tokio::test]
    async fn an_overflow_is_recorded_and_displaces_no_other_action() {
        let forge = forge().await;
        for number in (0..EVENTS_PER_ACTION + 3).chain([0]) {
            forge.audit.record(Event::new("git.clone", number));
        }
        forge.audit.record(Event::new("git.force_push", 0));
        assert!(rows(&forge, "1 = 1").await.is_empty());
        forge.audit.flush().await;
        let expected = [
            r#"audit.overflow git.clone {"count":"3"}"#,
            r#"git.clone 0 {"count":"2"}"#,
            "git.force_push 0 {}",
        ];
        assert_eq!(rows(&forge, "target IN ('0', 'git.clone')").await, expected);
        assert_eq!(
            rows(&forge, "details = '{}' AND action = 'git.clone'")
                .await
                .len(),
            EVENTS_PER_ACTION - 1
        );
    }

    #[tokio::test]
    async fn a_row_that_does_not_fit_is_counted() {
        let forge = forge().await;
        let large = sql!("SELECT $1", "x".repeat(ROW_BYTES_PER_TABLE));
        let small = Event::new("git.push", "a").statement(&forge.db);
        forge.audit.record_row("things", large);
        forge.audit.record_row("things", small);
        forge.audit.flush().await;
        let expected = [r#"audit.overflow things {"count":"1"}"#, "git.push a {}"];
        assert_eq!(rows(&forge, "1 = 1").await, expected);
    }

    #[tokio::test]
    async fn a_failed_or_repeated_batch_neither_loses_nor_doubles_events() {
        let forge = forge().await;
        let audit = &forge.audit;
        audit.record(Event::new("git.clone", "a"));
        let applied = audit.take_statements();
        forge.db.execute(applied.clone()).await.unwrap();
        audit.record(Event::new("git.fetch", "b"));
        let failing = vec![sql!("SELECT missing FROM audit_events")];
        *audit.0.unwritten.lock().await = [applied, audit.take_statements(), failing].concat();
        audit.record(Event::new("git.push", "c"));
        audit.flush().await;
        assert_eq!(rows(&forge, "1 = 1").await.len(), 1);
        audit.0.unwritten.lock().await.pop();
        audit.flush().await;
        assert_eq!(
            rows(&forge, "1 = 1").await,
            ["git.clone a {}", "git.fetch b {}", "git.push c {}"]
        );
    }
}

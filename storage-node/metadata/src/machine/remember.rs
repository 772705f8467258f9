//! Replies by request id, so that a retry gets the first one. Refusals as well:
//! a caller that was told "nothing happened" must not find later that an earlier
//! attempt, late in the log, did happen.
//!
//! The last [`REMEMBERED_REQUESTS`] replies are always kept. The first entry with a time gives the database a
//! [`Clock`], and from then on older ones stay until [`BATCH_RETENTION`] after their deadline, or until they take more
//! than [`MAX_REPLY_BYTES`]. The clock is past the deadline of every forgotten id, so no such batch runs again.

use bytes::Bytes;
use rusqlite::{Connection, OptionalExtension};
use storage_node_api::Timestamp;
use storage_node_api::limits::{
    BATCH_LIFETIME, BATCH_RETENTION, MAX_BATCH_LIFETIME, REMEMBERED_REQUESTS,
};
use storage_node_api::metadata::check_deadline;

use super::clock::Clock;
use crate::command::Timing;
use crate::limits::{EXPIRED_PER_ENTRY, MAX_REPLY_BYTES, REPLY_OVERHEAD_BYTES};
use crate::store::Active;
use crate::{Fault, Refusal};

/// The remembered replies, during one transaction.
pub(super) struct Replies<'a> {
    active: &'a Active,
    /// `None` until the database has applied a batch with a time.
    retention: Option<Retention>,
}

/// The row of `_devflow_retention`.
#[derive(Clone, Copy, Debug)]
struct Retention {
    clock: Clock,
    /// The size of all remembered replies.
    bytes: u64,
}

impl<'a> Replies<'a> {
    pub(super) fn load(active: &'a Active) -> Result<Self, Fault> {
        let retention = Retention::load(&active.connection);
        let retention = retention.map_err(Fault::sqlite("read the clock of"))?;
        Ok(Self { active, retention })
    }

    /// Stores what is kept in memory. Call it before the commit.
    pub(super) fn save(self) -> Result<(), Fault> {
        let save = |it: Retention| it.save(&self.active.connection);
        (self.retention.map_or(Ok(()), save)).map_err(Fault::sqlite("write the clock of"))
    }

    /// Moves the clock on to an entry.
    pub(super) fn follow(&mut self, timing: Timing) -> Result<(), Fault> {
        if let Some(retention) = &mut self.retention {
            retention.clock.follow(timing.proposed);
            return Ok(());
        }
        let connection = &self.active.connection;
        let retention = Retention::create(connection, timing.proposed);
        self.retention = Some(retention.map_err(Fault::sqlite("add a clock to"))?);
        self.active.gate.forget_plans(connection);
        Ok(())
    }

    /// Returns the reply to the request of this id, if it is remembered.
    pub(super) fn recall(&self, id: &[u8; 16]) -> Result<Option<Bytes>, Fault> {
        let recall = || {
            (self.active.connection)
                .prepare_cached("SELECT reply FROM _devflow_requests WHERE id = ?1")?
                .query_row([id.as_slice()], |row| row.get::<_, Vec<u8>>(0))
                .optional()
        };
        Ok(recall()
            .map_err(Fault::sqlite("recall a request from"))?
            .map(Bytes::from))
    }

    /// Returns the refusal of a batch that is not remembered and may not run with this deadline.
    pub(super) fn refusal(&self, deadline: Option<Timestamp>) -> Option<Refusal> {
        let now = self.retention?.clock.now;
        let is_refused = check_deadline(deadline?, now).is_err();
        is_refused.then_some(Refusal::Deadline { now })
    }

    /// Erases the text and bytes in the replies up to a log index.
    pub(super) fn erase(&mut self, through: u64) -> Result<(), Fault> {
        let freed = super::erase::erase(&self.active.connection, through);
        let freed = freed.map_err(Fault::sqlite("erase the stored results of"))?;
        if let Some(retention) = &mut self.retention {
            retention.bytes = retention.bytes.saturating_sub(freed);
        }
        Ok(())
    }

    /// Keeps a reply, and drops old ones.
    pub(super) fn remember(
        &mut self,
        id: &[u8; 16],
        reply: &[u8],
        deadline: Option<Timestamp>,
    ) -> Result<(), Fault> {
        let connection = &self.active.connection;
        let mut remember = || {
            let sequence: i64 = connection
                .prepare_cached("SELECT coalesce(max(sequence), 0) + 1 FROM _devflow_requests")?
                .query_row([], |row| row.get(0))?;
            let last_old = sequence - REMEMBERED_REQUESTS.cast_signed();
            let Some(retention) = &mut self.retention else {
                connection
                    .prepare_cached("INSERT INTO _devflow_requests VALUES (?1, ?2, ?3)")?
                    .execute((sequence, id.as_slice(), reply))?;
                return connection
                    .prepare_cached("DELETE FROM _devflow_requests WHERE sequence <= ?1")?
                    .execute([last_old])
                    .map(drop);
            };
            let deadline = deadline.unwrap_or(retention.clock.now.plus(BATCH_LIFETIME));
            connection
                .prepare_cached("INSERT INTO _devflow_requests VALUES (?1, ?2, ?3, ?4)")?
                .execute((sequence, id.as_slice(), reply, deadline.0.cast_signed()))?;
            retention.bytes += reply.len() as u64 + REPLY_OVERHEAD_BYTES;
            retention.forget(connection, last_old)
        };
        remember().map_err(Fault::sqlite("remember a request in"))
    }
}

impl Retention {
    fn load(connection: &Connection) -> rusqlite::Result<Option<Self>> {
        if !connection.table_exists(None, "_devflow_retention")? {
            return Ok(None);
        }
        let select = "SELECT now, ahead, bytes FROM _devflow_retention";
        connection.prepare_cached(select)?.query_row([], |row| {
            let number = |column: usize| row.get(column).map(i64::cast_unsigned);
            let (now, ahead, bytes) = (Timestamp(number(0)?), number(1)?, number(2)?);
            let clock = Clock { now, ahead };
            Ok(Some(Self { clock, bytes }))
        })
    }

    fn save(self, connection: &Connection) -> rusqlite::Result<()> {
        connection
            .prepare_cached("UPDATE _devflow_retention SET now = ?1, ahead = ?2, bytes = ?3")?
            .execute([self.clock.now.0, self.clock.ahead, self.bytes].map(u64::cast_signed))
            .map(drop)
    }

    /// Starts the clock. The replies that are there get the latest deadline that a retry of theirs can name.
    fn create(connection: &Connection, now: Timestamp) -> rusqlite::Result<Self> {
        let deadline = now.plus(MAX_BATCH_LIFETIME).0.cast_signed();
        // These texts are part of the replicated state.
        connection.execute_batch(&format!(
            "ALTER TABLE _devflow_requests ADD COLUMN deadline INTEGER NOT NULL DEFAULT {deadline}; \
             CREATE TABLE _devflow_retention (one INTEGER PRIMARY KEY CHECK (one = 1), \
             now INTEGER NOT NULL, ahead INTEGER NOT NULL, bytes INTEGER NOT NULL); \
             INSERT INTO _devflow_retention VALUES (1, 0, 0, 0)"
        ))?;
        let bytes: i64 = connection.query_row(
            "SELECT coalesce(sum(length(reply) + ?1), 0) FROM _devflow_requests",
            [REPLY_OVERHEAD_BYTES.cast_signed()],
            |row| row.get(0),
        )?;
        Ok(Self {
            clock: Clock { now, ahead: 0 },
            bytes: bytes.cast_unsigned(),
        })
    }

    /// Drops the oldest replies up to the sequence number `last`, while they are expired or too large.
    fn forget(&mut self, connection: &Connection, last: i64) -> rusqlite::Result<()> {
        let mut oldest = connection.prepare_cached(
            "SELECT sequence, deadline, length(reply) FROM _devflow_requests \
             WHERE sequence <= ?1 ORDER BY sequence LIMIT 1",
        )?;
        for count in 0_u64.. {
            let found: Option<(i64, i64, u32)> = oldest
                .query_row([last], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)))
                .optional()?;
            let Some((sequence, deadline, bytes)) = found else {
                break;
            };
            let deadline = Timestamp(deadline.cast_unsigned());
            let is_due =
                count < EXPIRED_PER_ENTRY && self.clock.now.since(deadline) > BATCH_RETENTION;
            if !is_due && self.bytes <= MAX_REPLY_BYTES {
                break;
            }
            connection
                .prepare_cached("DELETE FROM _devflow_requests WHERE sequence = ?1")?
                .execute([sequence])?;
            self.bytes = self
                .bytes
                .saturating_sub(u64::from(bytes) + REPLY_OVERHEAD_BYTES);
            self.clock.pass(deadline);
        }
        Ok(())
    }
}

//! The events that a stream has still to send.
//!
//! A position in the log would skip events: ids are random, buffered and recovered events are dated in the past, and
//! transactions commit in any order. The statement that inserts an event therefore marks it with the ids of the site's
//! queue and of its owner's, if they exist. An acknowledgement removes a mark, and retention keeps marked events.
//!
//! Every audited write reads `audit_queues`, so that table holds nothing that a delivery changes. Its `owner_id` is 0
//! for the site. The marks of a closed queue stay, and have no effect.

use platform_db::{Db, DbError, SqlBuilder, Statement, sql};

use crate::AccountId;
use crate::audit::search::{COLUMNS, hide_addresses};
use crate::audit::{Entry, Scope};

/// The condition that no open queue holds the event `e`.
pub(super) const IS_UNQUEUED: &str = "NOT EXISTS (SELECT 1 FROM audit_queues q WHERE q.id = e.site_queue) \
     AND NOT EXISTS (SELECT 1 FROM audit_queues q WHERE q.id = e.owner_queue)";

/// A queue of the events of the site or of one organisation. Each has at most one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventQueue {
    /// Its id, which is never used again.
    pub id: i64,
    /// The organisation; `None` for the site.
    pub owner: Option<AccountId>,
}

impl EventQueue {
    /// The condition that the row `q` of `audit_queues` has events.
    pub const HAS_EVENTS: &str = "(EXISTS (SELECT 1 FROM audit_events e WHERE e.site_queue = q.id) \
         OR EXISTS (SELECT 1 FROM audit_events e WHERE e.owner_queue = q.id))";

    /// Returns the statement after which every new event enters the queue.
    pub fn open(self) -> Statement {
        let insert = "INSERT INTO audit_queues (id, owner_id) VALUES ($1, $2)";
        sql!(insert, self.id, self.owner.map_or(0, |owner| owner.0))
    }

    /// Returns the statement that ends the queues whose ids a query selects.
    pub fn close_selected(ids: Statement) -> Statement {
        SqlBuilder::new(sql!("DELETE FROM audit_queues WHERE id IN"))
            .push_subquery(ids)
            .build()
    }

    /// Returns its oldest events, as the readers of its log see them.
    #[boxed::future]
    pub async fn peek(self, db: &Db, limit: usize) -> Result<Vec<Entry>, DbError> {
        let select = format!(
            "SELECT {COLUMNS} FROM audit_events WHERE {} = $1 ORDER BY created, id LIMIT $2",
            self.column()
        );
        let mut entries: Vec<Entry> = db.fetch_all(sql!(select, self.id, limit)).await?;
        let scope = self.owner.map_or(Scope::Site, Scope::Organization);
        hide_addresses(scope, &mut entries);
        Ok(entries)
    }

    /// Counts its events, up to `limit`.
    #[boxed::future]
    pub async fn count(self, db: &Db, limit: u64) -> Result<u64, DbError> {
        let select = format!(
            "SELECT count(*) FROM (SELECT id FROM audit_events WHERE {} = $1 LIMIT $2) AS queued",
            self.column()
        );
        db.fetch_one(sql!(select, self.id, limit)).await
    }

    /// Returns the statement that removes events which [`peek`](Self::peek) returned.
    pub fn acknowledge(self, ids: &[i64]) -> Statement {
        let update = format!("UPDATE audit_events SET {} = NULL", self.column());
        SqlBuilder::new(sql!(update))
            .push_in("WHERE id", ids)
            .build()
    }

    fn column(self) -> &'static str {
        match self.owner {
            Some(_) => "owner_queue",
            None => "site_queue",
        }
    }
}

//! The event log.
//!
//! Publishing adds one row of `events` to the batch of a change. After the commit, the [router] takes the waiting rows
//! in one batch: it drops the events that nobody wants, stores the statements of consumers, and leaves the rest to
//! one [delivery] job per subject. A subscriber that fails or is slow gets a job of its own, so it holds nothing back.
//!
//! Rows without a payload are [changes], which each process follows by their position.

pub(crate) mod changes;
pub(crate) mod delivery;
pub(crate) mod feed;
pub(crate) mod router;
pub(crate) mod subscriber;

use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_resources::Work;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::job::{encode, tenant_values};

/// The topic that wakes the router.
const PUBLISHED: &str = "events";

/// Something that happened, which other modules can subscribe to.
pub trait Event: Serialize + DeserializeOwned + Send + 'static {
    /// The stored name, such as `refs.pushed`. It must be unique and never change.
    const NAME: &'static str;

    /// Returns a query for the account that its delivery is charged to, like [`Job::owner`](crate::Job::owner).
    fn owner(&self) -> Option<Statement> {
        None
    }

    /// Returns the name of the changed thing, such as `issue.7`. The events of one subject are delivered in the order
    /// of their commits, and share a job.
    fn subject(&self) -> Option<String> {
        None
    }

    /// Returns an SQL condition without which nothing is published, such as that the change has an effect.
    fn condition(&self) -> Option<Statement> {
        None
    }

    /// Adds a statement to `batch` that publishes the event.
    fn publish(&self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        let row = (Self::NAME, encode(Self::NAME, self)?);
        batch.push(insert(
            db,
            row,
            self.subject(),
            self.owner(),
            self.condition(),
        ));
        batch.notify(PUBLISHED);
        Ok(())
    }
}

fn insert(
    db: &Db,
    (name, payload): (&str, String),
    subject: Option<String>,
    owner: Option<Statement>,
    condition: Option<Statement>,
) -> Statement {
    const INSERT: &str = "INSERT INTO events (id, name, payload, subject, ordinal, tenant, requester) SELECT $1, $2, $3, $4,";
    // The ordinal must grow even if this frontend's clock is behind another's.
    const NEXT: &str = "(SELECT coalesce(max(e.ordinal) + 1, $5) FROM events e \
        WHERE e.subject = $4 AND e.ordinal >= $5)";
    let id = db.new_id();
    let (subject, ordinal) = subject.map_or_else(|| (id.to_string(), "$5"), |it| (it, NEXT));
    let values = format!("{INSERT} {ordinal},");
    let mut insert = SqlBuilder::new(sql!(values, id, name, payload, subject, db.now()));
    insert.push(tenant_values(owner, Work::current_tenant().0));
    if let Some(condition) = condition {
        insert.push(sql!("WHERE")).push(condition);
    }
    insert.build()
}

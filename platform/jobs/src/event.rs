use platform_db::{Batch, Db, DbError, Statement, sql};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::TOPIC;
use crate::job::encode;

/// Something that happened, delivered as one job to each subscriber.
///
/// Subscriptions are rows that workers write when they start, so a publisher needs no registry and
/// also reaches subscribers that only a newer frontend has.
pub trait Event: Serialize + DeserializeOwned + Send + 'static {
    /// The stored name, such as `refs.pushed`. It must be unique and never change.
    const NAME: &'static str;

    /// Adds a statement to `batch` that enqueues a delivery for each subscriber.
    fn publish(&self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        batch.push(deliveries(db, Self::NAME, encode(Self::NAME, self)?));
        batch.notify(TOPIC);
        Ok(())
    }
}

/// Returns the statement that enqueues an event's deliveries. Each job's id is the sum of a random
/// number and the subscription's random id, modulo 2^53.
pub(crate) fn deliveries(db: &Db, event: &str, payload: String) -> Statement {
    sql!(
        "INSERT INTO jobs (id, name, run_at, created, payload) \
         SELECT ($1 + id) % 9007199254740992, job, $2, $2, $3 \
         FROM event_subscriptions WHERE event = $4",
        db.new_id(),
        db.now(),
        payload,
        event
    )
}

use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use platform_resources::Work;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::TOPIC;
use crate::job::{INSERT, ON_DUPLICATE, encode, tenant_values};

/// The end of the job name of bulk deliveries.
pub(crate) const BULK_SUFFIX: &str = ".bulk";

/// Something that happened, delivered as one job to each subscriber.
///
/// Subscriptions are rows that workers write when they start, so a publisher needs no registry and
/// also reaches subscribers that only a newer frontend has.
pub trait Event: Serialize + DeserializeOwned + Send + 'static {
    /// The stored name, such as `refs.pushed`. It must be unique and never change.
    const NAME: &'static str;

    /// Whether some of these events are [bulk](Self::is_bulk).
    const HAS_BULK: bool = false;

    /// Whether equal events that wait for a subscriber are delivered once. It suits small events that only name
    /// something that has changed.
    const COALESCES: bool = false;

    /// Returns a query for the account that the deliveries are charged to, like [`Job::owner`](crate::Job::owner).
    fn owner(&self) -> Option<Statement> {
        None
    }

    /// Returns the subscribers that would ignore this occurrence, and therefore get no job for it.
    fn skipped_subscribers(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Returns whether the event is one of many from one request. Its deliveries have a queue of
    /// their own, `{event}/{subscriber}.bulk`, which takes turns with the others and is never urgent.
    fn is_bulk(&self) -> bool {
        false
    }

    /// Returns an SQL condition without which nothing is delivered, such as that the change has an effect.
    fn condition(&self) -> Option<Statement> {
        None
    }

    /// Adds a statement to `batch` that enqueues a delivery for each subscriber.
    fn publish(&self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        batch.push(Encoded::new(self)?.deliveries(db));
        batch.notify(TOPIC);
        Ok(())
    }
}

/// An event with its type erased.
pub(crate) struct Encoded {
    pub(crate) name: &'static str,
    pub(crate) payload: String,
    skipped: Vec<&'static str>,
    is_bulk: bool,
    coalesces: bool,
    condition: Option<Statement>,
    pub(crate) owner: Option<Statement>,
    pub(crate) requester: i64,
}

impl Encoded {
    pub(crate) fn new<E: Event>(event: &E) -> Result<Self, DbError> {
        Ok(Self {
            name: E::NAME,
            payload: encode(E::NAME, event)?,
            skipped: event.skipped_subscribers(),
            is_bulk: E::HAS_BULK && event.is_bulk(),
            coalesces: E::COALESCES,
            condition: event.condition(),
            owner: event.owner(),
            requester: Work::current_tenant().0,
        })
    }

    /// Returns the statement that enqueues the deliveries. Each job's id is the sum of a random
    /// number and the subscription's random id, modulo 2^53.
    pub(crate) fn deliveries(self, db: &Db) -> Statement {
        let job = match self.is_bulk {
            true => format!("job || '{BULK_SUFFIX}'"),
            false => "job".to_owned(),
        };
        let (name, key) = (self.name, if self.coalesces { "$3" } else { "NULL" });
        let insert =
            format!("{INSERT} SELECT ($1 + id) % 9007199254740992, {job}, {key}, $2, $2, $3,");
        let mut insert = SqlBuilder::new(sql!(insert, db.new_id(), db.now(), self.payload));
        insert.push(tenant_values(self.owner, self.requester));
        insert.push(sql!("FROM event_subscriptions WHERE event = $1", name));
        if let Some(condition) = self.condition {
            insert.push(sql!("AND")).push(condition);
        }
        if !self.skipped.is_empty() {
            let skipped = self.skipped.iter().map(|it| format!("{name}/{it}"));
            insert.push_in("AND job NOT", skipped);
        }
        if self.coalesces {
            insert.push(sql!(ON_DUPLICATE));
        }
        insert.build()
    }
}

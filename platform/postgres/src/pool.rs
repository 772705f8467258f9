//! A pool of connections.
//!
//! sqlx's pool knows one address, and cannot end a transaction that a cancelled caller left open.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use runtime::Tasks;
use sqlx::{Connection as _, Executor, PgConnection};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, sleep, timeout_at};

use crate::connect::{Connection, Connector, Purpose, within};
use crate::limits::{
    CONNECT_TIMEOUT, MAX_CONNECTION_AGE, MAX_IDLE_TIME, RECONNECT_DELAY, RESPONSE_TIMEOUT,
};

/// The mode of a query's transaction, which its settings then make read-only. A standby refuses it,
/// so a pooler cannot move a connection to one unnoticed.
const ON_PRIMARY: &str = "ISOLATION LEVEL SERIALIZABLE READ WRITE";

/// Connections of one purpose, which are opened on demand. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Pool(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    connector: Connector,
    purpose: Purpose,
    permits: Arc<Semaphore>,
    /// The most recently used is last.
    idle: Mutex<Vec<Entry>>,
    tasks: Arc<dyn Tasks>,
}

#[derive(Debug)]
struct Entry {
    connection: Connection,
    opened: Instant,
    used: Instant,
}

impl Entry {
    fn new(connection: Connection) -> Self {
        let now = Instant::now();
        Self {
            connection,
            opened: now,
            used: now,
        }
    }
}

/// The use of a connection for one query or transaction. Dropping it at any point is safe.
pub(crate) struct Lease {
    pool: Pool,
    /// `None` once the connection was returned or closed.
    held: Option<(Entry, OwnedSemaphorePermit)>,
}

impl Pool {
    pub(crate) fn new(
        connector: Connector,
        purpose: Purpose,
        connections: u32,
        tasks: Arc<dyn Tasks>,
    ) -> Self {
        Self(Arc::new(Shared {
            connector,
            purpose,
            permits: Arc::new(Semaphore::new(connections as usize)),
            idle: Mutex::default(),
            tasks,
        }))
    }

    /// Gives an unused pool its first connection.
    pub(crate) fn add(&self, connection: Connection) {
        self.idle().push(Entry::new(connection));
    }

    /// Waits for a connection. Except for a standby or a batch, it also waits through a short restart or failover.
    pub(crate) async fn acquire(&self) -> sqlx::Result<Lease> {
        let deadline = Instant::now() + CONNECT_TIMEOUT;
        let permit = timeout_at(deadline, Arc::clone(&self.0.permits).acquire_owned()).await;
        let permit = permit.ok().and_then(Result::ok);
        let permit = permit.ok_or(sqlx::Error::PoolTimedOut)?;
        let fails_at_once = matches!(self.0.purpose, Purpose::Standby | Purpose::Batches);
        let entry = loop {
            if let Some(entry) = self.take_idle() {
                break entry;
            }
            match self.0.connector.open(self.0.purpose).await {
                Ok(connection) => break Entry::new(connection),
                Err(error) if fails_at_once || Instant::now() >= deadline => {
                    return Err(error.into());
                }
                Err(_) => sleep(RECONNECT_DELAY).await,
            }
        };
        Ok(Lease {
            pool: self.clone(),
            held: Some((entry, permit)),
        })
    }

    /// Closes the idle connections, after a failure that probably affects them too.
    pub(crate) fn close_idle(&self) {
        self.idle().clear();
    }

    fn take_idle(&self) -> Option<Entry> {
        let mut idle = self.idle();
        idle.retain(|entry| {
            self.0.connector.is_current(&entry.connection)
                && entry.opened.elapsed() < MAX_CONNECTION_AGE
                && entry.used.elapsed() < MAX_IDLE_TIME
        });
        idle.pop()
    }

    fn put_back(&self, mut entry: Entry, permit: OwnedSemaphorePermit) {
        entry.used = Instant::now();
        self.idle().push(entry);
        drop(permit);
    }

    fn idle(&self) -> MutexGuard<'_, Vec<Entry>> {
        self.0.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Lease {
    pub(crate) fn connection(&mut self) -> sqlx::Result<&mut Connection> {
        Ok(&mut self
            .held
            .as_mut()
            .ok_or(sqlx::Error::PoolClosed)?
            .0
            .connection)
    }

    /// Ends the lease after a request that leaves no transaction open if it succeeds, and returns its result.
    pub(crate) fn end<T>(mut self, result: sqlx::Result<T>) -> sqlx::Result<T> {
        match self.held.take().filter(|_| result.is_ok()) {
            Some((entry, permit)) => self.pool.put_back(entry, permit),
            None => self.pool.close_idle(),
        }
        result
    }

    /// Returns the connection, within a transaction if it is pooled.
    pub(crate) async fn begin(&mut self) -> sqlx::Result<&mut PgConnection> {
        let (entry, _) = self.held.as_mut().ok_or(sqlx::Error::PoolClosed)?;
        if entry.connection.is_pooled() {
            entry.connection.begin(ON_PRIMARY, "").await?;
        }
        Ok(&mut entry.connection.raw)
    }

    /// Ends the lease after a query whose whole response was read.
    pub(crate) fn finish(mut self) {
        let is_idle = |(entry, _): &mut (Entry, _)| !entry.connection.is_pooled();
        if let Some((entry, permit)) = self.held.take_if(is_idle) {
            self.pool.put_back(entry, permit);
        }
    }

    /// Ends the lease and closes its connection.
    pub(crate) fn discard(mut self) {
        self.held = None;
    }
}

impl Drop for Lease {
    /// Reads what is left of the response and ends the transaction, without delaying the caller.
    fn drop(&mut self) {
        let Some((mut entry, permit)) = self.held.take() else {
            return;
        };
        let pool = self.pool.clone();
        let task = async move {
            if within(
                RESPONSE_TIMEOUT,
                reset(&mut entry.connection, pool.0.purpose),
            )
            .await
            .is_ok()
            {
                pool.put_back(entry, permit);
            }
        };
        self.pool.0.tasks.spawn("database reset", Box::pin(task));
    }
}

async fn reset(connection: &mut Connection, purpose: Purpose) -> sqlx::Result<()> {
    match purpose {
        // After a rollback, the server would no longer hold concurrent batches to what the query has seen.
        Purpose::Queries if connection.is_pooled() => connection.commit().await,
        Purpose::Queries => connection.raw.ping().await,
        _ => connection.raw.execute("ROLLBACK").await.map(drop),
    }
}

//! A forge over the in-memory storage, for this crate's tests, whose storage
//! can be made to fail.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use async_trait::async_trait;
use runtime::{ManualClock, Runtime};
use storage_node_api::content::{BeginError, GetError, Held, PutError, Session};
use storage_node_api::map::ClusterMap;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement,
};
use storage_node_api::order::{Answer, Committed, ProposeError, Query, ReadError, Request};
use storage_node_api::{Content, DedupDomain, Metadata, Order, ReadPoint, Slot, Storage};

use crate::Forge;
use crate::accounts::{NewUser, PasswordCost, User};

/// The password of every [`user`].
pub(crate) const PASSWORD: &str = "correct horse";

pub(crate) async fn forge() -> Forge {
    forge_and_clock().await.0
}

pub(crate) async fn forge_and_clock() -> (Forge, ManualClock) {
    let (forge, clock, _) = faulty_forge().await;
    (forge, clock)
}

pub(crate) async fn faulty_forge() -> (Forge, ManualClock, Arc<Faulty>) {
    let (runtime, clock) = Runtime::simulated(7);
    let inner = Arc::new(platform_postgres::testing::storage(runtime.clone()));
    let faulty = Arc::new(Faulty {
        inner,
        writes: AtomicI64::new(i64::MAX),
        unheard: AtomicI64::new(0),
    });
    let storage: Arc<dyn Storage> = faulty.clone();
    let forge = Forge::new(storage, runtime, PasswordCost::Testing);
    forge.migrate().await.unwrap();
    (forge, clock, faulty)
}

pub(crate) async fn user(forge: &Forge, name: &str) -> User {
    let new = NewUser {
        name,
        email: &format!("{name}@example.org"),
        password: PASSWORD,
        ..NewUser::default()
    };
    forge.accounts.create(new).await.unwrap()
}

/// A storage that takes so many writes and then refuses all.
#[derive(Debug)]
pub(crate) struct Faulty {
    inner: Arc<dyn Storage>,
    writes: AtomicI64,
    unheard: AtomicI64,
}

impl Faulty {
    /// So many of the next writes take effect, and their answers are lost.
    pub(crate) fn lose_answers(&self, count: i64) {
        self.unheard.store(count, Ordering::Relaxed);
    }

    fn is_unheard(&self) -> bool {
        self.unheard.fetch_sub(1, Ordering::Relaxed) > 0
    }

    /// From now on only so many writes succeed.
    pub(crate) fn allow_writes(&self, count: i64) {
        self.writes.store(count, Ordering::Relaxed);
    }

    fn fails(&self) -> bool {
        self.writes.fetch_sub(1, Ordering::Relaxed) <= 0
    }
}

#[async_trait]
impl Content for Faulty {
    async fn begin(&self, domain: DedupDomain) -> Result<Session, BeginError> {
        self.inner.begin(domain).await
    }

    async fn put(
        &self,
        session: &Session,
        chunks: Vec<chunking::Chunk>,
    ) -> Result<Vec<Held>, PutError> {
        self.inner.put(session, chunks).await
    }

    async fn get(
        &self,
        domain: DedupDomain,
        chunks: &[chunking::ChunkRef],
    ) -> Result<Vec<bytes::Bytes>, GetError> {
        self.inner.get(domain, chunks).await
    }
}

#[async_trait]
impl Order for Faulty {
    async fn propose(&self, slot: Slot, request: Request) -> Result<Committed, ProposeError> {
        if self.fails() {
            return Err(ProposeError::Full);
        }
        let group = storage_node_api::GroupId(16);
        match self.inner.propose(slot, request).await {
            Ok(_) if self.is_unheard() => Err(ProposeError::Interrupted { group }),
            done => done,
        }
    }

    async fn read(&self, slot: Slot, point: ReadPoint, query: Query) -> Result<Answer, ReadError> {
        self.inner.read(slot, point, query).await
    }

    async fn map(&self) -> Result<ClusterMap, ReadError> {
        self.inner.map().await
    }
}

#[async_trait]
impl Metadata for Faulty {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.inner.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        if self.fails() {
            return Err(ExecuteError::Full);
        }
        // PostgreSQL would refuse a deadline from the simulated clock, and the repeat would count as a write.
        match self
            .inner
            .execute(Batch {
                deadline: None,
                ..batch
            })
            .await
        {
            Ok(_) if self.is_unheard() => Err(ExecuteError::Interrupted),
            done => done,
        }
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.inner.migrate(migrations).await
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use storage_node_api::order::{Command, ProposeError};
    use storage_node_api::{Effect, Slot, UploadId};

    use super::faulty_forge;
    use crate::CommitError;

    #[tokio::test]
    async fn what_may_have_happened_is_not_denied_by_a_later_failure() {
        let (forge, clock, faulty) = faulty_forge().await;
        let commits = &forge.repositories.commits;
        faulty.lose_answers(1);
        faulty.allow_writes(1);
        let command = Command::Unstage(UploadId([1; 16]));
        let time = async {
            loop {
                clock.advance(Duration::from_millis(100));
                tokio::task::yield_now().await;
            }
        };
        let failed = tokio::select! {
            done = commits.commit(Slot(0), command) => done.unwrap_err(),
            () = time => unreachable!("time does not end"),
        };
        let is_unknown = |error: &ProposeError| error.effect() == Effect::Unknown;
        assert!(matches!(&failed, CommitError::Propose(error) if is_unknown(error)));
    }
}

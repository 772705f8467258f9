use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use platform_db::{Db, Failure, ReadPoint, Statement, sql};
use runtime::{Runtime, Timestamp};
use storage_node_api::metadata::{Batch, ExecuteError, Executed, QueryError, Rows};
use storage_node_api::{Effect, Metadata};
use storage_node_memory::MemoryStorage;
use storage_node_metadata::MemoryMetadata;

/// A database that records deadlines, and fails with the next of its errors while it has any.
#[derive(Debug)]
struct Scripted {
    inner: MemoryMetadata,
    errors: Mutex<Vec<ExecuteError>>,
    deadlines: Mutex<Vec<Option<Timestamp>>>,
}

#[async_trait]
impl Metadata for Scripted {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.inner.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        self.deadlines.lock().unwrap().push(batch.deadline);
        let error = self.errors.lock().unwrap().pop();
        match error {
            Some(error) => Err(error),
            None => self.inner.execute(batch).await,
        }
    }
}

/// Returns a handle on the real clock, and a database on another.
fn connect(database: Runtime, mut errors: Vec<ExecuteError>) -> (Db, Arc<Scripted>) {
    errors.reverse();
    let scripted = Arc::new(Scripted {
        inner: MemoryMetadata::new(database),
        errors: Mutex::new(errors),
        deadlines: Mutex::default(),
    });
    let storage = MemoryStorage::with_metadata(scripted.clone());
    (Db::new(Arc::new(storage), Runtime::real()), scripted)
}

fn missed(effect: Effect) -> ExecuteError {
    let now = Timestamp(7);
    ExecuteError::Deadline { now, effect }
}

#[tokio::test]
async fn a_wrong_clock_costs_one_more_attempt() {
    let (database, clock) = Runtime::simulated(1);
    let (db, scripted) = connect(database, Vec::new());
    for (years, attempts) in [(0, 2), (0, 3), (100, 5), (0, 6)] {
        clock.advance(Duration::from_secs(years * 365 * 86_400));
        db.execute(sql!("SELECT 1")).await.unwrap();
        assert_eq!(scripted.deadlines.lock().unwrap().len(), attempts);
    }
}

#[tokio::test]
async fn a_batch_that_may_have_run_keeps_its_deadline_and_stays_uncertain() {
    for errors in [
        vec![
            ExecuteError::Interrupted,
            ExecuteError::NoLeader,
            missed(Effect::None),
        ],
        vec![missed(Effect::Unknown)],
    ] {
        let (db, scripted) = connect(Runtime::real(), errors);
        let error = db.execute(sql!("SELECT 1")).await.unwrap_err();
        assert_eq!(error.failure(), Failure::Uncertain);
        let deadlines = scripted.deadlines.lock().unwrap();
        assert!(
            deadlines
                .iter()
                .all(|it| it.is_some() && *it == deadlines[0])
        );
    }
}

#[tokio::test]
async fn renewals_end() {
    let (db, _) = connect(Runtime::real(), vec![missed(Effect::None); 100]);
    let error = db.execute(sql!("SELECT 1")).await.unwrap_err();
    assert_eq!(error.failure(), Failure::Unavailable);
}

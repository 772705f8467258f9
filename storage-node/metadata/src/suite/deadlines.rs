//! Deadlines of batches.

use std::time::Duration;

use storage_node_api::Timestamp;
use storage_node_api::limits::{BATCH_LIFETIME, MAX_BATCH_LIFETIME};
use storage_node_api::metadata::{Batch, ExecuteError, Statement};

use super::{Facts, must, refused};

const ADD: &str = "UPDATE counters SET value = value + 1 WHERE name = 'deadline' RETURNING value";
const VALUE: &str = "SELECT value FROM counters WHERE name = 'deadline'";

pub(super) async fn run(facts: &Facts) {
    let insert = "INSERT INTO counters (name, value) VALUES ('deadline', 0)";
    facts.run(insert, []).await;
    let batch = Batch::new(facts.id(), vec![Statement::new(ADD, [])]);
    let until = |deadline| batch.clone().with_deadline(deadline);

    // A deadline that has passed or is too far ahead is refused.
    let now = time_of_refusal(facts, until(Timestamp(1))).await;
    let far = now.plus(MAX_BATCH_LIFETIME + Duration::from_secs(3600));
    let later = time_of_refusal(facts, until(far)).await;
    assert!(later >= now, "the database's clock ran backwards");
    assert_eq!(facts.integer(VALUE, []).await, 0);

    // Neither refusal is remembered, and the time in them yields a valid deadline.
    let timely = until(later.plus(BATCH_LIFETIME));
    let first = must(facts.execute(timely.clone()).await, "a timely batch");

    // A remembered id gets its first result, whatever the deadline is.
    for retry in [timely, until(Timestamp(1)), until(far), batch.clone()] {
        assert_eq!(must(facts.execute(retry).await, "a retry"), first);
    }
    assert_eq!(facts.integer(VALUE, []).await, 1);
}

async fn time_of_refusal(facts: &Facts, batch: Batch) -> Timestamp {
    match refused(facts.execute(batch).await, "an invalid deadline") {
        ExecuteError::Deadline { now, .. } => now,
        error => panic!("an invalid deadline: {error:?}"),
    }
}

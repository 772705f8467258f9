//! Watching topics. Wake-ups may be missed under faults; without faults they are not.

use std::time::Duration;

use futures_util::future::join;
use storage_node_api::limits::{MAX_TOPIC_BYTES, MAX_TOPICS};
use storage_node_api::metadata::{Batch, ExecuteError, Guard, Statement, WatchCursor};

use super::{Facts, must, refused};

/// A timeout that no passing case reaches.
const LONG: Duration = Duration::from_secs(60);

pub(super) async fn run(facts: &Facts) {
    let metadata = &facts.metadata;
    let batch = |rows| {
        let statement = Statement::new("SELECT 1", []).guarded(Guard::Rows(rows));
        Batch::new(facts.id(), vec![statement])
    };
    let commit = async |topic: &str| {
        let executed = facts.execute(batch(1).with_topics([topic])).await;
        WatchCursor(must(executed, topic).token.index)
    };

    let start = WatchCursor::default();
    let (woken, first) = join(metadata.watch("jobs", start, LONG), commit("jobs")).await;
    assert_eq!(woken, first, "a waiting watcher wakes");

    let second = commit("jobs").await;
    let woken = metadata.watch("jobs", first, LONG).await;
    assert_eq!(woken, second, "a batch between two calls is not missed");

    refused(
        facts.execute(batch(2).with_topics(["jobs"])).await,
        "a failing guard",
    );
    let other = commit("mail").await;
    assert_eq!(metadata.watch("mail", start, LONG).await, other);
    let woken = metadata.watch("jobs", second, Duration::ZERO).await;
    assert_eq!(
        woken, second,
        "refused batches and other topics wake nobody"
    );

    let many = batch(1).with_topics((0..=MAX_TOPICS).map(|n| n.to_string()));
    let long = batch(1).with_topics(["t".repeat(MAX_TOPIC_BYTES + 1)]);
    for batch in [many, long] {
        let error = refused(facts.execute(batch).await, "topics over the limits");
        assert!(
            matches!(error, ExecuteError::BadStatement { .. }),
            "{error:?}"
        );
    }
}

//! Logs, annotations and summaries on a forge in memory.

mod loki;
mod removal;
mod storage;

use std::ops::Range;

use ci_engine::{Config, Engine, Job, Run};
use ci_logs::{Logs, Row};
use ci_protocol::runner::Task;
use ci_testkit::Harness;
use platform_db::sql;
use platform_outbound::HttpClient;
use runtime::Timestamp;

fn logs(engine: &Engine) -> Logs {
    let config = serde_json::json!({"allow": "127.0.0.1", "timeout": "5m"});
    Logs::new(
        engine,
        HttpClient::new(&serde_json::from_value(config).unwrap()).unwrap(),
    )
}

async fn start(configure: impl FnOnce(&mut Config)) -> (Harness, Logs) {
    let harness = Box::pin(Harness::start(configure, |engine| {
        vec![Box::new(logs(engine))]
    }))
    .await;
    let logs = logs(&harness.engine);
    (harness, logs)
}

/// Starts a run with one job, which a runner takes.
async fn running(h: &Harness) -> (Run, Task, Job) {
    let workflow = "on: push\njobs:\n  test:\n    runs-on: linux\n    steps:\n      - run: make\n";
    let run = Box::pin(h.run(workflow)).await;
    let task = Box::pin(h.take(&run, "test")).await;
    let job = h.job(&run, "test").await;
    (run, task, job)
}

/// Returns numbered rows with a text of some width.
fn rows(numbers: Range<u64>, width: usize) -> Vec<Row> {
    let row = |number| Row {
        time: Timestamp(1000 + number),
        text: format!("{number:width$}"),
    };
    numbers.map(row).collect()
}

async fn count(h: &Harness, rows: &str) -> u64 {
    h.engine
        .db
        .fetch_one(sql!(format!("SELECT count(*) FROM {rows}")))
        .await
        .unwrap()
}

use std::time::Duration;

use ci_engine::limits::{
    FIRST_REPORT_TIMEOUT, OUTPUT_BYTES, QUEUE_TIMEOUT, STOP_TIMEOUT, SUSPICION_TIMEOUT,
};
use ci_engine::{Assignee, Error, Policy, Progress, Scope};
use ci_testkit::RUNNER;
use platform_db::{Batch, sql};

use crate::ci_engine::{start, states, succeed_with, workflow};

#[tokio::test]
async fn a_task_that_never_arrived_is_queued_again_and_a_lost_runner_fails_its_job() {
    let h = start().await;
    let run = h.run(&workflow("", &["a: {RUNS}"])).await;
    let job = h.job(&run, "a").await;
    let unreached = Assignee {
        id: 8,
        name: "unreached",
        server_url: "http://localhost",
    };
    h.engine
        .assign(&job, unreached, Batch::new())
        .await
        .unwrap()
        .unwrap();
    h.forge.run_jobs().await;
    h.clock.advance(FIRST_REPORT_TIMEOUT);
    assert_eq!(states(&h, &run).await.split(' ').next(), Some("a=queued"));
    let task = h.take(&run, "a").await;
    let late = h
        .engine
        .report(job.id, unreached.id, &Progress::default())
        .await;
    assert!(
        matches!(late, Err(Error::NotFound(_))),
        "the first runner must not run it too"
    );

    // After an outage of the server, the runner still gets time to report.
    for is_alive in [true, false] {
        h.clock.advance(Duration::from_secs(3600));
        assert_eq!(states(&h, &run).await, "a=in_progress run=in_progress");
        if is_alive {
            h.report(&task, Progress::default()).await;
        }
    }
    h.clock.advance(SUSPICION_TIMEOUT);
    assert_eq!(
        h.job(&run, "a").await.message,
        "The runner “pretended” stopped responding."
    );
    assert!(
        h.engine
            .report(job.id, RUNNER, &Progress::default())
            .await
            .unwrap()
            .is_completed()
    );
}

#[tokio::test]
async fn jobs_time_out_and_use_up_the_owners_minutes() {
    let h = start().await;
    let policy = Policy {
        monthly_minutes: Some(6),
        priority: Some(3),
        ..Policy::default()
    };
    h.engine
        .db
        .execute(policy.save(Scope::Owner(h.alice.id)))
        .await
        .unwrap();
    let file = workflow(
        "",
        &["slow: {timeout-minutes: 1, RUNS}", "unmatched: {RUNS}"],
    );
    let run = h.run(&file).await;
    assert_eq!(h.job(&run, "slow").await.priority, 3);
    h.take(&run, "slow").await;
    h.clock.advance(Duration::from_secs(60));
    assert_eq!(
        states(&h, &run).await,
        "slow=in_progress! unmatched=queued run=in_progress"
    );
    h.clock.advance(STOP_TIMEOUT);
    assert_eq!(
        h.job(&run, "slow").await.message,
        "The job exceeded its time limit of 1 minutes."
    );
    assert_eq!(h.engine.used_minutes(h.alice.id).await.unwrap(), 6);

    let over = h.run(&file).await;
    assert_eq!(
        h.job(&over, "slow").await.message,
        "The owner has used all 6 minutes of this month."
    );
    h.clock.advance(QUEUE_TIMEOUT);
    assert_eq!(
        states(&h, &run).await,
        "slow=failure unmatched=failure run=failure"
    );
}

#[tokio::test]
async fn large_outputs_fail_the_job_and_old_runs_are_removed() {
    let h = start().await;
    let run = h.run(&workflow("", &["a: {RUNS}"])).await;
    succeed_with(
        &h,
        &h.take(&run, "a").await,
        "big",
        &"x".repeat(OUTPUT_BYTES),
    )
    .await;
    assert_eq!(states(&h, &run).await, "a=failure run=failure");
    h.clock
        .advance(h.engine.config.run_retention + Duration::from_secs(1));
    h.forge.run_jobs().await;
    for table in ["ci_runs", "ci_jobs", "ci_definitions", "tokens"] {
        let count: u64 = h
            .engine
            .db
            .fetch_one(sql!(format!("SELECT count(*) FROM {table}")))
            .await
            .unwrap();
        assert_eq!(count, 0, "{table}");
    }
}

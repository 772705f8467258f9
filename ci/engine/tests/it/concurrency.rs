use ci_engine::Conclusion::{Cancelled, Success};
use ci_engine::NewRun;

use crate::ci_engine::{start, states, workflow};

#[tokio::test]
async fn a_group_keeps_one_active_run_and_the_newest_waiting_one() {
    let h = start().await;
    let file = workflow("concurrency: Deploy-${{ github.ref }}", &["a: {RUNS}"]);
    let (first, second, third) = (h.run(&file).await, h.run(&file).await, h.run(&file).await);
    let elsewhere = h
        .start_run(NewRun {
            git_ref: "refs/heads/other".to_owned(),
            ..h.new_run(&file)
        })
        .await;
    assert_eq!(states(&h, &elsewhere).await, "a=queued run=queued");
    assert_eq!(states(&h, &second).await, "a=cancelled run=cancelled");
    assert!(
        h.reload(&second)
            .await
            .message
            .contains("deploy-refs/heads/main")
    );
    assert_eq!(states(&h, &third).await, "a=blocked run=pending");
    h.complete(&first, "a", Success).await;
    assert_eq!(states(&h, &third).await, "a=queued run=queued");
}

#[tokio::test]
async fn cancel_in_progress_stops_older_runs_even_if_their_event_arrives_late() {
    let h = start().await;
    let file = workflow(
        "concurrency: {group: g, cancel-in-progress: true}",
        &["a: {RUNS}"],
    );
    let first = h.run(&file).await;
    let task = h.take(&first, "a").await;
    let (late, newest) = (h.new_run(&file), h.run(&file).await);
    assert_eq!(states(&h, &first).await, "a=in_progress! run=in_progress");
    assert_eq!(states(&h, &newest).await, "a=blocked run=pending");
    h.finish(&task, Cancelled).await;
    assert_eq!(
        states(&h, &h.start_run(late).await).await,
        "a=cancelled run=cancelled"
    );
    assert_eq!(states(&h, &newest).await, "a=queued run=queued");
}

#[tokio::test]
async fn jobs_queue_in_a_group_and_never_wait_for_their_own_run() {
    let h = start().await;
    let file = workflow("", &["a: {concurrency: {group: g, queue: max}, RUNS}"]);
    let runs = [h.run(&file).await, h.run(&file).await, h.run(&file).await];
    h.complete(&runs[0], "a", Success).await;
    assert_eq!(states(&h, &runs[1]).await, "a=queued run=queued");
    assert_eq!(states(&h, &runs[2]).await, "a=pending run=pending");

    let run = h
        .run(&workflow(
            "concurrency: own",
            &["a: {concurrency: own, RUNS}"],
        ))
        .await;
    assert_eq!(states(&h, &run).await, "a=failure run=failure");
}

//! Jobs that are run again after an interruption.

use std::time::Duration;

use ci_engine::{Conclusion, Status};

use crate::ci_settings::{PAGES, World, workflow};

#[tokio::test]
async fn interrupted_jobs_run_again_twice_if_the_policy_says_so() {
    let w = World::start().await;
    let run = w.run(&workflow("")).await;
    w.complete(&run, "build", Conclusion::Cancelled).await;
    assert_eq!(w.reload(&run).await.attempt, 1);

    w.save(PAGES, "", "rerun_interrupted=true").await;
    let run = w.run(&workflow("")).await;
    // The first runner shuts down, and the second falls silent.
    w.complete(&run, "build", Conclusion::Cancelled).await;
    assert_eq!(w.reload(&run).await.attempt, 2);
    w.take(&run, "build").await;
    for _ in 0..3 {
        w.clock.advance(Duration::from_secs(125));
        w.forge.run_jobs().await;
    }
    assert_eq!(w.reload(&run).await.attempt, 3);
    w.complete(&run, "build", Conclusion::Cancelled).await;
    let run = w.reload(&run).await;
    assert_eq!((run.attempt, run.status), (3, Status::Completed));

    for (keys, conclusion) in [
        ("", Conclusion::Failure),
        ("environment: live", Conclusion::Cancelled),
    ] {
        let run = w.run(&workflow(keys)).await;
        w.complete(&run, "build", conclusion).await;
        assert_eq!(w.reload(&run).await.attempt, 1, "{keys}");
    }
    let run = w.run(&workflow("")).await;
    let task = w.take(&run, "build").await;
    w.engine
        .cancel_run(&run, "Cancelled.", false)
        .await
        .unwrap();
    w.forge.run_jobs().await;
    w.finish(&task, Conclusion::Cancelled).await;
    assert_eq!(w.reload(&run).await.attempt, 1);
}

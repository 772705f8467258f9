use std::time::Duration;

use ci_engine::{Conclusion, Policy, Scope};
use ci_protocol::extension::Annotation;

use crate::ci_logs::{count, rows, running, start};

#[tokio::test]
async fn output_goes_with_its_age_its_run_and_its_repository() {
    let (h, logs) = start(|_| {}).await;
    let mut runs = Vec::new();
    for days in [1, 5, 5] {
        let policy = Policy {
            retention_days: Some(days),
            ..Policy::default()
        };
        h.engine
            .db
            .execute(policy.save(Scope::Owner(h.alice.id)))
            .await
            .unwrap();
        let (run, task, job) = running(&h).await;
        logs.append(&job, 0, &rows(0..3, 1), true).await.unwrap();
        logs.add_summary(&job, 0, "# Done").await.unwrap();
        logs.set_annotations(&job, &[Annotation::default()])
            .await
            .unwrap();
        h.finish(&task, Conclusion::Success).await;
        runs.push((run, job));
    }
    let counts = async || {
        h.forge.run_jobs().await;
        let mut counts = Vec::new();
        for rows in [
            "ci_logs",
            "ci_log_parts",
            "ci_annotations",
            "ci_summaries",
            "blob_references WHERE kind = 'ci.log'",
        ] {
            counts.push(count(&h, rows).await);
        }
        counts
    };
    assert_eq!(counts().await, [3, 3, 3, 3, 6]);

    h.clock.advance(Duration::from_secs(2 * 24 * 60 * 60));
    assert_eq!(counts().await, [3, 2, 2, 2, 4]);
    for ((_, job), expected) in runs.iter().zip([(true, 0), (false, 3)]) {
        let excerpt = logs.read(job, 0, 9).await.unwrap();
        assert_eq!((excerpt.is_expired, excerpt.rows.len()), expected);
    }
    h.engine.delete_run(&runs[1].0, None).await.unwrap();
    assert_eq!(counts().await, [2, 1, 1, 1, 2]);
    Box::pin(h.engine.state.forge.repositories.delete(&h.repository))
        .await
        .unwrap();
    assert_eq!(counts().await, [0; 5]);
}

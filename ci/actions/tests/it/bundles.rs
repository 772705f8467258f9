//! Carrying the upstream's actions to a site that cannot reach it.

use std::time::Duration;

use http::StatusCode;
use platform_testkit::api::{call, request};

use crate::ci_actions::archives::{content, release, start_pair};
use crate::ci_actions::support::{Job, start};

#[tokio::test]
async fn imported_actions_are_served_and_kept_without_the_upstream() {
    let (upstream, proxy, source) = Box::pin(start_pair()).await;
    let target = start(&source.engine.config.actions_upstream).await;
    let first = release(&upstream, "bob/tool", "first").await;
    let job = Job::start(&source, "").await;
    assert_eq!(content(&job.download("bob/tool@v1").await), first);
    *proxy.fault.lock().unwrap() = Some(("/", StatusCode::SERVICE_UNAVAILABLE));
    for h in [&source, &target] {
        h.forge.account("operator", true).await;
    }
    let export = "GET /registry/export/operator?actions=true&since=last";
    for items in [2, 0] {
        let bundle = call(&source.forge, "operator", export, 200).await.body;
        let import = request("operator", "POST /registry/import/operator");
        let response = target
            .forge
            .send(import.body("application/x-tar", bundle))
            .await;
        assert_eq!(response.json()["cached"], items, "{}", response.text());
    }
    target.forge.run_jobs().await;
    target
        .clock
        .advance(Duration::from_secs(100 * 24 * 60 * 60));
    target.forge.run_jobs().await;
    let job = Job::start(&target, "").await;
    for reference in ["v1", first.0.as_str()] {
        let response = job.download(&format!("bob/tool@{reference}")).await;
        assert_eq!(content(&response), first);
    }
}

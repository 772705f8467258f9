//! Carrying the upstream's actions to a site that has none.

use std::time::Duration;

use ci_testkit::create_repository;
use platform_testkit::api::{call, request};

use crate::ci_actions::archives::{assert_refused, content, release, start_pair};
use crate::ci_actions::support::{Job, start};

#[tokio::test]
async fn imported_actions_are_served_and_kept_without_the_upstream() {
    let (upstream, _proxy, source) = Box::pin(start_pair()).await;
    let target = start("").await;
    let first = release(&upstream, "bob/tool", "first").await;
    let job = Job::start(&source, "").await;
    assert_eq!(content(&job.download("bob/tool@v1").await), first);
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
    assert_refused(&job.download("bob/tool@v2").await, 404, "no such tag");
    assert_refused(&job.download("bob/too@v1").await, 404, "does not exist");
    create_repository(&target.forge, &target.bob, "tool", false).await;
    assert_refused(&job.download("bob/tool@v1").await, 409, "exists both");
}

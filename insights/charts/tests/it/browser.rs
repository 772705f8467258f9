//! Records three weeks of activity for `e2e/insights.js`, which looks at the charts in Chromium.

use std::path::Path;

use ci_engine::Conclusion::{Failure, Success};
use serde_json::json;
use tokio::process::Command;

use crate::reporting_insights::{ALICE, DAY, HOUR, Site, functions};

const AUTHORS: [&str; 4] = [
    ALICE,
    "Bob <bob@example.org>",
    ALICE,
    "Release script <release@example.net>",
];

async fn work(site: &Site, day: u64) {
    for number in 0..=day * 7 % 4 {
        let source = functions(&[2, 1 + (day * 5 % 14) as usize]);
        site.commit(
            AUTHORS[number as usize],
            0,
            &[(&format!("src/m{day}_{number}.py"), &source)],
        )
        .await;
    }
    site.upload("alice/app", "main").await;
    let issue = site
        .send("bob", "POST ~/issues", json!({ "title": "Task" }))
        .await["number"]
        .take();
    let (pull, wait) = (
        site.open_pull(&format!("topic{day}")).await,
        (1 + day * 3 % 7) * HOUR,
    );
    site.pass(wait).await;
    site.review("bob", &pull, "APPROVED").await;
    site.build(
        "",
        20 + day * 11 % 25,
        if day % 4 == 1 { Failure } else { Success },
    )
    .await;
    site.pass(2 * HOUR).await;
    if !day.is_multiple_of(3) {
        site.send(
            "alice",
            &format!("POST ~/pulls/{pull}/merge"),
            json!({ "do": "merge" }),
        )
        .await;
        site.send(
            "alice",
            &format!("PATCH ~/issues/{issue}"),
            json!({ "state": "closed" }),
        )
        .await;
        site.build("production", 35, Success).await;
    }
    if day.is_multiple_of(4) {
        site.publish("alice/rocket", &format!("1.{day}.0"), 300 + 90 * day as u32)
            .await;
    }
    site.pass(DAY - wait - 2 * HOUR).await;
}

#[tokio::test]
#[ignore = "long: drives Chromium; run `./dev clients insights`"]
async fn the_charts_are_accessible_in_chromium() {
    if !["../../node_modules/playwright-core", "/usr/bin/chromium"]
        .iter()
        .all(|path| Path::new(path).exists())
    {
        return println!("SKIPPED: Chromium or the packages of `npm ci` are not installed");
    }
    let site = Site::start().await;
    for day in 0..21 {
        Box::pin(work(&site, day)).await;
    }
    site.send(
        "alice",
        "POST /packages/alice/generic/rocket/-/link/app",
        json!({}),
    )
    .await;
    site.report("").await;
    site.send("alice", "POST /orgs", json!({ "username": "acme" }))
        .await;
    site.send("alice", "POST ~/forks", json!({ "organization": "acme" }))
        .await;
    site.send("alice", "POST /user/repos", json!({ "name": "empty" }))
        .await;
    site.pass(600).await;
    site.pass(60).await;
    let url = format!("http://{}", site.forge.address);
    let arguments = ["../../e2e/insights.js", &url, platform_testkit::PASSWORD];
    assert!(
        Command::new("node")
            .args(arguments)
            .status()
            .await
            .unwrap()
            .success()
    );
}

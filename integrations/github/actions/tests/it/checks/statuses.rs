//! Commit statuses.

use github_testkit::pluck;
use serde_json::json;

use super::Site;

#[tokio::test]
async fn statuses_are_listed_and_combined_without_check_runs() {
    let site = Site::start().await;
    let (alice, post) = (&site.alice, format!("POST ~/statuses/{}", site.head));
    assert_eq!(alice.get("~/commits/main/status").await["state"], "pending");
    site.report(json!({"name": "lint", "conclusion": "failure"}))
        .await;
    let first = alice
        .send(&post, json!({"state": "error", "description": null}), 201)
        .await
        .json();
    assert_eq!(
        [&first["context"], &first["creator"]["login"]],
        ["default", "alice"]
    );
    let like_ci = json!({"state": "success", "target_url": "https://ci.example/actions/runs/1"});
    alice.send(&post, like_ci, 201).await;
    site.v1(
        &post.replace('~', ""),
        json!({"state": "warning", "context": "size"}),
        201,
    )
    .await;
    for url in ["~/commits/fix/a/statuses", first["url"].as_str().unwrap()] {
        assert_eq!(
            pluck(&alice.get(url).await, "state"),
            "success success error"
        );
    }
    let combined = alice
        .get("~/commits/refs/heads/fix/a/status?per_page=1&page=2")
        .await;
    assert_eq!(
        json!([combined["state"], combined["total_count"]]),
        json!(["success", 2])
    );
    assert_eq!(pluck(&combined["statuses"], "context"), "size");
    for bad in [
        json!({}),
        json!({"state": "skipped"}),
        json!({"state": "error", "target_url": "data:,"}),
    ] {
        alice.send(&post, bad, 422).await;
    }
    alice
        .send("POST ~/statuses/missing", json!({"state": "error"}), 422)
        .await;
    alice.call("GET ~/commits/missing/status", 404).await;
    alice.by("bob").call("GET ~/commits/main/status", 404).await;
}

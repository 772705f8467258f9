//! A repository's settings for issues and pull requests, over REST.

use platform_testkit::api::{call, send};
use serde_json::json;

use crate::site;

#[tokio::test]
async fn merge_settings_change_one_by_one_and_survive_a_restore() {
    let forge = site::start().await;
    forge.user("alice").await;
    let new = json!({"name": "app", "has_issues": false});
    let created = send(&forge, "alice", "POST /user/repos", new, 201)
        .await
        .json();
    assert_eq!(
        (&created["has_issues"], &created["has_pull_requests"]),
        (&json!(false), &json!(true))
    );
    let edit =
        async |body, status| send(&forge, "alice", "PATCH /repos/alice/app", body, status).await;

    let edited = edit(
        json!({"allow_merge_commits": false, "allow_manual_merge": true}),
        200,
    )
    .await;
    assert_eq!(edited.json()["default_merge_style"], "rebase");
    edit(json!({"default_merge_style": "squash"}), 200).await;
    let refused = edit(json!({"default_merge_style": "merge"}), 422).await;
    assert!(refused.message().contains("not among the allowed"));
    let none = json!({
        "allow_rebase": false, "allow_rebase_explicit": false, "allow_squash_merge": false,
        "allow_fast_forward_only_merge": false,
    });
    assert!(edit(none, 422).await.message().contains("at least one"));

    call(&forge, "alice", "DELETE /repos/alice/app", 204).await;
    let restore = format!("POST /deleted/repos/{}/restore", created["id"]);
    let restored = send(&forge, "alice", &restore, json!({}), 200).await.json();
    let fields = [
        "allow_merge_commits",
        "allow_rebase",
        "allow_manual_merge",
        "default_merge_style",
    ];
    assert_eq!(
        json!(fields.map(|field| &restored[field])),
        json!([false, true, true, "squash"])
    );
}

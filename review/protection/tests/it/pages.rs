//! The settings pages.

use platform_testkit::Browser;
use serde_json::json;

use crate::review_protection::{protect, start};

const BRANCHES: &str = "/alice/project/settings/branches";

#[tokio::test]
async fn a_branch_rule_is_created_edited_and_deleted() {
    let (project, _) = start().await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    assert!(alice.page(BRANCHES).await.contains("No protected branches"));
    protect(&project, json!({ "rule_name": "**" })).await;
    let new = &format!("{BRANCHES}/new");
    assert_eq!(bob.post(new, &[("rule_name", "x")]).await.status, 403);
    let mut fields = vec![
        ("rule_name", "main"),
        ("enable_status_check", "true"),
        ("status_check_contexts", "ci/<a>\r\n\r\nlint, strict\r\n"),
        ("merge_whitelist_usernames", "bob, nobody"),
    ];
    let refused = alice.submit(new, new, &fields).await;
    assert_eq!(refused.status, 422);
    assert!(
        refused.text().contains("no user &quot;nobody") && refused.text().contains("ci/&lt;a&gt;")
    );
    fields[3].1 = "bob, @alice";
    alice.follow(&alice.submit(new, new, &fields).await).await;
    let mut rule = project.get("/branch_protections/main").await;
    assert_eq!(
        rule["status_check_contexts"],
        json!(["ci/<a>", "lint, strict"])
    );
    assert_eq!(rule["merge_whitelist_usernames"], json!(["alice", "bob"]));

    let edit = &format!("{BRANCHES}/{}", rule["id"]);
    alice
        .follow(
            &alice
                .submit(edit, edit, &[("required_approvals", "2")])
                .await,
        )
        .await;
    let edited = project.get("/branch_protections/main").await;
    rule["required_approvals"] = json!(2);
    rule["updated_at"] = edited["updated_at"].clone();
    assert_eq!(edited, rule);
    assert!(
        bob.page("/alice/project/branches")
            .await
            .contains("By the rule main")
    );
    alice
        .follow(&alice.submit(BRANCHES, &format!("{edit}/delete"), &[]).await)
        .await;
    assert_eq!(alice.get(edit).await.status, 404);
}

#[tokio::test]
async fn tag_rules_and_merge_settings_are_saved() {
    let (project, _) = start().await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    let tags = "/alice/project/settings/tags";
    let fields = [("name_pattern", "v*"), ("whitelist_usernames", "bob")];
    alice.follow(&alice.submit(tags, tags, &fields).await).await;
    assert!(
        alice
            .submit(tags, tags, &fields)
            .await
            .text()
            .contains("already exists")
    );
    let edit = &format!("{tags}/{}", project.get("/tag_protections").await[0]["id"]);
    let page = alice
        .follow(&alice.submit(edit, edit, &[("name_pattern", "r*")]).await)
        .await;
    assert!(page.contains(">r*<") && page.contains(">bob<"));
    let page = alice
        .follow(&alice.submit(tags, &format!("{edit}/delete"), &[]).await)
        .await;
    assert!(page.contains("No protected tags"));

    let pulls = "/alice/project/settings/pulls";
    assert_eq!(alice.post(pulls, &[("default", "merge")]).await.status, 422);
    let fields = [
        ("squash", "true"),
        ("default", "squash"),
        ("delete_branch", "true"),
    ];
    alice.follow(&alice.post(pulls, &fields).await).await;
    alice.follow(&alice.submit(pulls, pulls, &[]).await).await;
    let repository = project.get("").await;
    assert_eq!(repository["default_merge_style"], "squash");
    assert_eq!(repository["allow_merge_commits"], false);
    assert_eq!(repository["default_delete_branch_after_merge"], true);
}

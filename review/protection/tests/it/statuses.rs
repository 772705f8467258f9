//! Commit statuses.

use domain::statuses::StatusState::{Failure, Success};
use platform_db::sql;
use platform_testkit::Browser;
use platform_testkit::api::listed;
use serde_json::json;

use crate::review_protection::{protect, start};

#[tokio::test]
async fn the_latest_status_of_each_context_counts() {
    let (project, _) = start().await;
    let commit = project.commit("a/b", &[("a", "1")]).await;
    let combined = async || project.get("/commits/a%2Fb/status").await;
    assert_eq!(combined().await["state"], "pending");
    for (context, state, expected) in [
        ("test", "pending", "pending"),
        ("lint", "error", "failure"),
        ("Lint", "skipped", "pending"),
        ("test", "SUCCESS", "success"),
    ] {
        let new =
            json!({ "context": context, "state": state, "target_url": "https://ci.example/1" });
        let line = format!("POST /statuses/{}", &commit[..10]);
        let set = project.send("bob", &line, new, 201).await.json();
        assert_eq!(set["creator"]["login"], "bob");
        assert_eq!(combined().await["state"], expected);
    }
    let all = combined().await;
    assert_eq!(
        (&all["sha"], &all["total_count"]),
        (&json!(commit), &json!(2))
    );
    assert_eq!(all["statuses"][1]["id"], 4);
    for (query, expected) in [
        ("", "success skipped error pending"),
        ("?sort=oldest", "pending error skipped success"),
        ("?state=error", "error"),
    ] {
        let path = format!("/repos/alice/project/commits/{commit}/statuses{query}");
        assert_eq!(listed(&project.forge, "", &path, "status").await, expected);
    }
    let browser = Browser::new(&project.forge);
    for page in ["branches", "commits/branch/a/b"] {
        let page = browser.page(&format!("/alice/project/{page}")).await;
        assert_eq!(page.matches("aria-label=\"Passed\"").count(), 1);
    }
    let page = browser
        .page(&format!("/alice/project/commit/{commit}"))
        .await;
    assert!(page.contains("https://ci.example/1"));
}

#[tokio::test]
async fn bad_statuses_are_refused() {
    let (project, _) = start().await;
    let (line, good) = ("POST /statuses/main", json!({ "state": "success" }));
    for (field, value) in [
        ("state", "done".to_owned()),
        ("target_url", "javascript:alert(1)".to_owned()),
        ("context", "a\nb".to_owned()),
        ("description", "\0".to_owned()),
        ("description", "x".repeat(1025)),
    ] {
        let mut new = good.clone();
        new[field] = json!(value);
        let refused = project.send("bob", line, new, 422).await;
        assert!(
            refused.message().starts_with(field),
            "{}",
            refused.message()
        );
    }
    project.send("carol", line, good.clone(), 403).await;
    project
        .send("bob", "POST /statuses/nothing", good, 404)
        .await;
    assert_eq!(project.get("/statuses/main").await, json!([]));
}

#[tokio::test]
async fn required_contexts_are_patterns() {
    let (project, protection) = start().await;
    let contexts = ["ci/*", "test [linux]", "deploy"];
    let rule = json!({ "rule_name": "main", "enable_status_check": true, "status_check_contexts": contexts });
    protect(&project, rule).await;
    for (context, state) in [
        ("ci/a", "success"),
        ("CI/b/c", "failure"),
        ("Test [Linux]", "success"),
    ] {
        let new = json!({ "context": context, "state": state });
        project.send("bob", "POST /statuses/main", new, 201).await;
    }
    let (repository, commit) = (
        project.repository().await,
        project.tip("alice", "main").await,
    );
    let (statuses, commit) = (
        &project.forge.forge.statuses,
        commit.unwrap().parse().unwrap(),
    );
    let latest = statuses.latest(repository.key, &commit).await.unwrap();
    let rules = protection.branch_rules(&repository, "main").await.unwrap();
    let checks = rules.required_checks(&latest);
    let states: Vec<_> = checks.iter().map(|check| check.state).collect();
    assert_eq!(states, [Some(Failure), Some(Success), None]);
}

#[tokio::test]
async fn an_upgrade_keeps_only_the_latest_spelling_of_a_context() {
    let (project, _) = start().await;
    for (context, state) in [("a", "failure"), ("b", "success"), ("c", "warning")] {
        let new = json!({ "context": context, "state": state });
        project.send("bob", "POST /statuses/main", new, 201).await;
    }
    // Release 1.1.0 stored both spellings as the latest.
    let db = &project.forge.forge.db;
    let respell = sql!("UPDATE commit_statuses SET context = 'B' WHERE context = 'a'");
    db.execute(respell).await.unwrap();
    assert_eq!(
        project.get("/commits/main/status").await["state"],
        "failure"
    );

    let migrations = domain::migrations();
    let upgrade = migrations
        .iter()
        .find(|it| it.name == "status contexts in any case");
    db.execute(sql!(upgrade.unwrap().sql.clone()))
        .await
        .unwrap();
    let combined = project.get("/commits/main/status").await;
    assert_eq!(
        (&combined["state"], &combined["total_count"]),
        (&json!("success"), &json!(2))
    );
}

//! Rules through REST.

use platform_db::sql;
use platform_testkit::{api, openapi};
use serde_json::{Value, json};

use crate::review_protection::{change, expect, protect, start};

#[tokio::test]
async fn a_rule_is_stored_shown_on_its_branch_and_audited() {
    let (project, _) = start().await;
    let fields = json!({
        "branch_name": "main", "enable_push": true, "enable_push_whitelist": true,
        "push_whitelist_usernames": ["alice"], "approvals_whitelist_username": ["bob", "carol"],
        "required_approvals": 2, "enable_status_check": true, "status_check_contexts": ["ci/*"],
        "enable_merge_queue": true, "merge_queue_method": "squash",
    });
    protect(&project, fields.clone()).await;
    change(&project, json!({ "require_resolved_threads": true })).await;
    let rule = project.get("/branch_protections/main").await;
    for (name, value) in fields.as_object().unwrap() {
        assert_eq!(rule[name], *value, "{name}");
    }
    assert_eq!(rule["require_resolved_threads"], true);
    for (user, may_push, may_merge) in [
        ("alice", true, true),
        ("bob", false, true),
        ("", false, false),
    ] {
        let branch = project.call(user, "GET /branches/main", 200).await.json();
        let expected = json!({
            "protected": true, "required_approvals": 2, "status_check_contexts": ["ci/*"],
            "user_can_push": may_push, "user_can_merge": may_merge, "effective_branch_protection_name": "main",
        });
        for (name, value) in expected.as_object().unwrap() {
            assert_eq!(branch[name], *value, "{user}: {name}");
        }
    }
    for (user, status) in [("", 401), ("bob", 403)] {
        project.call(user, "GET /branch_protections", status).await;
        project.call(user, "POST /tag_protections", status).await;
    }
    project
        .call("alice", "DELETE /branch_protections/main", 204)
        .await;
    assert_eq!(project.get("/branches/main").await["protected"], false);
    let query =
        "SELECT details FROM audit_events WHERE action LIKE 'branch_protection.%' ORDER BY action";
    let events: Vec<String> = project.forge.forge.db.fetch_all(sql!(query)).await.unwrap();
    assert_eq!(events.len(), 3);
    assert!(events[2].contains("require_resolved_threads") && !events[2].contains("enable_push"));
    let operations = openapi::check(&project.forge).await;
    assert!(operations.contains(&"repoEditTagProtection".to_owned()));
}

#[tokio::test]
async fn bad_input_names_its_field() {
    let (project, _) = start().await;
    for (field, value) in [
        ("rule_name", json!("")),
        ("rule_name", json!("release/[")),
        ("rule_name", json!("refs/heads/main")),
        ("rule_name", json!("a\0")),
        ("required_approvals", json!(101)),
        ("push_whitelist_usernames", json!(["nobody\0"])),
        ("merge_whitelist_teams", json!(["owners"])),
        ("status_check_contexts", json!(["x".repeat(256)])),
        ("protected_file_patterns", json!("a;{b")),
        ("merge_queue_method", json!("octopus")),
        ("merge_queue_builds", json!(0)),
    ] {
        let mut rule = json!({ "rule_name": "main" });
        rule[field] = value;
        let refused = project
            .send("alice", "POST /branch_protections", rule, 422)
            .await;
        assert!(
            refused.message().starts_with(field),
            "{}",
            refused.message()
        );
    }
    let (line, rule) = ("POST /branch_protections", json!({ "rule_name": "main" }));
    protect(&project, rule.clone()).await;
    project.send("alice", line, rule.clone(), 403).await;
    let tag = json!({ "name_pattern": "/(/" });
    project
        .send("alice", "POST /tag_protections", tag, 422)
        .await;
    project.call("alice", "GET /tag_protections/7", 404).await;
    project
        .send("alice", "PATCH ", json!({ "archived": true }), 200)
        .await;
    project.send("alice", line, rule, 423).await;
}

#[tokio::test]
async fn a_branch_shows_all_matching_rules_in_any_order() {
    let (project, _) = start().await;
    let wide = json!({ "rule_name": "**", "enable_push": true, "required_approvals": 1, "enable_status_check": true });
    protect(&project, wide).await;
    let exact = json!({ "rule_name": "main", "required_approvals": 2, "enable_status_check": true, "status_check_contexts": ["ci"] });
    let exact = protect(&project, exact).await;
    let check = async |contexts: [&str; 2]| {
        let branch = project.call("bob", "GET /branches/main", 200).await.json();
        assert_eq!(branch["effective_branch_protection_name"], "main");
        assert_eq!(branch["required_approvals"], 2);
        assert_eq!(branch["user_can_push"], false);
        assert_eq!(branch["status_check_contexts"], json!(contexts));
    };
    check(["*", "ci"]).await;
    let line = "POST /branch_protections/priority";
    project
        .send("alice", line, json!({ "ids": [7] }), 422)
        .await;
    project
        .send("alice", line, json!({ "ids": [exact["id"]] }), 204)
        .await;
    check(["ci", "*"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_counts_until_it_is_deleted() {
    let (project, _) = start().await;
    let send = async |line: &str, body: Value, status| {
        api::send(&project.forge, "alice", line, body, status).await
    };
    send("POST /orgs", json!({ "username": "acme" }), 201).await;
    send("POST /orgs/acme/repos", json!({ "name": "app" }), 201).await;
    let team =
        json!({ "name": "release", "permission": "write", "includes_all_repositories": true });
    let team = send("POST /orgs/acme/teams", team, 201).await.json()["id"].take();
    send(&format!("PUT /teams/{team}/members/bob"), json!({}), 204).await;
    for user in ["bob", "carol"] {
        let line = format!("PUT /repos/acme/app/collaborators/{user}");
        send(&line, json!({ "permission": "write" }), 204).await;
    }
    let rule = json!({ "rule_name": "*", "enable_push": true, "enable_push_whitelist": true, "push_whitelist_teams": ["Release"] });
    let rule = send("POST /repos/acme/app/branch_protections", rule, 201).await;
    assert_eq!(rule.json()["push_whitelist_teams"], json!(["release"]));
    let push = async |user: &str, refspec: &str, refusal: &str| {
        let url = project.forge.url(user, "acme/app.git");
        expect(&project, &["push", &url, refspec], refusal).await;
    };
    push("carol", "HEAD:refs/heads/main", "does not allow").await;
    push("bob", "HEAD:refs/heads/main", "").await;
    send(&format!("DELETE /teams/{team}"), json!({}), 204).await;
    push("bob", "HEAD:refs/heads/other", "does not allow").await;
    let rules = send("GET /repos/acme/app/branch_protections", json!({}), 200).await;
    assert_eq!(rules.json()[0]["push_whitelist_teams"], json!([]));
}

#[tokio::test]
async fn rules_are_copied_from_a_template_and_purged() {
    let (project, protection) = start().await;
    let rule = json!({ "rule_name": "main", "required_approvals": 1, "merge_whitelist_usernames": ["alice", "bob"] });
    protect(&project, rule).await;
    let tag = json!({ "name_pattern": "v*" });
    let tag = project
        .send("alice", "POST /tag_protections", tag, 201)
        .await
        .json();
    let line = format!("PATCH /tag_protections/{}", tag["id"]);
    project
        .send("alice", &line, json!({ "name_pattern": "r*" }), 200)
        .await;
    let (forge, new) = (&project.forge, json!({ "name": "copy", "private": true }));
    api::send(forge, "alice", "POST /user/repos", new, 201).await;
    let copy = forge
        .forge
        .repositories
        .find("alice", "copy")
        .await
        .unwrap()
        .unwrap();
    let template = project.repository().await;
    for _ in 0..2 {
        protection
            .copy_from_template(&template, &copy)
            .await
            .unwrap();
    }
    let get = async |list| {
        api::call(
            forge,
            "alice",
            &format!("GET /repos/alice/copy/{list}"),
            200,
        )
        .await
        .json()
    };
    let rules = get("branch_protections").await;
    assert_eq!(rules[0]["required_approvals"], 1);
    assert_eq!(rules[0]["merge_whitelist_usernames"], json!(["alice"]));
    assert_eq!(get("tag_protections").await[0]["name_pattern"], "r*");

    project
        .send(
            "bob",
            "POST /statuses/main",
            json!({ "state": "success" }),
            201,
        )
        .await;
    let repositories = &protection.state.forge.repositories;
    repositories.delete(&template).await.unwrap();
    for (table, left) in [("rulesets", 2), ("commit_statuses", 0)] {
        let count = sql!(format!("SELECT count(*) FROM {table}"));
        assert_eq!(forge.forge.db.fetch_one::<u64>(count).await, Ok(left));
    }
}

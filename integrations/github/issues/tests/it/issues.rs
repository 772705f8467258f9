//! Issues, comments, reactions and events.

use github_testkit::pluck;
use serde_json::json;

use crate::github_issues::{assert_lists, fields, start};

#[tokio::test]
async fn an_issue_is_edited_and_its_events_are_listed() {
    let (_project, [alice, bob, _]) = start().await;
    alice
        .send("POST ~/milestones", json!({"title": "v1"}), 201)
        .await;
    let new = json!({"title": 7, "body": "x", "labels": ["a", {"name": "b"}], "assignee": "bob", "milestone": 1});
    let issue = alice.send("POST ~/issues", new, 201).await.json();
    assert_eq!(
        fields(
            &issue,
            "title author_association assignee/login milestone/number state_reason"
        ),
        "7 OWNER bob 1 null"
    );
    let edit = json!({"title": "Crash", "body": null, "milestone": null, "state": "closed", "state_reason": "not_planned"});
    let issue = bob.send("PATCH ~/issues/1", edit, 200).await.json();
    assert_eq!(
        fields(&issue, "body milestone state_reason closed_by/login"),
        "null null not_planned bob"
    );
    bob.send("PATCH ~/issues/1", json!({"state": "open"}), 200)
        .await;
    bob.send("PUT ~/issues/1/lock", json!({"lock_reason": "spam"}), 204)
        .await;
    let issue = bob.get("~/issues/1").await;
    assert_eq!(
        fields(&issue, "state_reason closed_by active_lock_reason"),
        "reopened null spam"
    );
    bob.call("DELETE ~/issues/1/lock", 204).await;
    let events = bob.get("~/issues/1/events").await;
    assert_eq!(
        pluck(&events, "event"),
        "labeled labeled assigned milestoned demilestoned renamed closed reopened locked unlocked"
    );
    assert_eq!(fields(&events, "2/assignee/login 5/rename/to"), "bob Crash");
    let second = bob.get(events[1]["url"].as_str().unwrap()).await;
    assert_eq!(fields(&second, "label/name issue/number"), "b 1");
    let newest = bob.get("~/issues/events?per_page=2").await;
    assert_eq!(pluck(&newest, "event"), "unlocked locked");
    bob.call("GET ~/issues/events/1", 404).await;
}

#[tokio::test]
async fn assignees_change_and_invalid_fields_are_refused() {
    let (_project, [alice, _, carol]) = start().await;
    for body in [
        json!({}),
        json!({"title": " "}),
        json!({"title": "x", "milestone": 9}),
        json!({"title": "x", "assignees": ["nobody"]}),
        json!({"title": "x", "type": "Bug"}),
    ] {
        alice.send("POST ~/issues", body, 422).await;
    }
    carol
        .send(
            "POST ~/issues",
            json!({"title": "x", "labels": ["new"]}),
            403,
        )
        .await;
    carol
        .send("POST ~/issues", json!({"title": "x", "labels": []}), 201)
        .await;
    alice
        .send("PUT ~/issues/1/lock", json!({"lock_reason": "other"}), 422)
        .await;
    alice
        .send(
            "POST ~/issues/1/assignees",
            json!({"assignees": ["alice", "bob"]}),
            201,
        )
        .await;
    let issue = alice
        .send(
            "DELETE ~/issues/1/assignees",
            json!({"assignees": ["alice"]}),
            200,
        )
        .await
        .json();
    assert_eq!(pluck(&issue["assignees"], "login"), "bob");
    let users = alice.get("~/assignees").await;
    assert_eq!(pluck(&users, "login"), "alice bob");
    alice.call("GET ~/assignees/bob", 204).await;
    alice.call("GET ~/issues/1/assignees/bob", 204).await;
    alice.call("GET ~/assignees/carol", 404).await;
    carol.call("GET ~/assignees", 403).await;
    for number in ["2", "x", "18446744073709551615"] {
        alice.call(&format!("GET ~/issues/{number}"), 404).await;
    }
}

#[tokio::test]
async fn lists_obey_every_filter() {
    let (_project, [alice, bob, carol]) = start().await;
    alice
        .send("POST ~/milestones", json!({"title": "v1"}), 201)
        .await;
    alice
        .send(
            "POST ~/issues",
            json!({"title": "x", "labels": ["a", "b"], "milestone": "1"}),
            201,
        )
        .await;
    bob.send(
        "POST ~/issues",
        json!({"title": "x", "labels": ["a"], "assignees": ["bob"]}),
        201,
    )
    .await;
    carol
        .send("POST ~/issues", json!({"title": "x", "body": "@bob"}), 201)
        .await;
    carol
        .send("POST ~/issues/2/comments", json!({"body": "x"}), 201)
        .await;
    #[rustfmt::skip]
    let cases = [
        ("", "3 2 1"), ("direction=asc", "1 2 3"), ("sort=comments", "2 3 1"), ("state=closed", ""),
        ("labels=A,b", "1"), ("labels=other", ""), ("milestone=1", "1"), ("milestone=*", "1"),
        ("milestone=none", "3 2"), ("assignee=bob", "2"), ("assignee=*", "2"), ("assignee=none", "3 1"),
        ("creator=carol", "3"), ("creator=nobody", ""), ("mentioned=bob", "3"),
        ("since=2999-01-01T00:00:00Z", ""), ("per_page=2&page=2", "1"),
    ];
    assert_lists(&alice, "~/issues", "number", &cases).await;
    let cases = [
        ("", "2"),
        ("filter=created", "2"),
        ("filter=mentioned", "3"),
        ("filter=all&labels=b", "1"),
    ];
    assert_lists(&bob, "/issues", "number", &cases).await;
    let cases = [("filter=all", ""), ("filter=subscribed", "project project")];
    assert_lists(&carol, "/user/issues", "repository/name", &cases).await;
    for query in ["state=x", "sort=x", "milestone=2", "since=x", "type=Bug"] {
        alice.call(&format!("GET ~/issues?{query}"), 422).await;
    }
}

#[tokio::test]
async fn comments_appear_in_lists_and_in_the_timeline() {
    let (_project, [alice, bob, carol]) = start().await;
    alice
        .send("POST ~/issues", json!({"title": "x", "labels": ["a"]}), 201)
        .await;
    let first = bob
        .send("POST ~/issues/1/comments", json!({"body": "one"}), 201)
        .await
        .json();
    carol
        .send("POST ~/issues/1/comments", json!({"body": "two"}), 201)
        .await;
    carol
        .send(
            "POST ~/issues",
            json!({"title": "x", "body": "See #1"}),
            201,
        )
        .await;
    let url = first["url"].as_str().unwrap();
    carol
        .send(&format!("PATCH {url}"), json!({"body": "x"}), 403)
        .await;
    bob.send(&format!("PATCH {url}"), json!({"body": "**a** < b"}), 200)
        .await;
    let full = bob
        .accept("application/vnd.github.full+json")
        .get(url)
        .await;
    assert_eq!(full["body_text"], "a < b");
    assert!(fields(&full, "body_html").contains("<strong>a</strong>"));
    let cases = [
        ("", "COLLABORATOR NONE"),
        ("sort=created&direction=desc", "NONE COLLABORATOR"),
        ("sort=updated&since=2999-01-01", ""),
    ];
    for path in ["~/issues/comments", "~/issues/1/comments"] {
        assert_lists(&carol, path, "author_association", &cases).await;
    }
    let timeline = carol.get("~/issues/1/timeline").await;
    assert_eq!(
        pluck(&timeline, "event"),
        "labeled commented commented cross-referenced"
    );
    assert_eq!(
        fields(&timeline, "2/body 3/source/type 3/source/issue/number"),
        "two issue 2"
    );
    bob.call(&format!("DELETE {url}"), 204).await;
    bob.call(&format!("GET {url}"), 404).await;
}

#[tokio::test]
async fn a_reaction_is_removed_by_its_id_and_only_by_its_author() {
    let (_project, [alice, bob, _]) = start().await;
    alice
        .send("POST ~/issues", json!({"title": "x"}), 201)
        .await;
    let comment = alice
        .send("POST ~/issues/1/comments", json!({"body": "x"}), 201)
        .await
        .json();
    for url in ["~/issues/1", comment["url"].as_str().unwrap()] {
        let (path, add) = (format!("{url}/reactions"), format!("POST {url}/reactions"));
        let added = bob.send(&add, json!({"content": "+1"}), 201).await.json();
        bob.send(&add, json!({"content": "+1"}), 200).await;
        alice.send(&add, json!({"content": "eyes"}), 201).await;
        let post = bob.get(url).await;
        assert_eq!(fields(&post["reactions"], "total_count +1 heart"), "2 1 0");
        let cases = [("", "bob alice"), ("content=%2B1", "bob")];
        assert_lists(&bob, &path, "user/login", &cases).await;
        let remove = format!("DELETE {path}/{}", added["id"]);
        alice.call(&remove, 404).await;
        bob.call(&remove, 204).await;
        bob.call(&remove, 404).await;
    }
}

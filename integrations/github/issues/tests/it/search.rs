//! The search syntax.

use github_core::encode_segment;
use github_testkit::{Client, pluck};
use serde_json::json;

use crate::github_issues::{fields, start};

fn path(query: &str) -> String {
    format!("/search/issues?q={}", encode_segment(query))
}

/// Asserts the numbers that each query finds, both in the repository and on the whole site.
async fn assert_finds(client: &Client, cases: &[(&str, &str)]) {
    for (query, expected) in cases {
        for scope in ["repo:alice/project", ""] {
            let found = client.get(&path(&format!("{scope} {query}"))).await;
            assert_eq!(
                pluck(&found["items"], "number"),
                *expected,
                "{scope} {query}"
            );
            assert_eq!(found["total_count"], expected.split_whitespace().count());
        }
    }
}

#[tokio::test]
async fn issues_are_found_by_text_and_qualifiers() {
    let (_project, [alice, bob, carol]) = start().await;
    alice
        .send("POST ~/milestones", json!({"title": "Next one"}), 201)
        .await;
    alice
        .send(
            "POST ~/issues",
            json!({"title": "Crash on start", "labels": ["a", "b c"], "milestone": 1}),
            201,
        )
        .await;
    bob.send(
        "POST ~/issues",
        json!({"title": "Typo", "body": "crash", "labels": ["a"], "assignee": "bob"}),
        201,
    )
    .await;
    carol
        .send(
            "POST ~/issues",
            json!({"title": "Error 1234567", "body": "@bob"}),
            201,
        )
        .await;
    carol
        .send("POST ~/issues/2/comments", json!({"body": "again"}), 201)
        .await;
    carol
        .send("POST ~/issues/1/reactions", json!({"content": "+1"}), 201)
        .await;
    bob.send(
        "PATCH ~/issues/3",
        json!({"state": "closed", "state_reason": "not_planned"}),
        200,
    )
    .await;
    #[rustfmt::skip]
    let cases = [
        ("crash", "2 1"), ("crash in:title", "1"), ("crash in:body,comments", "2"), ("crash NOT again", "1"),
        ("\"on start\"", "1"), ("\"start on\"", ""), ("1234567", "3"), ("type:pr", ""), ("is:issue state:open", "2 1"),
        ("-is:open", "3"), ("is:open is:closed", ""), ("reason:\"not planned\"", "3"), ("label:a label:\"b c\"", "1"),
        ("label:x,a", "2 1"), ("-label:a", "3"), ("-label:x", "3 2 1"), ("no:label", "3"), ("no:assignee", "3 1"),
        ("milestone:\"next one\"", "1"), ("-milestone:\"next one\"", "3 2"), ("author:@me", "2"),
        ("author:alice author:carol", "3 1"), ("-author:app/other", "3 2 1"), ("assignee:bob", "2"),
        ("mentions:bob", "3"), ("commenter:carol", "2"), ("involves:carol", "3 2"), ("comments:>0", "2"),
        ("reactions:1", "1"), ("interactions:0", "3"), ("closed:>1971-01-01", "3"), ("-closed:>1971-01-01", "2 1"),
        ("created:<1971-01-01", ""), ("updated:1971-01-01..2999-01-01T00:00:00Z is:unlocked", "3 2 1"),
        ("user:alice is:public archived:false sort:created-asc", "1 2 3"), ("sort:reactions-+1", "1 3 2"),
        ("-repo:alice/project", ""), ("is:private", ""),
    ];
    assert_finds(&bob, &cases).await;
    let found = bob
        .get("/search/issues?q=is:open&sort=comments&order=asc")
        .await;
    assert_eq!(pluck(&found["items"], "number"), "1 2");
    for query in [
        "",
        "is:x",
        "linked:pr",
        "created:x",
        "sort:x",
        "in:x a",
        "repo:a/b",
        "a OR b",
    ] {
        bob.call(&format!("GET {}", path(query)), 422).await;
    }
}

#[tokio::test]
async fn pull_requests_are_found_by_branches_reviews_statuses_and_commits() {
    let (project, [alice, bob, _]) = start().await;
    let inner = project.commit("fix/a", &[("first", "x")]).await;
    let mut heads = Vec::new();
    for branch in ["fix/a", "fix/b", "other"] {
        heads.push(project.commit(branch, &[(branch, "x")]).await);
        project.open("carol", branch).await;
    }
    for (head, state) in heads.iter().zip(["success", "error"]) {
        let line = format!("POST /statuses/{head}");
        project
            .send("alice", &line, json!({"state": state}), 201)
            .await;
    }
    bob.send("POST ~/pulls/1/reviews", json!({"event": "APPROVE"}), 200)
        .await;
    alice
        .send(
            "POST ~/pulls/2/reviews",
            json!({"event": "REQUEST_CHANGES", "body": "x"}),
            200,
        )
        .await;
    alice
        .send(
            "POST ~/pulls/3/requested_reviewers",
            json!({"reviewers": ["bob"]}),
            201,
        )
        .await;
    let merged = alice.call("PUT ~/pulls/1/merge", 200).await.json();
    project
        .send("alice", "PATCH /pulls/2", json!({"draft": true}), 201)
        .await;
    let commits = format!("{} {}", fields(&merged, "sha"), &heads[2][..8]);
    #[rustfmt::skip]
    let cases = [
        ("head:fix/", "2 1"), ("-head:fix base:main", "3"), ("base:other", ""), ("is:merged", "1"),
        ("is:unmerged", "3 2"), ("merged:>1971-01-01", "1"), ("draft:true", "2"), ("draft:false", "3 1"),
        ("review:approved", "1"), ("review:changes_requested", "2"), ("review:none", "3"), ("reviewed-by:bob", "1"),
        ("review-requested:@me", "3"), ("user-review-requested:alice", ""), ("status:success", "1"),
        ("status:failure", "2"), ("status:pending", "3"), ("is:queued", ""), (&commits, "3 1"),
    ];
    assert_finds(&bob, &cases).await;
    let rule = json!({"rule_name": "main", "required_approvals": 1});
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    for (query, expected) in [("review:required", "3"), (&inner, "1")] {
        let found = bob.get(&path(&format!("repo:alice/project {query}"))).await;
        assert_eq!(pluck(&found["items"], "number"), expected, "{query}");
    }
}

//! Pull requests.

use github_testkit::pluck;
use serde_json::json;

use crate::github_issues::{assert_lists, fields, start};

#[tokio::test]
async fn opening_keeps_the_title_and_refuses_with_the_texts_that_bots_match() {
    let (project, [alice, ..]) = start().await;
    project.push("same").await;
    project.commit("topic", &[("a", "a\n")]).await;
    project.commit("other", &[("b", "b\n")]).await;
    let new = json!({"title": "WIP: a", "head": "alice:topic", "head_repo": "alice/project", "base": "main"});
    let pull = alice.send("POST ~/pulls", new, 201).await.json();
    assert_eq!(
        fields(&pull, "title draft head/label mergeable mergeable_state"),
        "WIP: a false alice:topic true clean"
    );
    for (head, field, expected) in [
        (
            "topic",
            "message",
            "A pull request already exists for alice:topic.",
        ),
        ("same", "message", "No commits between main and same"),
        ("missing", "field code", "head invalid"),
    ] {
        let new = json!({"title": "x", "head": head, "base": "main"});
        let refused = alice.send("POST ~/pulls", new, 422).await.json();
        assert_eq!(fields(&refused["errors"][0], field), expected);
    }
    let new = json!({"title": "WIP: b", "head": "other", "base": "main", "draft": true});
    alice.send("POST ~/pulls", new, 201).await;
    let pull = alice
        .send(
            "PATCH ~/pulls/2",
            json!({"title": "b", "base": "same"}),
            200,
        )
        .await
        .json();
    assert_eq!(
        fields(&pull, "title draft base/ref mergeable_state"),
        "b true same draft"
    );
    alice.call("PUT ~/pulls/2/merge", 405).await;
    let issue = alice.get("~/issues/2").await;
    assert_eq!(issue["pull_request"]["url"], pull["url"]);
}

#[tokio::test]
async fn lists_obey_head_and_base() {
    let (project, [alice, ..]) = start().await;
    project.fork("carol").await;
    for (user, head) in [
        ("alice", "topic"),
        ("carol", "carol:topic"),
        ("bob", "other"),
    ] {
        project.commit(head, &[(user, "x\n")]).await;
        project.open(user, head).await;
    }
    alice
        .send("PATCH ~/pulls/3", json!({"base": "topic"}), 200)
        .await;
    alice
        .send("PATCH ~/pulls/3", json!({"state": "closed"}), 200)
        .await;
    #[rustfmt::skip]
    let cases = [
        ("", "2 1"), ("state=all&direction=asc", "1 2 3"), ("head=alice:topic", "1"), ("head=Carol:topic", "2"),
        ("head=carol/project:topic", "2"), ("head=topic", "2 1"), ("head=bob:topic", ""), ("head=top", ""),
        ("head=alice:refs/heads/topic&base=main", "1"), ("base=topic", ""), ("base=topic&state=closed", "3"),
        ("sort=popularity", "1 2"), ("sort=long-running", ""), ("head=%00:%00&base=%00", ""),
    ];
    assert_lists(&alice, "~/pulls", "number", &cases).await;
    let pulls = alice.get("~/pulls").await;
    assert_eq!(
        pluck(&pulls, "head/repo/full_name"),
        "carol/project alice/project"
    );
}

#[tokio::test]
async fn a_pull_request_is_read_updated_and_merged() {
    let (project, [alice, bob, carol]) = start().await;
    let first = project.commit("topic", &[("README.md", "new\n")]).await;
    let head = project.commit("topic", &[("a", "a\n")]).await;
    project.open("carol", "topic").await;
    let commits = carol.get("~/pulls/1/commits").await;
    assert_eq!(pluck(&commits, "sha"), format!("{first} {head}"));
    let files = carol.get("~/pulls/1/files").await;
    assert_eq!(pluck(&files, "status"), "modified added");
    assert_eq!(files[1]["patch"], "@@ -0,0 +1 @@\n+a");
    for (media, start) in [("diff", "diff --git"), ("patch", "From ")] {
        let client = carol.accept(&format!("application/vnd.github.v3.{media}"));
        assert!(
            client
                .call("GET ~/pulls/1", 200)
                .await
                .body
                .starts_with(start.as_bytes())
        );
    }
    bob.call("PUT ~/pulls/1/update-branch", 422).await;
    let base = project.commit("main", &[("b", "b\n")]).await;
    bob.send(
        "PUT ~/pulls/1/update-branch",
        json!({"expected_head_sha": first}),
        422,
    )
    .await;
    bob.send(
        "PUT ~/pulls/1/update-branch",
        json!({"expected_head_sha": head}),
        202,
    )
    .await;
    bob.call("GET ~/pulls/1/merge", 404).await;
    carol.call("PUT ~/pulls/1/merge", 403).await;
    bob.send("PUT ~/pulls/1/merge", json!({"sha": head}), 409)
        .await;
    let merged = bob
        .send(
            "PUT ~/pulls/1/merge",
            json!({"merge_method": "squash"}),
            200,
        )
        .await
        .json();
    bob.call("GET ~/pulls/1/merge", 204).await;
    bob.call("PUT ~/pulls/1/merge", 405).await;
    let pull = alice.get("~/pulls/1").await;
    assert_eq!(pull["merge_commit_sha"], merged["sha"]);
    assert_eq!(
        fields(&pull, "merged merged_by/login author_association"),
        "true bob CONTRIBUTOR"
    );
    for (commit, expected) in [("main", "1"), (&first, "1"), (&base, "")] {
        let pulls = alice.get(&format!("~/commits/{commit}/pulls")).await;
        assert_eq!(pluck(&pulls, "number"), expected, "{commit}");
    }
    alice.call("GET ~/commits/missing/pulls", 422).await;
    let events = alice.get("~/issues/1/events").await;
    assert_eq!(pluck(&events, "event"), "merged closed");
}

#[tokio::test]
async fn the_merge_state_follows_statuses_rules_and_conflicts() {
    let (project, [alice, _, carol]) = start().await;
    let head = project.commit("topic", &[("a", "a\n")]).await;
    project.open("bob", "topic").await;
    let state = async || fields(&carol.get("~/pulls/1").await, "mergeable mergeable_state");
    assert_eq!(state().await, "true clean");
    let status = json!({"state": "failure"});
    project
        .send("alice", &format!("POST /statuses/{head}"), status, 201)
        .await;
    assert_eq!(state().await, "true unstable");
    let rule = json!({"rule_name": "main", "enable_push": true, "required_approvals": 1, "block_on_outdated_branch": true});
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    assert_eq!(state().await, "true blocked");
    alice.call("PUT ~/pulls/1/merge", 405).await;
    let auto = json!({"do": "squash", "merge_when_checks_succeed": true});
    project.send("bob", "POST /pulls/1/merge", auto, 201).await;
    let pulls = carol.get("~/pulls").await;
    assert_eq!(
        fields(&pulls[0]["auto_merge"], "merge_method enabled_by/login"),
        "squash bob"
    );
    project.commit("main", &[("b", "b\n")]).await;
    assert_eq!(state().await, "true behind");
    project.commit("main", &[("a", "other\n")]).await;
    assert_eq!(state().await, "false dirty");
}

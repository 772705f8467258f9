//! What jobs and outsiders may do and see.

use std::time::Duration;

use domain::permissions::JobPermission;
use domain::tokens::{JobGrant, Level};
use github_testkit::{Client, pluck};
use platform_testkit::api;
use platform_testkit::pulls::Project;
use serde_json::json;

use crate::github_issues::{fields, start};

/// Returns the client of a job that has these permissions for writing.
async fn start_job(project: &Project, permissions: &[JobPermission]) -> Client {
    let (forge, repository) = (&project.forge.forge, project.repository().await);
    let levels = Vec::from_iter(permissions.iter().map(|it| (*it, Level::Write)));
    let grant = JobGrant::new(&repository, &levels);
    let expires = forge.db.now().plus(Duration::from_secs(3600));
    let (token, statements) = forge
        .tokens
        .create_for_job(forge.db.new_id(), grant, expires);
    forge
        .db
        .execute(statements.to_vec())
        .await
        .expect("the token is stored");
    Client::new(&project.forge).token(token.reveal())
}

#[tokio::test]
async fn a_merge_by_a_job_closes_issues_only_if_the_job_may_write_them() {
    let (project, [alice, ..]) = start().await;
    let settings = json!({"private": true});
    project.send("alice", "PATCH ", settings, 200).await;
    alice
        .send("POST ~/issues", json!({"title": "x"}), 201)
        .await;
    let all = [
        JobPermission::Contents,
        JobPermission::PullRequests,
        JobPermission::Issues,
    ];
    for (permissions, state) in [(&all[..2], "open"), (&all[..], "closed")] {
        let job = start_job(&project, permissions).await;
        project.commit(state, &[(state, "x")]).await;
        let new = json!({"title": "x", "body": "Closes #1", "head": state, "base": "main"});
        let pull = job.send("POST ~/pulls", new, 201).await.json();
        job.call(&format!("PUT ~/pulls/{}/merge", pull["number"]), 200)
            .await;
        project.forge.run_jobs().await;
        assert_eq!(alice.get("~/issues/1").await["state"], state);
    }
}

#[tokio::test]
async fn a_job_with_only_pull_requests_uses_the_issue_routes_on_pull_requests() {
    let (project, [alice, ..]) = start().await;
    let head = project.commit("topic", &[("a", "a\n")]).await;
    project.open("bob", "topic").await;
    alice
        .send("POST ~/issues", json!({"title": "x", "labels": ["a"]}), 201)
        .await;
    project
        .send("alice", "PATCH ", json!({"private": true}), 200)
        .await;
    let job = start_job(&project, &[JobPermission::PullRequests]).await;

    let comment = job
        .send("POST ~/issues/1/comments", json!({"body": "x"}), 201)
        .await
        .json();
    assert_eq!(
        fields(&comment, "user/login user/type"),
        "github-actions[bot] Bot"
    );
    job.send("POST ~/issues/1/labels", json!(["new"]), 200)
        .await;
    job.send(
        "POST ~/issues/1/assignees",
        json!({"assignees": ["bob"]}),
        201,
    )
    .await;
    for path in [
        "~/pulls/1",
        "~/pulls/1/files",
        "~/pulls/1/commits",
        "~/assignees",
    ] {
        job.get(path).await;
    }
    for path in ["~/issues", &format!("~/commits/{head}/pulls")] {
        assert_eq!(pluck(&job.get(path).await, "number"), "1");
    }
    let found = job.get("/search/issues?q=repo:alice/project").await;
    assert_eq!(pluck(&found["items"], "number"), "1");
    let events = job.get("~/issues/events").await;
    assert_eq!(pluck(&events, "issue/number"), "1 1");
    job.send("POST ~/issues/2/comments", json!({"body": "x"}), 403)
        .await;
    let refused = job
        .send("POST ~/issues", json!({"title": "x"}), 403)
        .await
        .json();
    assert!(
        fields(&refused, "message").contains("issues: write"),
        "{refused}"
    );
    job.call("PUT ~/pulls/1/merge", 403).await;
}

#[tokio::test]
async fn a_token_for_issues_gets_no_repository_metadata() {
    let (project, [alice, ..]) = start().await;
    project
        .send("alice", "PATCH ", json!({"private": true}), 200)
        .await;
    alice
        .send("POST ~/issues", json!({"title": "x"}), 201)
        .await;
    let new = json!({"name": "issues", "scopes": ["read:issue"]});
    let token = api::send(
        &project.forge,
        "alice",
        "POST /users/alice/tokens",
        new,
        201,
    )
    .await
    .json();
    let client = Client::new(&project.forge).token(token["sha1"].as_str().unwrap());
    let issues = client.get("/issues?filter=created").await;
    assert_eq!(pluck(&issues, "number"), "1");
    assert!(issues[0].get("repository").is_none());
}

#[tokio::test]
async fn outsiders_see_neither_private_issues_nor_concealed_members() {
    let (project, [alice, _, carol]) = start().await;
    for (line, body) in [
        ("POST /orgs", json!({"username": "acme"})),
        (
            "POST /orgs/acme/labels",
            json!({"name": "shared", "color": "123456"}),
        ),
        (
            "POST /orgs/acme/repos",
            json!({"name": "open", "private": false}),
        ),
        (
            "POST /orgs/acme/repos",
            json!({"name": "secret", "private": true}),
        ),
    ] {
        api::send(&project.forge, "alice", line, body, 201).await;
    }
    let [alice, carol] = [alice, carol].map(|it| it.under("/repos/acme/open"));
    let issue = alice
        .send(
            "POST ~/issues",
            json!({"title": "open", "labels": ["shared"]}),
            201,
        )
        .await
        .json();
    assert_eq!(
        fields(&issue, "labels/0/color author_association"),
        "123456 MEMBER"
    );
    alice.call("DELETE ~/labels/shared", 422).await;
    alice
        .send(
            "POST /repos/acme/secret/issues",
            json!({"title": "secret", "body": "acme/open#1"}),
            201,
        )
        .await;
    let issue = carol.get("~/issues/1").await;
    assert_eq!(fields(&issue, "author_association"), "COLLABORATOR");
    for (client, count) in [(&alice, 2), (&carol, 1)] {
        let found = client.get("/search/issues?q=org:acme").await;
        assert_eq!(found["total_count"], count);
        for path in ["/orgs/acme/issues?filter=all", "~/issues/1/timeline"] {
            assert_eq!(
                client.get(path).await.as_array().unwrap().len(),
                count,
                "{path}"
            );
        }
    }
    carol
        .call("GET /search/issues?q=repo:acme/secret", 422)
        .await;
    carol.call("GET /repos/acme/secret/issues/1", 404).await;
}

use ci_engine::Conclusion::Success;
use ci_engine::{JobApi, NewRun};
use ci_testkit::{Harness, context, create_repository};
use http::HeaderMap;
use platform_testkit::{Request, git};
use serde_json::json;

use crate::ci_engine::{start, workflow};

async fn git_succeeds(h: &Harness, token: &str, command: &str, repository: &str) -> bool {
    let url = format!("http://x:{token}@{}/{repository}", h.forge.address);
    let arguments = [
        command,
        &url,
        if command == "push" {
            "HEAD:refs/heads/by-job"
        } else {
            "HEAD"
        },
    ];
    git::run(&h.forge.path("alice/app"), &arguments)
        .await
        .status
        .success()
}

/// Checks that a token which may push cannot change settings, nor reach beyond its repository.
async fn assert_confined(h: &Harness, token: &str) {
    for other in ["alice/private", "alice/public", "alice/new"] {
        assert!(!git_succeeds(h, token, "push", other).await, "{other}");
    }
    for (method, path, status) in [
        ("GET", "/repos/alice/public", 200),
        ("GET", "/repos/alice/private", 404),
        ("PATCH", "/repos/alice/app", 403),
        ("POST", "/user/repos", 403),
        ("POST", "/repos/alice/app/forks", 403),
        ("GET", "/user/keys", 403),
    ] {
        let request = Request::new(method, &format!("/api/v1{path}")).token(token);
        let request = if method == "GET" {
            request
        } else {
            request.json(&json!({"name": "new"}))
        };
        assert_eq!(
            h.forge.send(request).await.status,
            status,
            "{method} {path}"
        );
    }
    let found = h
        .forge
        .send(Request::get("/api/v1/repos/search").token(token))
        .await;
    assert_eq!(found.json()["data"].as_array().unwrap().len(), 2);
}

#[tokio::test]
async fn a_job_can_fetch_its_commit_after_the_branch_is_gone() {
    let h = start().await;
    h.push("alice/app", "main", &[("README.md", "App")]).await;
    let sha = h.push("alice/app", "topic", &[("README.md", "More")]).await;
    platform_testkit::api::call(
        &h.forge,
        "alice",
        "DELETE /repos/alice/app/branches/topic",
        204,
    )
    .await;
    let task = h
        .take(&h.run(&workflow("", &["a: {RUNS}"])).await, "a")
        .await;
    let directory = h.forge.path("");
    git::git(&directory, &["init", "-q"]).await;
    let url = format!(
        "http://x:{}@{}/alice/app",
        context(&task, "token"),
        h.forge.address
    );
    git::git(&directory, &["fetch", "--depth=1", &url, &sha]).await;
}

#[tokio::test]
async fn a_jobs_token_has_its_permissions_in_its_repository_while_it_runs() {
    let h = start().await;
    h.push("alice/app", "main", &[("README.md", "App")]).await;
    create_repository(&h.forge, &h.alice, "private", true).await;
    create_repository(&h.forge, &h.alice, "public", false).await;
    for (permissions, is_fork, reads, writes) in [
        ("", false, true, false),
        ("permissions: {}", false, false, false),
        ("permissions: write-all", true, true, false),
        ("permissions: {contents: write}", false, true, true),
    ] {
        let run = h
            .start_run(NewRun {
                is_fork,
                ..h.new_run(&workflow(permissions, &["a: {RUNS}"]))
            })
            .await;
        let task = h.take(&run, "a").await;
        let token = context(&task, "token");
        assert_eq!(
            git_succeeds(&h, token, "ls-remote", "alice/app").await,
            reads,
            "{permissions}"
        );
        assert_eq!(
            git_succeeds(&h, token, "push", "alice/app").await,
            writes,
            "{permissions}"
        );
        if !writes {
            continue;
        }
        assert_confined(&h, token).await;
        let bearer = |token: &str| {
            HeaderMap::from_iter([(
                http::header::AUTHORIZATION,
                format!("Bearer {token}").parse().unwrap(),
            )])
        };
        let runtime_token = context(&task, "gitea_runtime_token");
        assert_eq!(
            h.engine
                .running_job(&bearer(runtime_token))
                .await
                .unwrap()
                .run
                .id,
            run.id
        );
        assert!(
            h.engine
                .running_job(&bearer(&format!("a{runtime_token}")))
                .await
                .is_err()
        );
        h.finish(&task, Success).await;
        assert!(h.engine.running_job(&bearer(runtime_token)).await.is_err());
        assert!(!git_succeeds(&h, token, "ls-remote", "alice/app").await);
    }
}

#[tokio::test]
async fn a_refusal_names_the_missing_permission() {
    let h = start().await;
    h.push("alice/app", "main", &[("README.md", "App")]).await;
    create_repository(&h.forge, &h.alice, "private", true).await;
    let write = "add `contents: write` under `permissions:`";
    for (api, permissions, metadata, command, message) in [
        (
            JobApi::Github,
            "permissions: {}",
            200,
            "ls-remote",
            "add `contents: read`",
        ),
        (JobApi::Github, "", 200, "push", write),
        (
            JobApi::Gitea,
            "permissions: {checks: write}",
            404,
            "ls-remote",
            "not found",
        ),
        (JobApi::Gitea, "", 200, "push", write),
    ] {
        let new = NewRun {
            api,
            ..h.new_run(&workflow(permissions, &["a: {RUNS}"]))
        };
        let task = h.take(&h.start_run(new).await, "a").await;
        let token = context(&task, "token");
        for (name, status) in [("app", metadata), ("private", 404)] {
            let request = Request::get(&format!("/api/v1/repos/alice/{name}")).token(token);
            assert_eq!(h.forge.send(request).await.status, status, "{api:?} {name}");
        }
        let url = format!("http://x:{token}@{}/alice/app", h.forge.address);
        let error = git::fails(
            &h.forge.path("alice/app"),
            &[command, &url, "HEAD:refs/heads/new"],
        )
        .await;
        assert!(error.contains(message), "{error}");
    }
}

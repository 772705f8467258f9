//! The cache services, and the REST routes and page of caches.

use std::time::Duration;

use ci_testkit::{Harness, create_repository};
use platform_testkit::api::call;
use platform_testkit::{Browser, Request};
use serde_json::json;

use crate::ci_artifacts::support::{
    DAY, Job, WORKFLOW, check, path_of, put, rest, rows, start, wait,
};

const V1: &str = "/api/actions_pipeline/_apis/artifactcache";

async fn job_on<'a>(h: &'a Harness, event: &str, git_ref: &str, base: &str) -> Job<'a> {
    Job::start_with(h, |new| {
        (new.event, new.git_ref, new.base_branch) = (event.into(), git_ref.into(), base.into());
        new.is_fork = event == "pull_request";
    })
    .await
}

/// Returns the keys that REST lists.
async fn keys(h: &Harness, query: &str) -> String {
    let list = rest(h, &format!("GET /caches?{query}"), 200).await.json();
    Vec::from_iter(
        list["actions_caches"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["key"].as_str().unwrap()),
    )
    .join(" ")
}

#[tokio::test]
async fn caches_are_found_by_scope_and_then_by_key() {
    let h = start(|_| {}).await;
    let main = Job::start(&h).await;
    let release = job_on(&h, "push", "refs/heads/release", "").await;
    let pull = job_on(&h, "pull_request", "refs/pull/1/merge", "release").await;
    let tag = job_on(&h, "push", "refs/tags/main", "").await;
    for (job, key) in [
        (&main, "npm"),
        (&main, "npm-old"),
        (&main, "NPM-new"),
        (&main, "pip-main"),
    ] {
        job.save(key, "1", key.as_bytes()).await;
    }
    for (job, key) in [
        (&release, "pip-release"),
        (&pull, "go-pull"),
        (&tag, "go-tag"),
    ] {
        job.save(key, "1", key.as_bytes()).await;
    }
    main.save("npm-newest", "2", b"another version").await;
    let cases: [(_, &[&str], _); 9] = [
        (&main, &["Npm"], "npm"),
        (&main, &["npm-"], "NPM-new"),
        (&main, &["none", "pip", "npm"], "pip-main"),
        (&main, &["go", "pip-release", "n%", "n_m"], ""),
        (&release, &["go", "npm"], "npm"),
        (&pull, &["pip-main", "pip"], "pip-release"),
        (&pull, &["npm", "go"], "go-pull"),
        (&pull, &["npm-old"], "npm-old"),
        (&tag, &["pip"], "pip-main"),
    ];
    for (job, keys, content) in cases {
        assert_eq!(
            job.restore(keys).await,
            content,
            "{} {keys:?}",
            job.run.git_ref
        );
    }
}

#[tokio::test]
async fn untrusted_runs_only_read_and_other_repositories_see_nothing() {
    let h = start(|_| {}).await;
    let main = Job::start(&h).await;
    main.save("npm", "1", b"npm").await;
    let entry = |key: &str| json!({"key": key, "version": "1"});
    check(
        main.twirp("CreateCacheEntry", entry("NPM")).await,
        409,
        "already exists",
    );
    for key in ["", "a,b", "a\0", &"k".repeat(513)] {
        check(
            main.twirp("CreateCacheEntry", entry(key)).await,
            400,
            "a cache's key",
        );
    }
    for event in [
        "pull_request_target",
        "issue_comment",
        "issues",
        "workflow_run",
        "pull_request",
    ] {
        let job = job_on(&h, event, "refs/heads/main", "main").await;
        assert_eq!(job.restore(&["npm"]).await, "npm");
        check(
            job.twirp("CreateCacheEntry", entry("new")).await,
            200,
            "cache write denied:",
        );
        let reserve = Request::new("POST", &format!("{V1}/caches")).json(&entry("new"));
        check(job.send(reserve).await, 403, "cache write denied:");
    }
    let repository = create_repository(&h.forge, &h.alice, "other", true).await;
    let run = h.engine.start_run(&repository, h.new_run(WORKFLOW)).await;
    assert_eq!(
        Job::take(&h, &run.unwrap().unwrap(), "a")
            .await
            .restore(&["npm"])
            .await,
        ""
    );
    assert_eq!(rows(&h).await, [1, 0, 1]);
}

#[tokio::test]
async fn the_first_service_takes_ranges_in_any_order() {
    let h = start(|config| config.max_cache_bytes = 10).await;
    let (job, other) = (Job::start(&h).await, Job::start(&h).await);
    let reserve = |size: u64| {
        Request::new("POST", &format!("{V1}/caches"))
            .json(&json!({"key": "k-1", "version": "1", "cacheSize": size}))
    };
    check(job.send(reserve(11)).await, 400, "larger than the limit");
    assert_eq!(h.forge.send(reserve(6)).await.status, 401);
    let path = format!(
        "{V1}/caches/{}",
        job.send(reserve(6)).await.json()["cacheId"]
    );
    check(other.send(reserve(6)).await, 409, "another job");
    let patch = |range: &str, text: &str| {
        let request =
            Request::new("PATCH", &path).header("Content-Range", &format!("bytes {range}/*"));
        request.body("application/octet-stream", text)
    };
    let commit = |size: u64| Request::new("POST", &path).json(&json!({"size": size}));
    assert_eq!(job.send(patch("3-5", "def")).await.status, 204);
    for (sender, request, status, message) in [
        (&job, commit(6), 400, "starts at byte 0"),
        (&job, patch("0-2", "ab"), 400, "3 were announced"),
        (&job, patch("2-0", "abc"), 400, "Content-Range"),
        (
            &job,
            patch("6-13", "12345678"),
            400,
            "larger than the limit",
        ),
        (&other, patch("0-2", "xyz"), 404, "no such upload"),
        (&other, commit(3), 404, "no such upload"),
    ] {
        check(sender.send(request).await, status, message);
    }
    let find = || Request::get(&format!("{V1}/cache?keys=k-2%2Ck-&version=1"));
    assert_eq!(job.send(patch("0-2", "abc")).await.status, 204);
    check(job.send(commit(7)).await, 400, "7 were announced");
    assert_eq!(other.send(find()).await.status, 204);
    assert_eq!(job.send(commit(6)).await.status, 204);
    assert_eq!(job.send(patch("0-2", "xyz")).await.status, 404);
    let entry = other.send(find()).await.json();
    assert_eq!(
        [&entry["cacheKey"], &entry["scope"]],
        ["k-1", "refs/heads/main"]
    );
    assert_eq!(
        h.forge
            .get(path_of(entry["archiveLocation"].as_str().unwrap()))
            .await
            .text(),
        "abcdef"
    );
}

#[tokio::test]
async fn caches_are_evicted_by_size_and_age_and_purged() {
    let h = start(|config| config.max_cache_bytes = 10).await;
    let job = Job::start(&h).await;
    job.save("a", "1", b"aaaa").await;
    job.save("b", "1", b"bbbb").await;
    wait(&h, DAY).await;
    let job = Job::start(&h).await;
    assert_eq!(job.restore(&["a"]).await, "aaaa");
    job.save("c", "1", b"cccc").await;
    wait(&h, DAY * 5).await;
    assert_eq!(keys(&h, "").await, "c a");
    assert_eq!(Job::start(&h).await.restore(&["a"]).await, "aaaa");
    wait(&h, DAY * 3).await;
    assert_eq!(
        (keys(&h, "").await.as_str(), rows(&h).await),
        ("a", [1, 0, 1])
    );

    let job = Job::start(&h).await;
    job.upload(json!({"name": "dist"}), b"dist").await;
    let url = job
        .field(
            "CreateCacheEntry",
            json!({"key": "d", "version": "1"}),
            "signed_upload_url",
        )
        .await;
    assert_eq!(
        h.forge
            .send(put(&url, "&comp=block&blockid=1", "d"))
            .await
            .status,
        201
    );
    assert_eq!(rows(&h).await, [3, 1, 3]);
    call(&h.forge, "alice", "DELETE /repos/alice/app", 204).await;
    call(
        &h.forge,
        "alice",
        &format!("DELETE /deleted/repos/{}", h.repository.key),
        204,
    )
    .await;
    wait(&h, Duration::from_secs(60 * 60)).await;
    assert_eq!(rows(&h).await, [0, 0, 0]);
}

#[tokio::test]
async fn rest_and_the_page_list_and_delete_caches() {
    let h = start(|_| {}).await;
    let (alice, page) = (
        Browser::sign_in(&h.forge, "alice").await,
        "/alice/app/actions/caches",
    );
    assert!(alice.page(page).await.contains("No caches"));
    let (main, topic) = (
        Job::start(&h).await,
        job_on(&h, "push", "refs/heads/topic", "").await,
    );
    for (job, key, content) in [
        (&main, "npm-1", "333"),
        (&main, "<pip>", "1"),
        (&topic, "npm-1", "22"),
        (&topic, "npm-2", "4444"),
    ] {
        job.save(key, "1", content.as_bytes()).await;
    }
    for (query, expected) in [
        ("", "npm-2 npm-1 <pip> npm-1"),
        ("sort=size_in_bytes&direction=asc&per_page=2", "<pip> npm-1"),
        ("ref=main&key=NPM", "npm-1"),
        ("ref=refs/heads/topic&sort=created_at", "npm-2 npm-1"),
        ("ref=%00&key=%00", ""),
    ] {
        assert_eq!(keys(&h, query).await, expected, "{query}");
    }
    rest(&h, "GET /caches?sort=name", 422).await;
    rest(&h, "DELETE /caches", 422).await;
    rest(&h, "DELETE /caches?key=npm", 404).await;
    for method in ["GET", "DELETE"] {
        let line = format!("{method} /repos{page}?key=npm-1");
        call(&h.forge, "bob", &line, 404).await;
    }
    rest(&h, "DELETE /caches?key=npm-1&ref=topic", 200).await;
    let html = alice.page(&format!("{page}?q=%3Cp")).await;
    assert!(
        html.contains("3 caches, 8 B of 10.0 GiB")
            && html.contains("&lt;pip&gt;")
            && !html.contains("npm-1"),
        "{html}"
    );
    let list = rest(&h, "GET /caches", 200).await.json();
    let id = |index: usize| &list["actions_caches"][index]["id"];
    rest(&h, &format!("DELETE /caches/{}", id(0)), 204).await;
    let deleted = alice
        .submit(page, &format!("{page}/{}/delete", id(1)), &[])
        .await;
    assert!(
        alice
            .follow(&deleted)
            .await
            .contains("The cache was deleted.")
    );
    assert_eq!(
        (keys(&h, "").await.as_str(), rows(&h).await),
        ("npm-1", [1, 0, 1])
    );
}

#[tokio::test]
async fn a_lost_cache_is_a_miss_and_is_saved_again() {
    let h = start(|_| {}).await;
    let job = Job::start(&h).await;
    job.save("npm-old", "1", b"older modules").await;
    job.save("npm-new", "1", b"newer modules").await;
    h.forge.lose(b"newer modules");
    assert!(job.restore(&["npm"]).await.contains("is lost"));
    assert_eq!(job.restore(&["npm-new", "npm"]).await, "older modules");
    job.save("npm-new", "1", b"newer modules").await;
    assert_eq!(job.restore(&["npm"]).await, "newer modules");
}

//! Pushes, and the list of workflows.

use std::time::Duration;

use ci_engine::{Conclusion, Config, JobApi};
use platform_jobs::{RefCounts, RefUpdate, RefsPushed};
use serde_json::json;

use crate::ci_triggers::{World, add, assert_event, change, workflow};

impl World {
    async fn push_refs(&self, refspecs: &[&str]) {
        self.git(&[&["push", "-q", &self.url("alice")], refspecs].concat())
            .await;
    }

    async fn paths(&self) -> Vec<String> {
        let list = self.get("/actions/workflows").await;
        let workflows = list["workflows"].as_array().unwrap().iter();
        workflows
            .map(|it| it["path"].as_str().unwrap().to_owned())
            .collect()
    }
}

with_each_api!(workflows_are_found_in_all_directories_and_spellings);
async fn workflows_are_found_in_all_directories_and_spellings(api: JobApi) {
    let world = World::with_api(api).await;
    let (clean, large) = (
        workflow("push"),
        workflow("push") + &"#\n".repeat(300 << 10),
    );
    let windows = format!("\u{feff}name: Windows\n{clean}").replace('\n', "\r\n");
    let files = [
        (".devflow/workflows/first.yml", clean.as_str()),
        (".gitea/workflows/first.yml", &clean),
        (".gitea/workflows/upper.YML", &clean),
        (".github/workflows/README.md", &clean),
        (
            ".github/workflows/faulty.yml",
            "on: push\njobs:\n  test:\n    runs-onn: any\n",
        ),
        (".github/workflows/first.yml", &clean),
        (".github/workflows/large.yml", &large),
        (".github/workflows/nested.yml/inner.yml", &clean),
        (".github/workflows/windows.yaml", &windows),
    ];
    let commit = world.commit("main", &files).await;
    let expected =
        ["faulty", "first", "large", "upper", "windows"].map(|it| format!("{it} push heads/main"));
    let runs = world.expect(&expected.each_ref().map(String::as_str)).await;
    let failed = Vec::from_iter(
        runs.iter()
            .map(|run| run.conclusion == Some(Conclusion::Failure)),
    );
    assert_eq!(failed, [true, false, true, false, false]);
    assert!(runs[0].error_line.is_some(), "{:?}", runs[0]);
    assert_eq!((&*runs[1].path, &*runs[4].name), (files[0].0, "Windows"));
    assert_eq!(
        (&runs[1].sha, &*runs[1].title),
        (&commit, "change .devflow/workflows/first.yml")
    );
    let expected = json!({
        "/ref": "refs/heads/main", "/after": commit, "/head_commit/id": commit, "/forced": false,
        "/created": false, "/deleted": false, "/pusher/name": "alice", "/head_commit/added": null,
        "/repository/default_branch": "main",
    });
    assert_event(&world, &runs[1], expected).await;
    assert_eq!(
        world
            .count("ci_workflows WHERE is_on_default_branch = 1")
            .await,
        5
    );

    // A faulty workflow fails on no other event.
    change(&world, "POST /issues", json!({ "title": "A" })).await;
    world.expect(&[]).await;
}

with_each_api!(filters_select_branches_tags_and_paths);
async fn filters_select_branches_tags_and_paths(api: JobApi) {
    let world = World::with_api(api).await;
    let workflows = [
        ("code", "{push: {paths-ignore: ['**.md', '.github/**']}}"),
        (
            "docs",
            "{push: {branches: ['**'], paths: ['docs/**', '!docs/old/**']}}",
        ),
        ("refs", "[create, delete]"),
        ("tags", "{push: {tags: ['v*']}}"),
        ("topic", "{push: {branches-ignore: [main]}}"),
    ];
    add(&world, "main", &workflows).await;
    world.expect(&[]).await;
    world.commit("main", &[("docs/old/a.md", "a")]).await;
    world.expect(&[]).await;
    world
        .commit("main", &[("docs/a.md", "a"), ("a.c", "a")])
        .await;
    world
        .expect(&["code push heads/main", "docs push heads/main"])
        .await;

    // A new branch is compared with the commit at which it leaves the others.
    world.commit_here(&[("docs/b.md", "b")]).await;
    world.commit_here(&[("b.md", "b")]).await;
    world.push("a/b").await;
    let runs = world
        .expect(&[
            "docs push heads/a/b",
            "refs create heads/a/b",
            "topic push heads/a/b",
        ])
        .await;
    let ending = if api == JobApi::Gitea { "\n" } else { "" };
    let expected =
        json!({ "/created": true, "/commits/0/message": format!("change docs/b.md{ending}") });
    assert_event(&world, &runs[0], expected).await;
    assert_event(
        &world,
        &runs[1],
        json!({ "/ref": "a/b", "/ref_type": "branch" }),
    )
    .await;

    // A forced push changes what it takes back.
    world.push_refs(&["+HEAD~2:refs/heads/a/b"]).await;
    let runs = world
        .expect(&["docs push heads/a/b", "topic push heads/a/b"])
        .await;
    assert_event(&world, &runs[0], json!({ "/forced": true })).await;
    world.push_refs(&[":a/b"]).await;
    let runs = world.expect(&["refs delete heads/main"]).await;
    assert_event(&world, &runs[0], json!({ "/ref": "a/b" })).await;

    // Paths do not filter tags, and a tag of a tree has no run.
    world.git(&["tag", "-am", "Release", "v1"]).await;
    world.push_refs(&["v1", "HEAD^{tree}:refs/tags/v0"]).await;
    let runs = world
        .expect(&[
            "code push tags/v1",
            "refs create tags/v1",
            "tags push tags/v1",
        ])
        .await;
    assert_eq!(runs[2].sha, world.git(&["rev-parse", "HEAD"]).await);
    let tags = ["v2", "v3", "v4", "v5"].map(|tag| format!("HEAD:refs/tags/{tag}"));
    world.push_refs(&tags.each_ref().map(String::as_str)).await;
    world.expect(&[]).await;
}

#[tokio::test]
async fn some_pushes_start_nothing() {
    let world = World::start().await;
    assert_eq!(world.count("ci_workflow_indexes").await, 0);
    let commit = add(&world, "main", &[("ci", "push")]).await;
    let run = world.expect(&["ci push heads/main"]).await.remove(0);
    for message in [
        "Fix [skip ci]",
        "Fix\n\n[CI Skip] now",
        "[no ci]",
        "Fix\n\n\nskip-checks: true",
    ] {
        world
            .git(&["commit", "-q", "--allow-empty", "-m", message])
            .await;
        world.push("main").await;
    }
    world.commit_here(&[("a", "a")]).await;
    let token = world.job_token(&run).await;
    let url = format!(
        "http://job:{token}@{}/alice/project.git",
        world.forge.address
    );
    world
        .git(&["push", "-q", &url, "HEAD:main", "HEAD:refs/tags/v1"])
        .await;
    world.expect(&[]).await;

    let event = RefsPushed {
        repository: world.repository().await.storage,
        number: 1,
        time: world.engine.db.now(),
        request: storage_node_api::RequestId::random(&*world.engine.state.runtime.random),
        actor: 0,
        updates: vec![RefUpdate {
            name: "refs/heads/main".to_owned(),
            old: None,
            new: Some(commit),
        }],
        options: Vec::new(),
        adjacent: RefCounts::default(),
    };
    for expected in [&["ci push heads/main"][..], &[]] {
        world.publish(&event).await;
        world.expect(expected).await;
    }
    let other = RefsPushed { number: 2, ..event };
    let archive = json!({ "has_actions": true, "archived": true });
    for edit in [json!({ "has_actions": false }), archive] {
        change(&world, "PATCH ", edit).await;
        world.publish(&other).await;
        world.expect(&[]).await;
    }
}

#[tokio::test]
async fn the_last_tags_of_a_large_push_start_nothing() {
    let world = World::start().await;
    add(&world, "main", &[("ci", "push")]).await;
    world.expect(&["ci push heads/main"]).await;
    // The feed splits a push into parts of 128 refs.
    let tags = Vec::from_iter((0..130).map(|number| format!("HEAD:refs/tags/v{number}")));
    let tags = Vec::from_iter(tags.iter().map(String::as_str));
    world.push_refs(&tags).await;
    world.expect(&[]).await;
    world.push_refs(&["HEAD:refs/tags/last"]).await;
    world.expect(&["ci push tags/last"]).await;
}

#[tokio::test]
async fn nothing_starts_while_ci_is_turned_off() {
    let world = World::start_with(Config {
        enabled: false,
        ..Config::default()
    })
    .await;
    add(&world, "main", &[("ci", "[push, workflow_dispatch]")]).await;
    world
        .send(
            "alice",
            "POST /actions/workflows/ci.yml/dispatches",
            json!({ "ref": "main" }),
            403,
        )
        .await;
    world.expect(&[]).await;
}

#[tokio::test]
async fn the_list_follows_the_default_branch() {
    let world = World::start().await;
    add(&world, "other", &[("b", "issues")]).await;
    add(&world, "main", &[("a", "workflow_dispatch")]).await;
    world.expect(&[]).await;
    assert_eq!(world.count("ci_workflows WHERE can_dispatch = 1").await, 1);
    change(&world, "PATCH ", json!({ "default_branch": "other" })).await;
    world.expect(&[]).await;
    assert_eq!(world.count("ci_workflows WHERE can_dispatch = 1").await, 0);
    assert_eq!(world.paths().await, [".github/workflows/b.yml"]);

    // Like a repository of an earlier release, a fork has had no push.
    world.fork("bob").await;
    let list =
        platform_testkit::api::call(&world.forge, "", "GET /repos/bob/project/workflows", 200)
            .await;
    assert_eq!(list.json()["workflows"][0]["id"], "b.yml");

    let names = Vec::from_iter((0..310).map(|number| format!("many{number}")));
    add(
        &world,
        "other",
        &Vec::from_iter(names.iter().map(|name| (name.as_str(), "issues"))),
    )
    .await;
    assert_eq!(world.get("/actions/workflows").await["total_count"], 300);
    assert_eq!(world.paths().await.len(), 30);
}

#[tokio::test]
async fn a_push_with_workflows_is_relayed_before_the_next_poll() {
    let world = World::start().await;
    add(&world, "main", &[("ci", "push")]).await;
    // The clock stays before the relay's first poll, and only the frontend's own worker runs jobs.
    for step in 0..6000 {
        if world.count("ci_runs").await == 1 {
            return;
        }
        world
            .clock
            .advance(Duration::from_millis(u64::from(step % 7 == 0)));
        tokio::time::sleep(Duration::from_millis(15)).await;
    }
    panic!("the push was not relayed");
}

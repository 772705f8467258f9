//! Issues, releases, packages and other runs.

use ci_engine::{JobApi, RunChanged, Status};
use platform_testkit::{Request, api};
use serde_json::json;

use crate::ci_triggers::{World, add, assert_event, change, workflow};

with_each_api!(issues_and_comments_run_on_the_default_branch);
async fn issues_and_comments_run_on_the_default_branch(api: JobApi) {
    let world = World::with_api(api).await;
    let workflows = [
        ("comment", "issue_comment"),
        ("issue", "{issues: {types: [opened, unlabeled, locked]}}"),
    ];
    add(&world, "main", &workflows).await;
    for name in ["a", "b"] {
        change(
            &world,
            "POST /labels",
            json!({ "name": name, "color": "000000" }),
        )
        .await;
    }
    // As JSON this text is too large for a payload.
    let new = json!({ "title": "Broken", "body": "\u{1}".repeat(60_000) });
    world.send("carol", "POST /issues", new, 201).await;
    let run = world.expect(&["issue issues heads/main"]).await.remove(0);
    assert_eq!(run.title, "Broken");
    let expected =
        json!({ "/action": "opened", "/truncated": true, "/issue/author_association": "NONE" });
    assert_event(&world, &run, expected).await;

    change(
        &world,
        "PUT /issues/1/labels",
        json!({ "labels": ["a", "b"] }),
    )
    .await;
    world.call("alice", "DELETE /issues/1/labels", 204).await;
    let mut names = Vec::new();
    for run in world.expect(&["issue issues heads/main"; 2]).await {
        names.push(world.definition(&run).await["github"]["event"]["label"]["name"].to_string());
    }
    names.sort();
    assert_eq!(names, [r#""a""#, r#""b""#]);
    change(&world, "PUT /issues/1/lock", json!({})).await;
    let runs = world.expect(&["issue issues heads/main"]).await;
    assert_event(&world, &runs[0], json!({ "/action": "locked" })).await;

    world.commit("topic", &[("a", "a")]).await;
    world.open("bob", "topic").await;
    for (number, merged) in [
        (1, json!(null)),
        (2, json!((api == JobApi::Gitea).then_some(false))),
    ] {
        change(
            &world,
            &format!("POST /issues/{number}/comments"),
            json!({ "body": "/test" }),
        )
        .await;
        let runs = world.expect(&["comment issue_comment heads/main"]).await;
        let expected = json!({
            "/action": "created", "/comment/body": "/test", "/comment/author_association": "OWNER",
            "/issue/pull_request/merged": merged,
        });
        assert_event(&world, &runs[0], expected).await;
    }
    let comment = api::request("", "POST /repos/alice/project/issues/2/comments")
        .json(&json!({ "body": "Done" }));
    let response = world
        .forge
        .send(comment.token(&world.job_token(&run).await))
        .await;
    assert_eq!(response.status, 201, "{}", response.text());
    world.expect(&[]).await;
}

with_each_api!(releases_run_on_their_tag_and_packages_on_the_default_branch);
async fn releases_run_on_their_tag_and_packages_on_the_default_branch(api: JobApi) {
    let world = World::with_api(api).await;
    let workflows = [
        ("any", "release"),
        ("package", "registry_package"),
        ("stable", "{release: {types: released}}"),
    ];
    let commit = add(&world, "main", &workflows).await;
    for (tag, kind, expected) in [
        ("v0", "draft", &[][..]),
        ("v1", "prerelease", &["any release tags/v1"]),
        (
            "v2",
            "stable",
            &["any release tags/v2", "stable release tags/v2"],
        ),
    ] {
        change(
            &world,
            "POST /releases",
            json!({ "tag_name": tag, kind: true }),
        )
        .await;
        for (run, action) in world
            .expect(expected)
            .await
            .iter()
            .zip(["published", "released"])
        {
            assert_eq!(run.sha, commit);
            assert_event(
                &world,
                run,
                json!({ "/action": action, "/release/tag_name": tag }),
            )
            .await;
        }
    }

    push_image(&world, "v1").await;
    world.expect(&[]).await;
    api::call(
        &world.forge,
        "alice",
        "POST /packages/alice/container/app/-/link/project",
        201,
    )
    .await;
    push_image(&world, "v2").await;
    let runs = world.expect(&["package registry_package heads/main"]).await;
    let expected = json!({
        "/action": "published", "/registry_package/name": "app",
        "/registry_package/package_version/container_metadata/tag/name": "v2",
    });
    assert_event(&world, &runs[0], expected).await;
}

async fn push_image(world: &World, tag: &str) {
    const DIGEST: &str = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";
    let config =
        json!({ "mediaType": "application/vnd.oci.empty.v1+json", "digest": DIGEST, "size": 2 });
    let manifest = json!({ "schemaVersion": 2, "config": config }).to_string();
    let blob = Request::new(
        "POST",
        &format!("/v2/alice/app/blobs/uploads/?digest={DIGEST}"),
    );
    let put = Request::new("PUT", &format!("/v2/alice/app/manifests/{tag}"));
    for request in [
        blob.body("application/octet-stream", "{}"),
        put.body("application/vnd.oci.image.manifest.v1+json", manifest),
    ] {
        let response = world.forge.send(request.by("alice")).await;
        assert_eq!(response.status, 201, "{}", response.text());
    }
}

with_each_api!(a_chain_of_workflow_runs_ends);
async fn a_chain_of_workflow_runs_ends(api: JobApi) {
    let is_gitea = matches!(api, JobApi::Gitea);
    let world = World::with_api(api).await;
    // A run whose only job is skipped completes by itself.
    let named = |name: &str, on: &str| format!("name: {name}\n{}    if: false\n", workflow(on));
    let next = named(
        "Next",
        "{workflow_run: {workflows: [CI, Next], types: completed, branches: [main]}}",
    );
    let files = [
        (".github/workflows/ci.yml", &*named("CI", "push")),
        (".github/workflows/next.yml", &next),
    ];
    let commit = world.commit("main", &files).await;
    const NEXT: &str = "next workflow_run heads/main";
    let runs = world
        .expect(&["ci push heads/main", NEXT, NEXT, NEXT])
        .await;
    assert_eq!(
        Vec::from_iter(runs.iter().map(|run| run.depth)),
        [0, 1, 2, 3]
    );
    let expected = json!({
        "/action": "completed", "/workflow_run/id": runs[0].id, "/workflow_run/name": "CI",
        "/workflow_run/conclusion": runs[0].conclusion, "/workflow_run/head_sha": commit,
        "/workflow_run/head_repository/full_name": "alice/project",
    });
    assert_event(&world, &runs[1], expected).await;

    let (repository, run) = (runs[0].repository_id, runs[0].id);
    world
        .publish(&RunChanged {
            repository,
            run,
            attempt: 1,
            status: Status::Completed,
            conclusion: None,
        })
        .await;
    world.commit("topic", &[("a", "a")]).await;
    world.expect(&["ci push heads/topic"]).await;

    // The run of a deleted pull request may have come from a fork.
    if is_gitea {
        let update = "UPDATE ci_runs SET event = 'pull_request', pull_number = 99 WHERE id = $1";
        let db = &world.forge.forge.db;
        db.execute(platform_db::sql!(update, run)).await.unwrap();
        let again = RunChanged {
            repository,
            run,
            attempt: 2,
            status: Status::Completed,
            conclusion: None,
        };
        world.publish(&again).await;
        let runs = world.expect(&[NEXT, NEXT, NEXT]).await;
        let expected = json!({"/workflow_run/head_repository": {"fork": true}});
        assert_event(&world, &runs[0], expected).await;
    }
}

//! The API that runs get, inline comments, and triggers that never fire.

use ci_engine::{Assignee, JobApi, Run};
use ci_triggers::Triggers;
use platform_db::{Batch, sql};
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::json;
use tracker_core::Tracker;

use crate::ci_triggers::{World, add, assert_event, change};

async fn push(world: &World, content: &str) -> Run {
    world.commit("main", &[("a", content)]).await;
    world.expect(&["ci push heads/main"]).await.remove(0)
}

#[tokio::test]
async fn jobs_get_githubs_api_unless_giteas_is_chosen() {
    let world = World::start().await;
    add(&world, "main", &[("ci", "push")]).await;
    let first = world.expect(&["ci push heads/main"]).await.remove(0);
    let (second, db) = (push(&world, "2").await, &world.engine.db);
    db.execute(sql!("DELETE FROM ci_job_apis")).await.unwrap();
    let unset = push(&world, "3").await;
    db.execute(JobApi::Gitea.save(first.repository_id))
        .await
        .unwrap();
    let switched = push(&world, "4").await;
    for (run, version) in [(first, 3), (second, 3), (unset, 3), (switched, 1)] {
        let url = format!("http://forge.example/api/v{version}");
        let event = &world.definition(&run).await["github"]["event"];
        let path = format!("/api/v{version}/repos/alice/project");
        assert!(
            event["repository"]["url"]
                .as_str()
                .unwrap()
                .ends_with(&path)
        );
        let job = world.engine.jobs(run.id, 1).await.unwrap().remove(0);
        let runner = Assignee {
            id: ci_testkit::RUNNER,
            name: "test",
            server_url: "http://forge.example",
        };
        let task = world
            .engine
            .assign(&job, runner, Batch::new())
            .await
            .unwrap()
            .unwrap();
        assert_eq!(ci_testkit::context(&task, "api_url"), url);
        let workflow = String::from_utf8(task.workflow_payload).unwrap();
        assert!(workflow.contains(r#""DEVFLOW_API_URL":"http://forge.example/api/v1""#));
        assert_eq!(
            workflow.contains(r#""GH_HOST":"forge.example""#),
            version == 3
        );
    }
}

with_each_api!(each_inline_comment_starts_a_run);
async fn each_inline_comment_starts_a_run(api: JobApi) {
    const RUN: &str = "inline pull_request_review_comment pull/1/merge";
    let world = World::with_api(api).await;
    add(&world, "main", &[("inline", "pull_request_review_comment")]).await;
    world.commit("topic", &[("a", "a\n")]).await;
    world.open("bob", "topic").await;
    let comment = json!({ "path": "a", "new_position": 1, "body": "Why?" });
    change(
        &world,
        "POST /pulls/1/reviews",
        json!({ "event": "COMMENT", "comments": [comment, comment] }),
    )
    .await;
    let runs = world.expect(&[RUN; 2]).await;
    let expected = json!({ "/action": "created", "/comment/path": "a", "/pull_request/number": 1 });
    assert_event(&world, &runs[0], expected).await;
    let id = &world.definition(&runs[0]).await["github"]["event"]["comment"]["id"];
    change(&world, &format!("DELETE /pulls/comments/{id}"), json!({})).await;
    let runs = world.expect(&[RUN]).await;
    assert_event(
        &world,
        &runs[0],
        json!({ "/action": "deleted", "/comment/id": id }),
    )
    .await;
    change(
        &world,
        "POST /pulls/1/reviews",
        json!({ "event": "APPROVED" }),
    )
    .await;
    world.expect(&[]).await;
}

#[tokio::test]
async fn a_trigger_that_never_fires_gets_a_warning() {
    let world = World::start().await;
    let odd = "{watch: {}, issues: {types: [opened, transferred]}}";
    add(
        &world,
        "main",
        &[("odd", odd), ("usual", "[push, release]")],
    )
    .await;
    let reviews = Reviews::new(&Pulls::new(&Tracker::new(&world.engine.state)));
    let triggers = Triggers::new(&world.engine, &reviews);
    let expected = ".github/workflows/odd.yml has triggers that never fire on this server: watch, issues (transferred).";
    assert_eq!(
        triggers.refresh_workflows(world.repository().await).await,
        [expected]
    );
}

#[tokio::test]
async fn workflows_in_other_directories_do_not_run_and_get_a_warning() {
    let (world, text) = (World::start().await, crate::ci_triggers::workflow("push"));
    let files = [
        (".forgejo/workflows/a.yml", text.as_str()),
        (".devflow/Workflows/b.yml", &text),
        (".Gitea/workflows/manual.yml", &text),
        (
            ".github/workflows/manual.yml",
            &crate::ci_triggers::workflow("release"),
        ),
    ];
    world.commit("main", &files).await;
    world.expect(&[]).await;
    let reviews = Reviews::new(&Pulls::new(&Tracker::new(&world.engine.state)));
    let triggers = Triggers::new(&world.engine, &reviews);
    let expected = [".devflow/Workflows", ".forgejo/workflows"]
        .map(|it| format!("The workflows in {it} do not run; move them to .devflow/workflows."));
    let warnings = triggers.refresh_workflows(world.repository().await).await;
    assert_eq!(warnings, expected);
}

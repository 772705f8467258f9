//! The commits of a dependency update stay restricted under every name, until they are accepted.

use ci_deployments::{Deployments, NewDeployment};
use ci_engine::{Run, select_runs};
use domain::Viewer;
use platform_db::sql;
use serde_json::json;

use crate::ci_triggers::{World, add, change};

const BRANCH: &str = "devflow/updates/a";

/// Asserts that there are new runs, and that all or none of them are restricted.
async fn assert_restricted(world: &World, expected: bool, step: &str) {
    world.forge.run_jobs().await;
    world.forge.run_jobs().await;
    let all = world.engine.db.fetch_all(select_runs(sql!("WHERE 1 = 1")));
    let mut runs: Vec<Run> = all.await.unwrap();
    runs.retain(|run| world.seen.lock().unwrap().insert(run.id));
    assert!(!runs.is_empty(), "{step}");
    for run in runs {
        assert_eq!(
            run.is_fork, expected,
            "{step}: {} {}",
            run.event, run.git_ref
        );
    }
}

async fn deploy(world: &World, commit: &str) {
    let new = NewDeployment {
        ref_name: commit.to_owned(),
        task: "deploy".to_owned(),
        payload: json!({}),
        environment: "preview".to_owned(),
        description: String::new(),
        is_transient: true,
        is_production: false,
        must_be_current: false,
        required_contexts: Some(Vec::new()),
    };
    let alice = world
        .forge
        .forge
        .accounts
        .by_name_even_disabled("alice")
        .await;
    let alice = Viewer::with_password(alice.unwrap().unwrap());
    Deployments::new(&world.engine)
        .create(&alice, &world.repository().await, new)
        .await
        .unwrap();
}

#[tokio::test]
async fn an_update_is_restricted_by_every_ref_and_id_until_it_is_accepted() {
    let world = World::start().await;
    let url = world.forge.url("alice", "alice/project.git");
    let push = async |commit: &str, name: &str| {
        world
            .git(&["push", "-q", &url, &format!("{commit}:refs/{name}")])
            .await;
    };
    add(
        &world,
        "main",
        &[("ci", "[push, create, release, deployment]")],
    )
    .await;
    let base = world.commit("develop", &[("base", "1")]).await;
    assert_restricted(&world, false, "ordinary branches").await;
    let first = world.commit_here(&[("lock", "1")]).await;
    let tip = world.commit_here(&[("lock", "2")]).await;
    world.push(BRANCH).await;
    push(&base, "heads/devflow/updates/empty").await;
    assert_restricted(&world, true, "the branch").await;
    deploy(&world, &tip).await;
    assert_restricted(&world, true, "its id").await;
    deploy(&world, &base).await;
    assert_restricted(&world, false, "its base").await;

    push("", &format!("heads/{BRANCH}")).await;
    let child = world.commit_here(&[("own", "1")]).await;
    for (commit, name) in [
        (&tip, "heads/copy"),
        (&first, "tags/v1"),
        (&child, "heads/child"),
    ] {
        push(commit, name).await;
        assert_restricted(&world, true, name).await;
    }
    change(&world, "POST /releases", json!({"tag_name": "v1"})).await;
    assert_restricted(&world, true, "a release").await;

    change(
        &world,
        "POST /branch_protections",
        json!({"rule_name": "child"}),
    )
    .await;
    deploy(&world, &child).await;
    assert_restricted(&world, false, "a protected branch").await;
    change(&world, "DELETE /branch_protections/child", json!({})).await;
    change(
        &world,
        "POST /pulls",
        json!({"title": "T", "head": "copy", "base": "develop"}),
    )
    .await;
    change(&world, "POST /pulls/1/merge", json!({"do": "merge"})).await;
    assert_restricted(&world, false, "a merge").await;
    world.clock.advance(std::time::Duration::from_secs(600));
    world.commit("develop", &[("base", "2")]).await;
    assert_restricted(&world, false, "a push after the merge").await;
    deploy(&world, &child).await;
    assert_restricted(&world, true, "a branch without the merge").await;

    let old = world.commit("devflow/updates/old", &[("old", "1")]).await;
    world
        .engine
        .db
        .execute(sql!("DELETE FROM update_commits"))
        .await
        .unwrap();
    deploy(&world, &old).await;
    assert_restricted(&world, true, "a branch of an earlier release").await;
    push(&old, "heads/main").await;
    assert_restricted(&world, false, "the default branch").await;
}

//! Pull requests, forks and the merge queue.

use ci_engine::{Conclusion, ForkApproval, JobApi, Policy, Scope};
use domain::permissions::AccessLevel;
use serde_json::json;

use crate::ci_triggers::{World, add, assert_event, change};

const CI: &str = "ci pull_request pull/1/merge";
const TARGET: &str = "target pull_request_target heads/main";
const ALL: [&str; 3] = [CI, "docs pull_request pull/1/merge", TARGET];

with_each_api!(a_pull_request_runs_on_its_merge);
async fn a_pull_request_runs_on_its_merge(api: JobApi) {
    let world = World::with_api(api).await;
    let workflows = [
        ("ci", "{pull_request: {branches: [main]}}"),
        ("docs", "{pull_request: {paths: ['docs/**']}}"),
        ("more", "{pull_request: {types: [labeled, closed]}}"),
        ("review", "pull_request_review"),
        ("target", "pull_request_target"),
    ];
    add(&world, "main", &workflows).await;
    let head = world.commit("topic", &[("a", "topic")]).await;
    // The diff has three dots, so the base's own changes do not count.
    let base = world.commit("main", &[("docs/a.md", "a")]).await;
    world.open("bob", "topic").await;
    let runs = world.expect(&[CI, TARGET]).await;
    assert_eq!(
        Some(&runs[0].sha),
        world.tip("alice", "refs/pull/1/merge").await.as_ref()
    );
    assert_eq!(
        (&runs[0].head_sha, &runs[1].head_sha, &runs[1].sha),
        (&head, &head, &base)
    );
    assert_eq!(
        (
            &*runs[0].head_branch,
            &*runs[0].base_branch,
            runs[0].is_fork
        ),
        ("topic", "main", false)
    );
    let expected = json!({
        "/action": "opened", "/number": 1, "/pull_request/head/sha": head,
        "/pull_request/head/repo/fork": false, "/pull_request/author_association": "COLLABORATOR",
    });
    assert_event(&world, &runs[0], expected).await;

    let next = world.commit("topic", &[("docs/b.md", "b")]).await;
    let runs = world.expect(&ALL).await;
    assert_event(
        &world,
        &runs[0],
        json!({ "/action": "synchronize", "/before": head, "/after": next }),
    )
    .await;
    Box::pin(label_review_and_reopen(&world)).await;
    Box::pin(skip_conflict_and_merge(&world)).await;
}

async fn label_review_and_reopen(world: &World) {
    change(
        world,
        "POST /labels",
        json!({ "name": "ready", "color": "000000" }),
    )
    .await;
    change(
        world,
        "POST /issues/1/labels",
        json!({ "labels": ["ready"] }),
    )
    .await;
    change(
        world,
        "POST /pulls/1/reviews",
        json!({ "event": "APPROVED" }),
    )
    .await;
    let runs = world
        .expect(&[
            "more pull_request pull/1/merge",
            "review pull_request_review pull/1/merge",
        ])
        .await;
    assert_event(
        world,
        &runs[0],
        json!({ "/action": "labeled", "/label/name": "ready" }),
    )
    .await;
    assert_event(
        world,
        &runs[1],
        json!({ "/action": "submitted", "/review/state": "approved" }),
    )
    .await;

    for (state, expected) in [
        ("closed", &["more pull_request pull/1/head"][..]),
        ("open", &ALL),
    ] {
        world
            .send("bob", "PATCH /pulls/1", json!({ "state": state }), 201)
            .await;
        world.expect(expected).await;
    }
}

async fn skip_conflict_and_merge(world: &World) {
    // Neither a skipped commit nor a conflict stops `pull_request_target`.
    world
        .git(&["commit", "-q", "--allow-empty", "-m", "[skip ci]"])
        .await;
    world.push("topic").await;
    world.expect(&[TARGET]).await;
    world.commit("main", &[("a", "main")]).await;
    world.commit("topic", &[("b", "b")]).await;
    world.expect(&[TARGET]).await;
    world.commit("topic", &[("a", "main")]).await;
    world.expect(&ALL).await;

    change(world, "POST /pulls/1/merge", json!({ "do": "merge" })).await;
    let runs = world.expect(&["more pull_request heads/main"]).await;
    assert_eq!(
        Some(&runs[0].sha),
        world.tip("alice", "refs/heads/main").await.as_ref()
    );
    assert_event(
        world,
        &runs[0],
        json!({ "/action": "closed", "/pull_request/merged": true }),
    )
    .await;
}

/// Lets a user push to an owner's fork.
async fn add_collaborator(world: &World, owner: &str, user: &str) {
    let forge = &world.forge.forge;
    let fork = forge.repositories.find(owner, "project").await.unwrap();
    let user = forge.accounts.by_name(user).await.unwrap();
    let (fork, user) = fork.zip(user).unwrap();
    let put = forge
        .repositories
        .put_collaborator(&fork, &user, AccessLevel::Write);
    put.await.unwrap();
}

with_each_api!(a_fork_waits_for_approval_by_its_author_and_its_pusher);
async fn a_fork_waits_for_approval_by_its_author_and_its_pusher(api: JobApi) {
    let world = World::with_api(api).await;
    add(
        &world,
        "main",
        &[("ci", "pull_request"), ("target", "pull_request_target")],
    )
    .await;
    let expect = async |number: u64, needs_approval: bool| {
        let runs = world
            .expect(&[&format!("ci pull_request pull/{number}/merge"), TARGET])
            .await;
        let flags = Vec::from_iter(runs.iter().map(|run| (run.is_fork, run.needs_approval)));
        assert_eq!(flags, [(true, needs_approval), (false, false)]);
        assert_event(
            &world,
            &runs[0],
            json!({ "/pull_request/head/repo/fork": true }),
        )
        .await;
    };
    let set_policy = async |approval| {
        let policy = Policy {
            fork_approval: Some(approval),
            ..Policy::default()
        };
        let scope = Scope::Repository(world.repository().await.key);
        world.engine.db.execute(policy.save(scope)).await.unwrap();
    };
    world.fork("bob").await;
    world.fork("carol").await;
    world.commit("bob:topic", &[("a", "a")]).await;
    world.open("bob", "bob:topic").await;
    expect(1, false).await;
    add_collaborator(&world, "bob", "carol").await;
    world.commit_here(&[("b", "b")]).await;
    let url = world.forge.url("carol", "bob/project.git");
    world.git(&["push", "-q", &url, "HEAD:topic"]).await;
    expect(1, true).await;

    // The fork cannot bring its own `pull_request_target`.
    add(&world, "carol:topic", &[("own", "pull_request_target")]).await;
    world.open("carol", "carol:topic").await;
    expect(2, true).await;
    for (approval, needs_approval) in [
        (ForkApproval::Never, false),
        (ForkApproval::FirstTime, true),
    ] {
        set_policy(approval).await;
        add(&world, "carol:topic", &[("own", "fork")]).await;
        expect(2, needs_approval).await;
    }
    change(&world, "POST /pulls/2/merge", json!({ "do": "merge" })).await;
    world.commit("carol:second", &[("c", "c")]).await;
    world.open("carol", "carol:second").await;
    expect(3, false).await;

    world
        .commit("carol:second", &[(".github/workflows/ci.yml", "on: [")])
        .await;
    let runs = world
        .expect(&[
            "ci pull_request pull/3/merge",
            "ci push heads/second",
            TARGET,
        ])
        .await;
    assert_eq!(runs[0].conclusion, Some(Conclusion::Failure));
}

with_each_api!(a_merge_group_runs_until_it_is_destroyed);
async fn a_merge_group_runs_until_it_is_destroyed(api: JobApi) {
    let world = World::with_api(api).await;
    let base = add(&world, "main", &[("ci", "[merge_group, push]")]).await;
    let head = world.commit("topic", &[("a", "a")]).await;
    world
        .expect(&["ci push heads/main", "ci push heads/topic"])
        .await;
    let rule = json!({
        "rule_name": "main", "enable_merge_queue": true, "enable_status_check": true,
        "status_check_contexts": ["check"],
    });
    change(&world, "POST /branch_protections", rule).await;
    world.open("bob", "topic").await;
    let status = |state| json!({ "context": "check", "state": state });
    change(&world, &format!("POST /statuses/{head}"), status("success")).await;
    let enqueue = async || {
        world.clock.advance(std::time::Duration::from_millis(1));
        world
            .send("bob", "POST /pulls/1/merge", json!({ "do": "merge" }), 201)
            .await;
        let expected = format!("ci merge_group heads/gh-readonly-queue/main/pr-1-{base}");
        world.expect(&[&expected]).await.remove(0)
    };
    let conclusion = async |run: &ci_engine::Run| {
        let run = world.engine.find_run(run.id).await;
        run.unwrap().unwrap().conclusion
    };
    let run = enqueue().await;
    let expected = json!({ "/action": "checks_requested", "/merge_group/head_sha": run.sha });
    assert_event(&world, &run, expected).await;
    world.call("bob", "DELETE /pulls/1/merge", 204).await;
    world.expect(&[]).await;
    assert_eq!(conclusion(&run).await, Some(Conclusion::Cancelled));

    let run = enqueue().await;
    change(
        &world,
        &format!("POST /statuses/{}", run.sha),
        status("success"),
    )
    .await;
    let push = world.expect(&["ci push heads/main"]).await.remove(0);
    assert_eq!(
        world.definition(&push).await["github"]["ref_protected"],
        true
    );
    assert_eq!(conclusion(&run).await, None);
}

#[tokio::test]
async fn a_dependency_update_runs_like_a_fork_without_waiting() {
    let (world, branch) = (World::with_api(JobApi::Gitea).await, "devflow/updates/a");
    let events = "{pull_request: {}, push: {branches-ignore: [main]}}";
    add(
        &world,
        "main",
        &[("ci", events), ("target", "pull_request_target")],
    )
    .await;
    world.commit(branch, &[("a", "2")]).await;
    assert!(world.expect(&["ci push heads/devflow/updates/a"]).await[0].is_fork);
    world.open("bob", branch).await;
    let runs = world.expect(&[CI, TARGET]).await;
    let flags = Vec::from_iter(runs.iter().map(|run| (run.is_fork, run.needs_approval)));
    assert_eq!(flags, [(true, false), (false, false)]);
}

#[tokio::test]
async fn what_a_maintainer_pushes_to_a_fork_runs_there_without_its_secrets() {
    let world = World::start().await;
    world.fork("carol").await;
    let fork = async |user: &str, line: &str, body: serde_json::Value, status: u16| {
        let line = line.replacen(' ', " /repos/carol/project", 1);
        platform_testkit::api::send(&world.forge, user, &line, body, status).await;
    };
    fork(
        "carol",
        "PATCH ",
        json!({"has_actions": true, "has_issues": true}),
        200,
    )
    .await;
    let is_restricted = async |expected: &str| {
        let run = world.expect(&[expected]).await.remove(0);
        assert_eq!(run.is_fork, run.needs_approval);
        run.is_fork
    };
    add(&world, "carol:main", &[("own", "[push, issues]")]).await;
    assert!(!is_restricted("own push heads/main").await);
    let new =
        json!({"title": "T", "head": "carol:main", "base": "main", "allow_maintainer_edit": true});
    world.send("carol", "POST /pulls", new, 201).await;

    world.commit_here(&[("Makefile", "all:")]).await;
    let url = world.forge.url("bob", "carol/project.git");
    world
        .git(&["push", "-q", &url, "HEAD:refs/heads/main"])
        .await;
    assert!(is_restricted("own push heads/main").await);
    fork("bob", "POST /issues", json!({"title": "Run"}), 201).await;
    assert!(is_restricted("own issues heads/main").await);

    world.commit("carol:main", &[("a", "a")]).await;
    assert!(!is_restricted("own push heads/main").await);
}

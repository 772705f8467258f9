//! Pull requests, forks and the merge queue.

use ci_engine::{Conclusion, ForkApproval, Policy, Scope};
use platform_testkit::api;
use serde_json::json;

use crate::World;

const CI: &str = "ci pull_request pull/1/merge";
const TARGET: &str = "target pull_request_target heads/main";

#[tokio::test]
async fn a_pull_request_runs_on_its_merge() {
    let world = World::start().await;
    let workflows = [
        ("ci", "{pull_request: {branches: [main]}}"),
        ("docs", "{pull_request: {paths: ['docs/**']}}"),
        ("more", "{pull_request: {types: [labeled, closed]}}"),
        ("review", "pull_request_review"),
        ("target", "pull_request_target"),
    ];
    world.add("main", &workflows).await;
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
    world.assert_event(&runs[0], expected).await;

    let next = world.commit("topic", &[("docs/b.md", "b")]).await;
    let all = [CI, "docs pull_request pull/1/merge", TARGET];
    let runs = world.expect(&all).await;
    world
        .assert_event(
            &runs[0],
            json!({ "/action": "synchronize", "/before": head, "/after": next }),
        )
        .await;

    world
        .send(
            "alice",
            "POST /labels",
            json!({ "name": "ready", "color": "000000" }),
            201,
        )
        .await;
    world
        .send(
            "alice",
            "POST /issues/1/labels",
            json!({ "labels": ["ready"] }),
            200,
        )
        .await;
    world
        .send(
            "alice",
            "POST /pulls/1/reviews",
            json!({ "event": "APPROVED" }),
            200,
        )
        .await;
    let runs = world
        .expect(&[
            "more pull_request pull/1/merge",
            "review pull_request_review pull/1/merge",
        ])
        .await;
    world
        .assert_event(
            &runs[0],
            json!({ "/action": "labeled", "/label/name": "ready" }),
        )
        .await;
    world
        .assert_event(
            &runs[1],
            json!({ "/action": "submitted", "/review/state": "approved" }),
        )
        .await;

    for (state, expected) in [
        ("closed", &["more pull_request pull/1/head"][..]),
        ("open", &all),
    ] {
        world
            .send("bob", "PATCH /pulls/1", json!({ "state": state }), 201)
            .await;
        world.expect(expected).await;
    }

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
    world.expect(&all).await;

    world
        .send(
            "alice",
            "POST /pulls/1/merge",
            json!({ "do": "merge" }),
            200,
        )
        .await;
    let runs = world.expect(&["more pull_request heads/main"]).await;
    assert_eq!(
        Some(&runs[0].sha),
        world.tip("alice", "refs/heads/main").await.as_ref()
    );
    world
        .assert_event(
            &runs[0],
            json!({ "/action": "closed", "/pull_request/merged": true }),
        )
        .await;
}

#[tokio::test]
async fn a_fork_waits_for_approval_by_its_author_and_its_pusher() {
    let world = World::start().await;
    world
        .add(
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
        world
            .assert_event(&runs[0], json!({ "/pull_request/head/repo/fork": true }))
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
    let line = "PUT /repos/bob/project/collaborators/carol";
    api::send(
        &world.forge,
        "bob",
        line,
        json!({ "permission": "write" }),
        204,
    )
    .await;
    world.commit_here(&[("b", "b")]).await;
    world
        .git(&[
            "push",
            "-q",
            &world.forge.url("carol", "bob/project.git"),
            "HEAD:topic",
        ])
        .await;
    expect(1, true).await;

    // The fork cannot bring its own `pull_request_target`.
    world
        .add("carol:topic", &[("own", "pull_request_target")])
        .await;
    world.open("carol", "carol:topic").await;
    expect(2, true).await;
    for (approval, needs_approval) in [
        (ForkApproval::Never, false),
        (ForkApproval::FirstTime, true),
    ] {
        set_policy(approval).await;
        world.add("carol:topic", &[("own", "fork")]).await;
        expect(2, needs_approval).await;
    }
    world
        .send(
            "alice",
            "POST /pulls/2/merge",
            json!({ "do": "merge" }),
            200,
        )
        .await;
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

#[tokio::test]
async fn a_merge_group_runs_until_it_is_destroyed() {
    let world = World::start().await;
    let base = world.add("main", &[("ci", "[merge_group, push]")]).await;
    let head = world.commit("topic", &[("a", "a")]).await;
    world
        .expect(&["ci push heads/main", "ci push heads/topic"])
        .await;
    let rule = json!({
        "rule_name": "main", "enable_merge_queue": true, "enable_status_check": true,
        "status_check_contexts": ["check"],
    });
    world
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    world.open("bob", "topic").await;
    let status = |state| json!({ "context": "check", "state": state });
    world
        .send(
            "alice",
            &format!("POST /statuses/{head}"),
            status("success"),
            201,
        )
        .await;
    let enqueue = async || {
        world.clock.advance(std::time::Duration::from_millis(1));
        world
            .send("bob", "POST /pulls/1/merge", json!({ "do": "merge" }), 201)
            .await;
        let expected = format!("ci merge_group heads/gh-readonly-queue/main/pr-1-{base}");
        world.expect(&[&expected]).await.remove(0)
    };
    let conclusion = async |run: &ci_engine::Run| {
        world
            .engine
            .find_run(run.id)
            .await
            .unwrap()
            .unwrap()
            .conclusion
    };
    let run = enqueue().await;
    let expected = json!({ "/action": "checks_requested", "/merge_group/head_sha": run.sha });
    world.assert_event(&run, expected).await;
    world.call("bob", "DELETE /pulls/1/merge", 204).await;
    world.expect(&[]).await;
    assert_eq!(conclusion(&run).await, Some(Conclusion::Cancelled));

    let run = enqueue().await;
    world
        .send(
            "alice",
            &format!("POST /statuses/{}", run.sha),
            status("success"),
            201,
        )
        .await;
    let push = world.expect(&["ci push heads/main"]).await.remove(0);
    assert_eq!(
        world.definition(&push).await["github"]["ref_protected"],
        true
    );
    assert_eq!(conclusion(&run).await, None);
}

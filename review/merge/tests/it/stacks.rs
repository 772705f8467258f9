//! Stacks, versions and the next step.

use serde_json::{Value, json};

use super::World;

impl World {
    /// Has bob propose branches on top of each other, which all rewrite the file `shared`. Returns their heads.
    async fn stack(&self, branches: &[&str]) -> Vec<String> {
        let (mut base, mut heads) = ("main", Vec::new());
        self.checkout(base).await;
        for &branch in branches {
            heads.push(
                self.commit_here(&[(branch, "line\n"), ("shared", branch)])
                    .await,
            );
            self.push(branch).await;
            self.send(
                "bob",
                "POST /pulls",
                json!({"title": branch, "head": branch, "base": base}),
                201,
            )
            .await;
            base = branch;
        }
        self.forge.run_jobs().await;
        heads
    }

    async fn land(&self, number: u64) {
        self.merge("bob", number, json!({"do": "squash"}), 200)
            .await;
        self.forge.run_jobs().await;
    }

    async fn next_step(&self, number: u64) -> Value {
        self.forge.run_jobs().await;
        self.get(&format!("/pulls/{number}/merge/requirements"))
            .await["next_step"]
            .clone()
    }
}

#[tokio::test]
async fn a_moved_child_keeps_its_approval_its_thread_and_its_old_head() {
    let world = World::start().await;
    world
        .protect(json!({"required_approvals": 1, "dismiss_stale_approvals": true}))
        .await;
    let heads = world.stack(&["a", "b", "c"]).await;
    let stack = world.get("/pulls/2/stack").await;
    assert_eq!([0, 1, 2].map(|it| stack[it]["number"].clone()), [1, 2, 3]);
    assert_eq!(world.next_step(3).await["parent"], 2);
    let review = json!({"event": "APPROVED", "comments": [{"path": "b", "new_position": 1, "body": "Why?"}]});
    let review = world
        .send("alice", "POST /pulls/2/reviews", review, 200)
        .await
        .json();
    for number in [1, 3] {
        world.review("alice", number, "APPROVED").await;
    }
    world.land(1).await;

    for (number, base) in [(2, "main"), (3, "b")] {
        let pull = world.get(&format!("/pulls/{number}")).await;
        assert_eq!(pull["base"]["ref"], base);
        assert_eq!(pull["changed_files"], 2);
    }
    let versions = world.get("/pulls/2/versions").await;
    assert_eq!(
        versions.as_array().unwrap().last().unwrap()["head_commit_id"],
        heads[1]
    );
    assert_eq!(versions[0]["merge_base"], world.main().await);
    assert!(
        world
            .tip("alice", &format!("refs/pull/2/replaced/{}", heads[1]))
            .await
            .is_some()
    );
    assert_eq!(
        world
            .get(&format!("/pulls/2/reviews/{}/comments", review["id"]))
            .await[0]["position"],
        1
    );
    world.land(2).await;
    world.land(3).await;
    assert_eq!(world.log("%s", 3).await.matches(" (#").count(), 3);
}

#[tokio::test]
async fn a_conflict_names_its_file_and_a_rebase_by_hand_ends_it() {
    let world = World::start().await;
    let heads = world.stack(&["a", "b"]).await;
    world.commit("main", &[("b", "other\n")]).await;
    world.land(1).await;
    assert_eq!(world.tip("alice", "refs/heads/b").await.unwrap(), heads[1]);
    world.refused(2, "conflicts with the new base in").await;
    assert_eq!(world.next_step(2).await["turn"], "author");
    world.checkout("main").await;
    let head = world.commit_here(&[("b", "both\n")]).await;
    world.push("b").await;
    world.wait_for_head(2, &head).await;
    assert_eq!(world.next_step(2).await["state"], "ready");
    assert_eq!(world.get("/pulls/2").await["base"]["ref"], "main");
}

#[tokio::test]
async fn only_an_ordinary_branch_is_rewritten_and_only_by_choice() {
    for (child, is_enabled) in [("develop", true), ("guarded", true), ("plain", false)] {
        let world = World::start().await;
        world
            .send(
                "alice",
                "PATCH ",
                json!({"rewrite_stacks": is_enabled}),
                200,
            )
            .await;
        let heads = world.stack(&["a", child]).await;
        let rule = json!({"rule_name": "guarded", "enable_push": true, "enable_force_push": true});
        world
            .send("alice", "POST /branch_protections", rule, 201)
            .await;
        let is_kept = async || {
            world
                .tip("alice", &format!("refs/heads/{child}"))
                .await
                .unwrap()
                == heads[1]
        };
        world.land(1).await;
        assert!(is_kept().await, "{child}");
        world.call("carol", "POST /pulls/2/restack", 403).await;
        world
            .call(
                "bob",
                "POST /pulls/2/restack",
                if is_enabled { 202 } else { 422 },
            )
            .await;
        world.forge.run_jobs().await;
        assert!(is_kept().await, "{child}");
        assert_eq!(world.get("/pulls/2").await["mergeable"], !is_enabled);
    }
}

#[tokio::test]
async fn merging_up_to_here_waits_for_each_approval() {
    let world = World::start().await;
    world.protect(json!({"required_approvals": 1})).await;
    let heads = world.stack(&["a", "b", "c", "d"]).await;
    let (line, body) = (
        "POST /pulls/3/merge/stack",
        json!({"do": "squash", "head_commit_ids": heads[..3]}),
    );
    world.send("carol", line, body.clone(), 403).await;
    world
        .send("bob", line, json!({"head_commit_ids": heads[1..]}), 409)
        .await;
    world.send("bob", line, body, 202).await;
    for (approved, merged) in [(3, 0), (1, 1), (4, 1), (2, 3)] {
        world.review("alice", approved, "APPROVED").await;
        for number in 1..=4 {
            assert_eq!(
                world.is_merged(number).await,
                number <= merged,
                "#{number} after #{approved}"
            );
        }
    }
    assert_eq!(world.get("/pulls/4").await["base"]["ref"], "main");
}

#[tokio::test]
async fn merging_up_to_here_goes_through_the_queue_and_ends_with_a_failure() {
    let world = World::start().await;
    world.protect(json!({"enable_merge_queue": true, "enable_status_check": true, "status_check_contexts": ["ci"]})).await;
    for head in world.stack(&["a", "b", "c"]).await {
        world.report(&head, "success").await;
    }
    world
        .send(
            "bob",
            "POST /pulls/3/merge/stack",
            json!({"do": "merge"}),
            202,
        )
        .await;
    for (number, result) in [(1, "success"), (2, "failure")] {
        assert_eq!(world.next_step(number).await["state"], "queued");
        let queue = world.get("/merge_queue").await;
        world
            .report(queue[0]["head_sha"].as_str().unwrap(), result)
            .await;
        assert_eq!(world.is_merged(number).await, result == "success");
    }
    assert!(
        world
            .take_reasons()
            .await
            .iter()
            .any(|it| it.contains("no longer being merged"))
    );
    assert!(!world.is_merged(3).await);
}

#[tokio::test]
async fn the_turn_passes_between_the_author_and_the_reviewers() {
    let world = World::start().await;
    world.protect(json!({"required_approvals": 1})).await;
    let expect = async |wanted: [&str; 2]| {
        let step = world.next_step(1).await;
        assert_eq!([&step["state"], &step["turn"]], wanted);
    };
    world.propose("a").await;
    expect(["needs_review", "reviewers"]).await;
    world.review("alice", 1, "REQUEST_CHANGES").await;
    expect(["changes_requested", "author"]).await;
    let head = world.commit("a", &[("a", "fixed")]).await;
    world.wait_for_head(1, &head).await;
    expect(["needs_review", "reviewers"]).await;
    world.review("alice", 1, "APPROVED").await;
    for (result, wanted) in [
        ("failure", ["checks_failed", "author"]),
        ("pending", ["checks_running", "nobody"]),
        ("success", ["ready", "maintainers"]),
    ] {
        world.report(&head, result).await;
        expect(wanted).await;
    }
}

#[tokio::test]
async fn a_child_does_not_take_along_a_commit_that_is_not_its_own() {
    let world = World::start().await;
    let heads = world.stack(&["a", "b"]).await;
    world.checkout("main").await;
    let amended = world.commit_here(&[("amended", "1")]).await;
    world.push("a").await;
    world.wait_for_head(1, &amended).await;
    world.land(1).await;
    world.refused(2, "which was removed from #1").await;
    assert_eq!(world.tip("alice", "refs/heads/b").await.unwrap(), heads[1]);

    world.commit("a", &[("hidden", "1")]).await;
    let head = world.commit_here(&[("b", "1")]).await;
    world.push("b").await;
    world.wait_for_head(2, &head).await;
    world.forge.run_jobs().await;
    world.call("bob", "POST /pulls/2/restack", 202).await;
    world.forge.run_jobs().await;
    world.refused(2, "which was not merged with #1").await;
}

#[tokio::test]
async fn a_child_that_leaves_its_stack_is_not_merged_with_it() {
    let world = World::start().await;
    world.protect(json!({"required_approvals": 1})).await;
    world.stack(&["a", "b"]).await;
    world
        .send("alice", "POST /pulls/2/merge/stack", json!({}), 202)
        .await;
    world
        .send("bob", "PATCH /pulls/2", json!({"base": "main"}), 201)
        .await;
    world.review("alice", 2, "APPROVED").await;
    assert!(!world.is_merged(2).await);
    assert_eq!(world.take_reasons().await, ["the base branch was changed"]);
}

#[tokio::test]
async fn a_token_that_may_not_change_workflows_moves_no_branch_that_does() {
    for is_deferred in [false, true] {
        let world = World::start().await;
        world
            .protect(json!({"required_approvals": u8::from(is_deferred)}))
            .await;
        world.stack(&["a", "b"]).await;
        world
            .send(
                "bob",
                "POST /contents/.github/workflows/a.yml",
                json!({"content": "eA==", "branch": "b"}),
                201,
            )
            .await;
        let head = world.tip("alice", "refs/heads/b").await;
        let options = json!({"name": "a", "scopes": ["contents:write", "pull-requests:write"]});
        let token = platform_testkit::api::send(
            &world.forge,
            "bob",
            "POST /users/bob/tokens",
            options,
            201,
        )
        .await
        .json();
        let merge =
            platform_testkit::Request::new("POST", "/api/v1/repos/alice/project/pulls/1/merge")
                .token(token["sha1"].as_str().unwrap());
        merge
            .json(&json!({"do": "squash", "merge_when_checks_succeed": true}))
            .send(world.forge.address)
            .await;
        if is_deferred {
            world.review("alice", 1, "APPROVED").await;
        }
        assert!(world.is_merged(1).await);
        world.forge.run_jobs().await;
        assert_eq!(world.tip("alice", "refs/heads/b").await, head);
        world.refused(2, "changes workflows").await;
        world.call("bob", "POST /pulls/2/restack", 202).await;
        world.forge.run_jobs().await;
        assert_eq!(world.get("/pulls/2").await["base"]["ref"], "main");
    }
}

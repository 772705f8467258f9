//! Work after a merge, and merges that were pushed.

use platform_testkit::api;
use serde_json::json;
use tracker_core::NewIssue;

use crate::review_merge::World;

#[tokio::test]
async fn a_merge_closes_issues_deletes_the_branch_and_retargets_the_stack() {
    let world = World::start().await;
    let (tracker, repository) = (
        world.merger().reviews.pulls.tracker,
        world.repository().await,
    );
    let alice = world.forge.forge.accounts.by_name("alice").await.unwrap();
    let alice = domain::Viewer::with_password(alice.unwrap());
    let new = NewIssue {
        title: "Bug".to_owned(),
        ..NewIssue::default()
    };
    tracker
        .create_issue(&alice, &repository, new)
        .await
        .unwrap();
    let (lower, _) = world.propose("lower").await;
    world
        .send("bob", "PATCH /pulls/2", json!({"body": "Fixes #1"}), 201)
        .await;
    world.commit_here(&[("upper", "upper")]).await;
    world.push("upper").await;
    let upper = json!({"title": "Upper", "head": "upper", "base": "lower"});
    world.send("bob", "POST /pulls", upper, 201).await;

    world
        .send(
            "alice",
            "PATCH ",
            json!({"default_delete_branch_after_merge": true}),
            200,
        )
        .await;
    world.merge("bob", lower, json!({"do": "merge"}), 200).await;
    world.forge.run_jobs().await;
    assert!(
        tracker
            .issue(&alice, &repository, 1)
            .await
            .unwrap()
            .is_closed
    );
    assert_eq!(world.tip("alice", "refs/heads/lower").await, None);
    let upper = world.get("/pulls/3").await;
    assert_eq!([&upper["state"], &upper["base"]["ref"]], ["open", "main"]);
    assert_eq!(upper["changed_files"], 1);
    world
        .merge(
            "bob",
            3,
            json!({"do": "merge", "delete_branch_after_merge": false}),
            200,
        )
        .await;
    world.forge.run_jobs().await;
    assert!(world.tip("alice", "refs/heads/upper").await.is_some());
}

#[tokio::test]
async fn default_protected_and_shared_branches_are_kept() {
    let world = World::start().await;
    world.commit("release", &[("release", "1")]).await;
    let (protected, _) = world.propose("protected").await;
    let rule = json!({"rule_name": "protected", "enable_push": true, "enable_deletion": true});
    world
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    let (shared, _) = world.propose("shared").await;
    world.commit("main", &[("main", "2")]).await;
    for head in ["shared", "main"] {
        let pull = json!({"title": "Backport", "head": head, "base": "release"});
        world.send("bob", "POST /pulls", pull, 201).await;
    }
    for (number, branch) in [(protected, "protected"), (shared, "shared"), (4, "main")] {
        let body = json!({"do": "squash", "delete_branch_after_merge": true});
        world.merge("alice", number, body, 200).await;
        assert!(world.is_merged(number).await);
        assert!(
            world
                .tip("alice", &format!("refs/heads/{branch}"))
                .await
                .is_some()
        );
    }
}

#[tokio::test]
async fn a_head_that_is_pushed_to_the_base_is_merged() {
    let world = World::start().await;
    for (branch, option) in [("a", "--ff-only"), ("b", "--no-ff")] {
        let (number, head) = world.propose(branch).await;
        world.checkout("main").await;
        world.git(&["merge", option, "-m", "merge", &head]).await;
        let commit = world.git(&["rev-parse", "HEAD"]).await;
        world.commit_here(&[("later", branch)]).await;
        world.push("main").await;
        assert!(world.is_merged(number).await);
        let pull = world.get(&format!("/pulls/{number}")).await;
        assert_eq!(
            [&pull["merge_commit_sha"], &pull["merged_by"]["login"]],
            [&commit, "alice"]
        );
        assert_eq!(pull["changed_files"], 1);
    }
    // A branch that is reset to its base was not merged.
    let (number, _) = world.propose("reset").await;
    world.checkout("main").await;
    world.push("reset").await;
    world.commit("main", &[("later", "again")]).await;
    assert!(!world.is_merged(number).await);
}

#[tokio::test]
async fn a_pull_request_is_marked_as_merged_by_a_commit_of_its_base() {
    let world = World::start().await;
    let settings = json!({"allow_manual_merge": true, "autodetect_manual_merge": false});
    world.send("alice", "PATCH ", settings, 200).await;
    let (number, head) = world.propose("a").await;
    let mark = |commit: &str| json!({"do": "manually-merged", "merge_commit_id": commit});
    for commit in ["", "main", &head, &"1".repeat(40), &"1".repeat(64)] {
        world.merge("bob", number, mark(commit), 422).await;
    }
    world.push("main").await;
    assert!(!world.is_merged(number).await);
    world.merge("bob", number, mark(&head), 200).await;
    assert_eq!(world.get("/pulls/1").await["merge_commit_sha"], head);
    world.merge("bob", number, mark(&head), 405).await;
}

#[tokio::test]
async fn a_commit_that_names_the_merger_as_its_author_closes_nothing_elsewhere() {
    let world = World::start().await;
    let plans = json!({"name": "plans", "private": true});
    api::send(&world.forge, "alice", "POST /user/repos", plans, 201).await;
    let (tracker, forge) = (world.merger().reviews.pulls.tracker, &world.forge.forge);
    let alice = forge.accounts.by_name("alice").await.unwrap();
    let alice = domain::Viewer::with_password(alice.unwrap());
    let plans = forge.repositories.find_as(&alice, "alice", "plans");
    let plans = plans.await.unwrap().unwrap();
    for (proposer, method) in [("bob", "merge"), ("bob", "rebase"), ("alice", "rebase")] {
        let new = NewIssue {
            title: "Plan".to_owned(),
            ..NewIssue::default()
        };
        let issue = tracker.create_issue(&alice, &plans, new).await.unwrap();
        let branch = format!("{proposer}-{method}");
        let file = json!({
            "content": "eA==", "new_branch": branch,
            "message": format!("Fixes alice/plans#{}", issue.number),
            "author": {"name": "alice", "email": "alice@example.org"},
        });
        let line = format!("POST /contents/{branch}");
        world.send(proposer, &line, file, 201).await;
        let number = world.open(proposer, &branch).await;
        world
            .merge("alice", number, json!({"do": method}), 200)
            .await;
        world.forge.run_jobs().await;
        let issue = tracker.issue(&alice, &plans, issue.number).await.unwrap();
        assert_eq!(issue.is_closed, proposer == "alice", "{branch}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limits_of_a_token_outlast_its_request_to_merge() {
    let world = World::start().await;
    let (site, forge) = (&world.forge, &world.forge.forge);
    let plans = json!({"name": "plans"});
    api::send(site, "alice", "POST /user/repos", plans, 201).await;
    let options = json!({"name": "a", "scopes": ["contents:write", "pull-requests:write"], "repositories": ["project"]});
    let token = api::send(site, "alice", "POST /users/alice/tokens", options, 201)
        .await
        .json();
    let post = async |path: &str, body: serde_json::Value| {
        let request =
            platform_testkit::Request::new("POST", &format!("/api/v1/repos/alice/project{path}"));
        let response = request
            .token(token["sha1"].as_str().unwrap())
            .json(&body)
            .send(site.address)
            .await;
        site.run_jobs().await;
        response.status
    };
    let tracker = world.merger().reviews.pulls.tracker.clone();
    let alice =
        domain::Viewer::with_password(forge.accounts.by_name("alice").await.unwrap().unwrap());
    let plans = forge
        .repositories
        .find_as(&alice, "alice", "plans")
        .await
        .unwrap()
        .unwrap();
    let new = NewIssue {
        title: "Plan".to_owned(),
        ..NewIssue::default()
    };
    tracker.create_issue(&alice, &plans, new).await.unwrap();

    let text = "Fixes alice/plans#1";
    let file = json!({"content": "eA==", "message": text});
    assert_eq!(post("/contents/direct", file).await, 201);
    world.protect(json!({"required_approvals": 1})).await;
    let file = json!({"content": "eA==", "message": text, "new_branch": "fix"});
    assert_eq!(post("/contents/fix", file).await, 201);
    assert_eq!(
        post(
            "/pulls",
            json!({"title": text, "head": "fix", "base": "main"})
        )
        .await,
        201
    );
    let later = json!({"do": "merge", "merge_when_checks_succeed": true});
    assert!(post("/pulls/1/merge", later.clone()).await < 300);
    world.review("bob", 1, "APPROVED").await;
    assert!(world.is_merged(1).await);
    site.run_jobs().await;
    assert!(!tracker.issue(&alice, &plans, 1).await.unwrap().is_closed);

    let file = json!({"content": "eA==", "new_branch": "ci"});
    world
        .send("bob", "POST /contents/.github/workflows/a.yml", file, 201)
        .await;
    let number = world.open("bob", "ci").await;
    assert_eq!(post(&format!("/pulls/{number}/merge"), later).await, 403);
}

//! Merge methods, messages and the responses of the merge route.

use platform_testkit::api::request;
use serde_json::json;

use crate::review_merge::World;

#[tokio::test]
async fn each_method_makes_its_history_and_can_be_reverted() {
    let world = World::start().await;
    // The new first-parent commits, and the number of parents of the last one.
    for (style, subjects, parents) in [
        ("merge", "Merge pull request #1 from alice/merge", 2),
        ("squash", "Change squash (#3)", 1),
        ("rebase", "change rebase-2\nchange rebase", 1),
        (
            "rebase-merge",
            "Merge pull request #7 from alice/rebase-merge",
            2,
        ),
        (
            "fast-forward-only",
            "change fast-forward-only-2\nchange fast-forward-only",
            1,
        ),
    ] {
        let (number, _) = world.propose(style).await;
        let head = world
            .commit(style, &[(&format!("{style}-2"), "more")])
            .await;
        if style != "fast-forward-only" {
            world.commit("main", &[("other", style)]).await;
        }
        let (before, tree) = (world.main().await, world.log("%T", 1).await);
        let route = format!("GET /pulls/{number}/merge");
        world.call("", &route, 404).await;
        world
            .merge(
                "bob",
                number,
                json!({"Do": style, "head_commit_id": head}),
                200,
            )
            .await;
        world.call("", &route, 204).await;
        world.refused(number, "already merged").await;

        assert_eq!(world.log("%s", subjects.lines().count()).await, subjects);
        assert_eq!(world.log("%P", 1).await.split(' ').count(), parents);
        let changed = world.git(&["diff", "--name-only", &before]).await;
        assert_eq!(changed, format!("{style}\n{style}-2"));
        assert!(world.is_merged(number).await);
        let pull = world.get(&format!("/pulls/{number}")).await;
        assert_eq!(pull["merge_commit_sha"], world.main().await);
        assert_eq!(
            [&pull["merged_by"]["login"], &pull["head"]["sha"]],
            ["bob", &head]
        );
        assert_eq!(pull["changed_files"], 2);

        let route = format!("POST /pulls/{number}/revert");
        let revert = world.call("bob", &route, 201).await.json();
        assert_eq!(revert["title"], format!("Revert \"Change {style}\""));
        world
            .merge("bob", number + 1, json!({"do": "squash"}), 200)
            .await;
        assert_eq!(world.log("%T", 1).await, tree);
        world.call("bob", &route, 409).await;
    }
    world.git(&["fsck", "--strict"]).await;
}

#[tokio::test]
async fn a_squash_is_by_the_author_of_the_pull_request_and_credits_the_others() {
    let world = World::start().await;
    for (body, expected) in [
        (
            json!({"do": "squash"}),
            "Change a (#1)\n\n* change a\n\n* Polish",
        ),
        (
            json!({"Do": "squash", "MergeTitleField": "Title", "MergeMessageField": "One\r\ntwo"}),
            "Title\n\nOne\ntwo",
        ),
        (
            json!({"do": "SQUASH", "merge_title_field": " ", "merge_message_field": "Text"}),
            "Change aaa (#3)\n\nText",
        ),
    ] {
        let count = world
            .get("/pulls?state=all")
            .await
            .as_array()
            .unwrap()
            .len();
        let branch = "a".repeat(count + 1);
        let (number, _) = world.propose(&branch).await;
        let message = "Polish\n\nco-authored-by: Carol <carol@example.org>";
        let author = "--author=Bob <bob@example.org>";
        world
            .git(&["commit", "--allow-empty", author, "-m", message])
            .await;
        world.push(&branch).await;
        world.merge("alice", number, body, 200).await;
        let trailers = "Co-authored-by: A U Thor <author@example.org>\nCo-authored-by: Carol <carol@example.org>";
        let expected = format!("bob@example.org alice {expected}\n\n{trailers}");
        assert_eq!(world.log("%ae %cn %B", 1).await, expected);
    }
}

#[tokio::test]
async fn refusals_have_giteas_statuses_and_change_nothing() {
    let world = World::start().await;
    let (number, old) = world.propose("a").await;
    world.commit("a", &[("a", "newer")]).await;
    let main = world.commit("main", &[("b", "b")]).await;
    world
        .send("alice", "PATCH ", json!({"allow_rebase": false}), 200)
        .await;
    let long = "x".repeat(65_537);
    for (user, body, status, text) in [
        ("", json!({"do": "merge"}), 401, "sign in"),
        ("carol", json!({}), 403, "right"),
        ("bob", json!({}), 422, "`do`"),
        ("bob", json!({"do": "octopus"}), 422, "do: must be"),
        (
            "bob",
            json!({"do": "merge", "head_commit_id": "abc"}),
            422,
            "head_commit_id",
        ),
        (
            "bob",
            json!({"do": "merge", "merge_title_field": "a\0"}),
            422,
            "merge_title_field",
        ),
        (
            "bob",
            json!({"do": "merge", "merge_message_field": long}),
            422,
            "65536",
        ),
        (
            "bob",
            json!({"do": "merge", "head_commit_id": old}),
            409,
            "head of the pull request",
        ),
        (
            "bob",
            json!({"do": "fast-forward-only"}),
            409,
            "update the branch",
        ),
        (
            "alice",
            json!({"do": "rebase", "force_merge": true}),
            405,
            "not allowed",
        ),
        (
            "bob",
            json!({"do": "manually-merged", "MergeCommitID": main}),
            405,
            "not allowed",
        ),
    ] {
        let refusal = world.merge(user, number, body, status).await.text();
        assert!(refusal.contains(text), "{refusal}");
    }
    assert_eq!(world.main().await, main);
}

#[tokio::test]
async fn missing_closed_and_archived_pull_requests_are_refused() {
    let world = World::start().await;
    let ((number, _), main) = (world.propose("a").await, world.main().await);
    world.merge("bob", 99, json!({"do": "merge"}), 404).await;
    world.call("bob", "DELETE /pulls/1/merge", 404).await;
    world.call("bob", "POST /pulls/1/revert", 405).await;
    world
        .send("bob", "PATCH /pulls/1", json!({"state": "closed"}), 201)
        .await;
    world
        .merge("bob", number, json!({"do": "merge"}), 404)
        .await;
    world
        .send("alice", "PATCH ", json!({"archived": true}), 200)
        .await;
    world
        .merge("alice", number, json!({"do": "merge"}), 423)
        .await;
    assert_eq!(world.main().await, main);
}

#[tokio::test]
async fn a_fork_is_merged_at_its_newest_head_even_after_its_deletion() {
    let world = World::start().await;
    world.fork("carol").await;
    for (branch, is_deleted) in [("carol:a", false), ("carol:b", true)] {
        let mut head = world.commit(branch, &[("file", branch)]).await;
        let number = world.open("carol", branch).await;
        if is_deleted {
            platform_testkit::api::call(&world.forge, "carol", "DELETE /repos/carol/project", 204)
                .await;
        } else {
            head = world.commit(branch, &[("file", "newest")]).await;
        }
        let body = json!({"do": "merge", "delete_branch_after_merge": true});
        world.merge("alice", number, body, 200).await;
        assert!(world.log("%P", 1).await.ends_with(&head));
        assert!(world.is_merged(number).await);
        if !is_deleted {
            assert_eq!(world.tip("carol", "refs/heads/a").await, Some(head));
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_requests_merge_each_pull_request_once() {
    let world = World::start().await;
    let second = world.forge.add_frontend("second").await;
    let mut requests = Vec::new();
    for (branch, style) in [("a", "merge"), ("b", "squash"), ("c", "rebase")] {
        let (number, _) = world.propose(branch).await;
        let line = format!("POST /repos/alice/project/pulls/{number}/merge");
        for address in [world.forge.address, second.http].repeat(2) {
            requests.push((request("bob", &line).json(&json!({"do": style})), address));
        }
    }
    let mut tasks = tokio::task::JoinSet::new();
    for (request, address) in requests {
        tasks.spawn(async move { request.send(address).await.status });
    }
    let mut statuses = tasks.join_all().await;
    statuses.sort_unstable();
    assert_eq!(statuses, [vec![200; 3], vec![405; 9]].concat());
    let log = world.log("%H", 9).await;
    assert_eq!(log.lines().count(), 4);
    for pull in world.get("/pulls?state=all").await.as_array().unwrap() {
        assert!(log.contains(pull["merge_commit_sha"].as_str().unwrap()));
    }
}

#[tokio::test]
async fn a_rebase_cannot_bring_back_what_a_merge_commit_removed() {
    let world = World::start().await;
    let (number, shown) = world.propose("a").await;
    let hidden = world.commit_here(&[("hidden", "unreviewed")]).await;
    let tree = format!("{shown}^{{tree}}");
    let head = world
        .git(&[
            "commit-tree",
            &tree,
            "-p",
            &hidden,
            "-p",
            &shown,
            "-m",
            "merge",
        ])
        .await;
    world.git(&["checkout", "-q", &head]).await;
    world.push("a").await;
    for style in ["rebase", "rebase-merge"] {
        let refusal = world
            .merge("bob", number, json!({"do": style}), 409)
            .await
            .text();
        assert!(refusal.contains("other files"), "{refusal}");
    }
    world
        .merge("bob", number, json!({"do": "squash"}), 200)
        .await;
    assert_eq!(
        world.log("%T", 1).await,
        world.git(&["rev-parse", &tree]).await
    );
}

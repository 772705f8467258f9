//! The merge queue.

use std::time::Duration;

use platform_testkit::git::fails;
use review_merge::{DestroyReason, MergeGroupAction};
use serde_json::{Value, json};

use crate::review_merge::World;

/// Starts with a queue on `main`, in which bob has put a pull request for each branch.
pub(super) async fn start(branches: &[&str]) -> World {
    let world = World::start().await;
    let rule = json!({
        "enable_merge_queue": true,
        "merge_queue_timeout_minutes": 30,
        "block_admin_merge_override": false,
        "enable_status_check": true,
        "status_check_contexts": ["ci"],
    });
    world.protect(rule).await;
    for branch in branches {
        let (number, head) = world.propose(branch).await;
        world.refused(number, "have not been reported").await;
        world.report(&head, "success").await;
        world
            .merge("bob", number, json!({"do": "merge"}), 201)
            .await;
    }
    world
}

impl World {
    /// Runs the jobs, and returns the commits under test. Checks that these are the entries, that
    /// each builds on the one before, and that exactly their branches exist.
    pub(super) async fn groups(&self, numbers: &[u64]) -> Vec<String> {
        self.forge.run_jobs().await;
        let entries: Vec<Value> = serde_json::from_value(self.get("/merge_queue").await).unwrap();
        assert_eq!(
            Vec::from_iter(entries.iter().map(|it| it["number"].as_u64().unwrap())),
            numbers
        );
        let (mut parent, mut commits, mut refs) = (self.main().await, Vec::new(), Vec::new());
        for entry in entries {
            let name = format!(
                "refs/heads/gh-readonly-queue/main/pr-{}-{parent}",
                entry["number"]
            );
            assert_eq!([&entry["base_sha"], &entry["head_ref"]], [&parent, &name]);
            entry["head_sha"].as_str().unwrap().clone_into(&mut parent);
            refs.push(format!("{parent}\t{name}"));
            commits.push(parent.clone());
        }
        let listed = self
            .git(&[
                "ls-remote",
                &self.url("alice"),
                "refs/heads/gh-readonly-queue/*",
            ])
            .await;
        assert_eq!(listed, refs.join("\n"));
        commits
    }

    /// Returns the events of the group with this commit, requests first.
    fn actions(&self, commit: &str) -> Vec<MergeGroupAction> {
        let events = self.events.groups.lock().unwrap();
        let mut actions = Vec::from_iter(
            events
                .iter()
                .filter(|it| it.head_sha == commit)
                .map(|it| it.action),
        );
        actions.sort_by_key(|action| action.as_str());
        actions
    }
}

fn ended(reason: DestroyReason) -> [MergeGroupAction; 2] {
    [
        MergeGroupAction::ChecksRequested,
        MergeGroupAction::Destroyed(reason),
    ]
}

#[tokio::test]
async fn entries_merge_in_order_as_the_commits_that_were_tested() {
    let world = start(&["a", "b", "c"]).await;
    let groups = world.groups(&[1, 2, 3]).await;
    world.merge("bob", 2, json!({"do": "merge"}), 409).await;
    assert_eq!(
        world.get("/pulls/2/merge/requirements").await["queue_position"],
        2
    );
    world.report(&groups[1], "success").await;
    assert_eq!(world.groups(&[1, 2, 3]).await, groups);
    world.report(&groups[0], "success").await;
    assert_eq!(world.groups(&[3]).await, groups[2..]);
    assert_eq!(world.main().await, groups[1]);
    for (number, commit) in (1..).zip(&groups[..2]) {
        assert_eq!(
            world.get(&format!("/pulls/{number}")).await["merge_commit_sha"],
            **commit
        );
        assert_eq!(world.actions(commit), ended(DestroyReason::Merged));
    }
    assert_eq!(world.take_reasons().await, [""; 0]);
}

#[tokio::test]
async fn a_failing_entry_is_ejected_and_those_behind_it_are_rebuilt() {
    let world = start(&["a", "b"]).await;
    let old = world.groups(&[1, 2]).await;
    // The second group contains the first change, so its failure proves nothing yet.
    world.report(&old[1], "failure").await;
    world.groups(&[1, 2]).await;
    world.report(&old[0], "failure").await;
    let new = world.groups(&[2]).await;
    assert_eq!(world.take_reasons().await, ["required checks failed: ci"]);
    assert_eq!(world.actions(&old[0]), ended(DestroyReason::Dequeued));
    assert_eq!(world.actions(&old[1]), ended(DestroyReason::Invalidated));
    world.report(&new[0], "success").await;
    world.groups(&[]).await;
    world.checkout("main").await;
    assert_eq!(world.git(&["ls-files"]).await, "README.md\nb");
}

#[tokio::test]
async fn pushes_conflicts_users_and_time_change_the_queue() {
    let world = start(&["a", "b", "c", "d", "e"]).await;
    let first = world.groups(&[1, 2, 3, 4, 5]).await;
    world.commit("b", &[("b", "more")]).await;
    world.groups(&[1, 3, 4, 5]).await;
    assert_eq!(world.take_reasons().await, ["new commits were pushed"]);

    world.commit("main", &[("c", "conflicting")]).await;
    world.report(&first[0], "success").await;
    world.groups(&[1, 4, 5]).await;
    assert!(
        world
            .take_reasons()
            .await
            .concat()
            .starts_with("it does not merge: c")
    );

    world.call("bob", "DELETE /pulls/4/merge", 204).await;
    world.groups(&[1, 5]).await;
    assert_eq!(world.take_reasons().await, [""]);

    world.clock.advance(Duration::from_secs(30 * 60));
    world.groups(&[5]).await;
    assert_eq!(
        world.take_reasons().await,
        ["required checks timed out: ci"]
    );

    let rule = json!({"enable_merge_queue": false});
    world
        .send("alice", "PATCH /branch_protections/main", rule, 200)
        .await;
    world.clock.advance(review_merge::limits::RECHECK_INTERVAL);
    world.groups(&[]).await;
    assert_eq!(
        world.take_reasons().await,
        ["the merge queue was turned off"]
    );
}

#[tokio::test]
async fn requirements_hold_on_joining_and_on_leaving() {
    let world = start(&["a"]).await;
    let (number, head) = world.propose("b").await;
    world
        .merge(
            "bob",
            number,
            json!({"do": "squash", "merge_when_checks_succeed": true}),
            201,
        )
        .await;
    world.groups(&[1]).await;
    world.report(&head, "success").await;
    world.groups(&[1, 2]).await;
    world
        .merge(
            "alice",
            1,
            json!({"do": "rebase", "force_merge": true}),
            200,
        )
        .await;
    let groups = world.groups(&[2]).await;

    world
        .send(
            "alice",
            "PATCH /branch_protections/main",
            json!({"required_approvals": 1}),
            200,
        )
        .await;
    world.report(&groups[0], "success").await;
    world.groups(&[]).await;
    assert!(
        world
            .take_reasons()
            .await
            .concat()
            .contains("0 of 1 required approval")
    );
    assert!(!world.is_merged(number).await);
}

#[tokio::test]
async fn clients_cannot_write_the_branches_of_a_queue() {
    let world = start(&["a"]).await;
    world.groups(&[1]).await;
    let (url, name) = (
        world.url("alice"),
        world.get("/merge_queue?branch=main").await[0]["head_ref"].clone(),
    );
    let name = name.as_str().unwrap();
    for refspec in [
        format!("+HEAD:{name}"),
        format!(":{name}"),
        format!("HEAD:{name}x"),
    ] {
        let refusal = fails(&world.work, &["push", &url, &refspec]).await;
        assert!(
            refusal.contains("the merge queue of main keeps this branch"),
            "{refusal}"
        );
    }
    world
        .git(&[
            "push",
            &url,
            "HEAD:refs/heads/gh-readonly-queue/mirrored/pr-1-abc",
        ])
        .await;
}

#[tokio::test]
async fn a_purge_removes_the_queue() {
    let world = start(&["a"]).await;
    world.groups(&[1]).await;
    let (forge, key) = (
        &world.forge.frontend().state().forge,
        world.repository().await.key,
    );
    world.call("alice", "DELETE ", 204).await;
    let removed = forge.repositories.removed(key).await.unwrap().unwrap();
    forge.repositories.purge(&removed).await.unwrap();
    world.forge.run_jobs().await;
    let count = platform_db::sql!("SELECT count(*) FROM pending_merges");
    assert_eq!(forge.db.fetch_one::<u64>(count).await.unwrap(), 0);
}

//! The conditions for merging, and overriding them.

use serde_json::{Value, json};
use tracker_core::{NewIssue, Relation};

use crate::review_merge::World;

impl World {
    async fn requirements(&self, user: &str) -> Value {
        self.call(user, "GET /pulls/1/merge/requirements", 200)
            .await
            .json()
    }

    /// Returns the kinds of the requirements of the first pull request that are unmet for a user.
    async fn unmet(&self, user: &str) -> String {
        let found = self.requirements(user).await;
        let items = found["requirements"].as_array().unwrap().iter();
        let unmet = items.filter(|item| item["met"] == false);
        Vec::from_iter(unmet.map(|item| item["kind"].as_str().unwrap())).join(" ")
    }

    async fn edit_rule(&self, change: Value) {
        self.send("alice", "PATCH /branch_protections/main", change, 200)
            .await;
    }
}

#[tokio::test]
async fn drafts_conflicts_and_blockers_cannot_be_overridden() {
    let world = World::start().await;
    world
        .protect(json!({"block_admin_merge_override": false}))
        .await;
    world.propose("a").await;
    assert_eq!(world.unmet("bob").await, "");
    assert_eq!(world.unmet("").await, "permission");

    let (tracker, repository) = (
        world.merger().reviews.pulls.tracker,
        world.repository().await,
    );
    let alice = world.forge.forge.accounts.by_name("alice").await.unwrap();
    let alice = domain::Viewer::with_password(alice.unwrap());
    let new = NewIssue {
        title: "First this".to_owned(),
        ..NewIssue::default()
    };
    let blocker = tracker
        .create_issue(&alice, &repository, new)
        .await
        .unwrap();
    let pull = tracker.issue(&alice, &repository, 1).await.unwrap();
    let (pull, blocker) = ((&repository, &pull), (&repository, &blocker));
    tracker
        .relate(&alice, pull, Relation::BlockedBy, blocker, true)
        .await
        .unwrap();
    world
        .send("bob", "PATCH /pulls/1", json!({"title": "WIP: a"}), 201)
        .await;
    world.commit("main", &[("a", "other")]).await;

    assert_eq!(world.unmet("bob").await, "draft conflicts dependencies");
    assert_eq!(world.requirements("alice").await["can_override"], false);
    world.refused(1, "conflicts with its base: a.").await;
    world
        .merge("alice", 1, json!({"do": "merge", "force_merge": true}), 405)
        .await;
}

#[tokio::test]
async fn only_current_approvals_of_writers_count() {
    let world = World::start().await;
    let rule = json!({"required_approvals": 1, "dismiss_stale_approvals": true, "block_on_rejected_reviews": true});
    world.protect(rule).await;
    world.propose("a").await;
    world.review("carol", 1, "APPROVED").await;
    world.refused(1, "0 of 1 required approval").await;
    world.review("alice", 1, "REQUEST_CHANGES").await;
    assert_eq!(world.unmet("bob").await, "approvals requested_changes");
    let approval = world.review("alice", 1, "APPROVED").await;
    world.review("carol", 1, "REQUEST_CHANGES").await;
    assert_eq!(world.unmet("bob").await, "");

    world.commit("a", &[("a", "unreviewed")]).await;
    world.refused(1, "0 of 1 required approval").await;
    world.forge.run_jobs().await;
    let approval = world
        .get(&format!("/pulls/1/reviews/{}", approval["id"]))
        .await;
    assert_eq!(approval["dismissed"], true);

    world.review("alice", 1, "APPROVED").await;
    world
        .edit_rule(json!({"dismiss_stale_approvals": false}))
        .await;
    world.commit("a", &[("a", "later")]).await;
    assert_eq!(world.unmet("bob").await, "");
    world
        .edit_rule(json!({"ignore_stale_approvals": true}))
        .await;
    world.refused(1, "earlier changes no longer count").await;
}

#[tokio::test]
async fn an_approval_of_other_changes_does_not_count_by_default() {
    let world = World::start().await;
    world.protect(json!({"required_approvals": 1})).await;
    world.propose("a").await;
    world.review("alice", 1, "APPROVED").await;
    assert_eq!(world.unmet("bob").await, "");
    world.commit("a", &[("a", "unreviewed")]).await;
    world.refused(1, "earlier changes no longer count").await;
}

#[tokio::test]
async fn owners_requests_and_threads_must_be_settled() {
    let world = World::start().await;
    world
        .commit("main", &[("CODEOWNERS", "a @alice\nown @bob\n")])
        .await;
    let rule = json!({
        "require_code_owner_approval": true,
        "block_on_official_review_requests": true,
        "require_resolved_threads": true,
    });
    world.protect(rule).await;
    world.commit("a", &[("own", "bob's")]).await;
    world.propose("a").await;
    let review =
        json!({"event": "COMMENT", "comments": [{"path": "a", "body": "Why?", "new_position": 1}]});
    let review = world
        .send("carol", "POST /pulls/1/reviews", review, 200)
        .await
        .json();
    assert_eq!(
        world.unmet("bob").await,
        "review_requests code_owners threads"
    );
    world.refused(1, "A code owner must approve: a.").await;
    world.review("alice", 1, "APPROVED").await;
    assert_eq!(world.unmet("bob").await, "threads");

    // Resolving the thread is the last thing that auto-merge waits for.
    world
        .merge(
            "bob",
            1,
            json!({"do": "merge", "merge_when_checks_succeed": true}),
            201,
        )
        .await;
    assert!(!world.is_merged(1).await);
    let comments = world
        .get(&format!("/pulls/1/reviews/{}/comments", review["id"]))
        .await;
    world
        .call(
            "alice",
            &format!("POST /pulls/comments/{}/resolve", comments[0]["id"]),
            204,
        )
        .await;
    assert!(world.is_merged(1).await);
}

#[tokio::test]
async fn statuses_count_for_the_head_and_the_branch_must_be_current() {
    let world = World::start().await;
    let rule = json!({"enable_status_check": true, "status_check_contexts": ["ci"], "block_on_outdated_branch": true});
    world.protect(rule).await;
    let (_, head) = world.propose("a").await;
    world.refused(1, "have not been reported: ci.").await;
    for (state, text) in [("pending", "are running: ci."), ("failure", "failed: ci.")] {
        world.report(&head, state).await;
        world.refused(1, text).await;
    }
    world.report(&head, "success").await;
    world.commit("main", &[("b", "b")]).await;
    world.refused(1, "1 commit behind").await;
    world.call("bob", "POST /pulls/1/update", 200).await;
    assert_eq!(world.unmet("bob").await, "statuses");
    let found = world.requirements("bob").await;
    world
        .report(found["head_commit_id"].as_str().unwrap(), "success")
        .await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

#[tokio::test]
async fn rules_for_commits_limit_the_methods_unless_an_administrator_overrides() {
    let world = World::start().await;
    world.propose("a").await;
    world.protect(json!({"require_linear_history": true})).await;
    let styles = json!(["rebase", "squash", "fast-forward-only"]);
    assert_eq!(world.requirements("bob").await["styles"], styles);
    world.refused(1, "not allowed here").await;
    let rule = json!({
        "require_signed_commits": true,
        "protected_file_patterns": "a",
        "enable_merge_whitelist": true,
        "merge_whitelist_usernames": ["alice"],
    });
    world.edit_rule(rule).await;
    assert_eq!(
        world.unmet("bob").await,
        "signed_commits protected_files permission"
    );
    let force = json!({"do": "merge", "force_merge": true});
    world.merge("alice", 1, force.clone(), 405).await;
    world
        .edit_rule(json!({"block_admin_merge_override": false}))
        .await;
    assert_eq!(world.requirements("alice").await["can_override"], true);
    world.merge("bob", 1, force.clone(), 405).await;
    world
        .merge("alice", 1, json!({"do": "fast-forward-only"}), 405)
        .await;
    world.merge("alice", 1, force, 200).await;
    assert_eq!(world.unmet("alice").await, "open");
}

//! The rule that the last pusher cannot approve.

use platform_db::sql;
use serde_json::json;

use crate::review_merge::World;

async fn start() -> World {
    let world = World::start().await;
    world
        .send(
            "alice",
            "PUT /collaborators/carol",
            json!({"permission": "write"}),
            204,
        )
        .await;
    world.forge.run_jobs().await;
    world
}

#[tokio::test]
async fn a_reviewer_who_pushes_needs_another_persons_approval() {
    let world = start().await;
    world
        .protect(json!({"required_approvals": 1, "require_last_push_approval": true}))
        .await;
    world.propose_by_rest("a").await;
    world.review("carol", 1, "APPROVED").await;
    world.add_file("alice", "a", "unreviewed").await;
    world.review("alice", 1, "APPROVED").await;
    world
        .refused(1, "other than the last pusher must approve")
        .await;

    // Updating the branch alters no changes: alice stays the last pusher, and carol may approve.
    world.commit("main", &[("b", "b")]).await;
    world.call("carol", "POST /pulls/1/update", 200).await;
    world
        .refused(1, "other than the last pusher must approve")
        .await;
    world.review("carol", 1, "APPROVED").await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

#[tokio::test]
async fn a_push_before_the_pull_request_counts_and_an_unknown_pusher_blocks() {
    let world = start().await;
    // alice pushes the branch that bob proposes.
    world.propose("a").await;
    world.forge.run_jobs().await;
    world
        .protect(json!({"require_last_push_approval": true}))
        .await;
    world.review("alice", 1, "APPROVED").await;
    world.refused(1, "The last pusher cannot approve.").await;

    // As for a branch that was pushed to an earlier release.
    world
        .forge
        .forge
        .db
        .execute(sql!("DELETE FROM commit_pushers"))
        .await
        .unwrap();
    world.review("carol", 1, "APPROVED").await;
    world.refused(1, "The last pusher is not known").await;
    world.add_file("bob", "a", "more").await;
    world.review("alice", 1, "APPROVED").await;
    world.merge("bob", 1, json!({"do": "merge"}), 200).await;
}

//! Access by outsiders and by readers of one unit.

use std::convert::Infallible;

use bytes::Bytes;
use domain::TeamId;
use platform_db::{Batch, sql};
use serde_json::json;
use tracker_core::{
    Change, CloseReason, IssueEdit, MilestoneEdit, Period, Relation, Reviewer, State, TrackerError,
};

use crate::tracker_core::{ALL, QUOTA_BYTES, World, new_issue};

/// Creates acme/app and a team that reads only issues.
async fn organization(world: &World, is_private: bool) -> TeamId {
    world.rest("POST /orgs", json!({"username": "acme"})).await;
    let repository = json!({"name": "app", "private": is_private});
    world.rest("POST /orgs/acme/repos", repository).await;
    let team = json!({"name": "core", "permission": "read", "includes_all_repositories": true, "units": ["repo.issues"]});
    let team = world.rest("POST /orgs/acme/teams", team).await;
    TeamId(team.as_i64().unwrap())
}

#[tokio::test]
async fn only_members_learn_the_names_of_teams() {
    let world = World::start().await;
    let reviewer = Reviewer::Team(organization(&world, false).await);
    let pull = world
        .client("alice", "acme/app")
        .await
        .open_pull("pull", "")
        .await;
    let (tracker, mut batch) = (&world.tracker, Batch::new());
    let change = Change::ReviewRequested { reviewer };
    tracker
        .record(&mut batch, &pull, pull.author_id, change)
        .unwrap();
    tracker.db.execute(batch).await.unwrap();
    for (user, name) in [("alice", Some("core")), ("bob", None), ("", None)] {
        let it = world.client(user, "acme/app").await;
        let timeline = tracker.timeline(&it.viewer, &it.repository, &pull, Period::default(), ALL);
        assert_eq!(timeline.await.unwrap().items[0].team.as_deref(), name);
    }
}

#[tokio::test]
async fn a_milestone_counts_only_what_the_viewer_may_read() {
    let world = World::start().await;
    let team = organization(&world, true).await;
    world
        .rest(&format!("PUT /teams/{team}/members/bob"), json!({}))
        .await;
    let (alice, tracker) = (world.client("alice", "acme/app").await, &world.tracker);
    let edit = MilestoneEdit {
        title: Some("v1".to_owned()),
        ..MilestoneEdit::default()
    };
    let created = tracker.create_milestone(&alice.viewer, &alice.repository, edit);
    let milestone = Some(Some(created.await.unwrap().id));
    for issue in [
        alice.open("issue", "").await,
        alice.open_pull("pull", "").await,
    ] {
        alice
            .edit(
                &issue,
                IssueEdit {
                    milestone,
                    ..IssueEdit::default()
                },
            )
            .await
            .unwrap();
    }
    let bob = world.client("bob", "acme/app").await;
    for (it, count) in [(&alice, 2), (&bob, 1)] {
        let found = tracker.milestone(&it.viewer, &it.repository, "v1").await;
        assert_eq!(found.unwrap().open_count, count);
    }
    let details = tracker.detail(&bob.repository, bob.get(1).await).await;
    assert_eq!(details.unwrap().milestone.unwrap().open_count, 1);
}

#[tokio::test]
async fn relations_from_outside_use_no_room_and_respect_a_lock() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let (tracker, target) = (&world.tracker, alice.open("target", "").await);
    platform_testkit::api::send(
        &world.forge,
        "bob",
        "POST /user/repos",
        json!({"name": "own"}),
        201,
    )
    .await;
    let bob = world.client("bob", "bob/own").await;
    let (first, second) = (bob.open("1", "").await, bob.open("2", "").await);
    let other = (&alice.repository, &target);
    let relate = |issue| {
        tracker.relate(
            &bob.viewer,
            (&bob.repository, issue),
            Relation::Related,
            other,
            true,
        )
    };
    relate(&first).await.unwrap();
    let copies = "WITH RECURSIVE n (v) AS (SELECT CAST(1 AS BIGINT) UNION ALL SELECT v + 1 FROM n WHERE v < 200) \
         INSERT INTO issue_relations (issue_id, relation, other_id, created, is_own) \
         SELECT issue_id, relation, v, created, is_own FROM issue_relations, n";
    tracker.db.execute(sql!(copies)).await.unwrap();
    let own = (&alice.repository, &alice.open("own", "").await);
    tracker
        .relate(&alice.viewer, other, Relation::Related, own, true)
        .await
        .unwrap();
    let full = tracker.relate(
        &bob.viewer,
        (&bob.repository, &first),
        Relation::Related,
        own,
        true,
    );
    assert!(full.await.unwrap_err().to_string().contains("at most 200"));

    let lock = IssueEdit {
        lock: Some(Some(String::new())),
        ..IssueEdit::default()
    };
    let locked = (&alice.repository, &alice.edit(&target, lock).await.unwrap());
    let refused = tracker.relate(
        &bob.viewer,
        (&bob.repository, &second),
        Relation::Related,
        locked,
        true,
    );
    assert!(matches!(refused.await, Err(TrackerError::Locked)));
}

#[tokio::test]
async fn attachments_count_towards_the_quota_of_their_uploader() {
    let world = World::start().await;
    let content = Bytes::from(vec![0; usize::try_from(QUOTA_BYTES).unwrap() * 2 / 3]);
    for (user, fits) in [("bob", true), ("bob", false), ("alice", true)] {
        let it = world.client(user, "public").await;
        let stream = futures_util::stream::iter([Ok::<_, Infallible>(content.clone())]);
        let result = it
            .tracker
            .upload(&it.viewer, &it.repository, None, "file", None, stream)
            .await;
        assert!(
            if fits {
                result.is_ok()
            } else {
                matches!(result, Err(TrackerError::Quota(_)))
            },
            "{result:?}"
        );
    }
}

#[tokio::test]
async fn the_reason_of_a_closed_issue_changes_only_when_one_is_given() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let mut new = new_issue("issue", "");
    new.is_closed = true;
    let (issue, state) = (alice.create(new).await, Some(State::Closed));
    for close_reason in [Some(CloseReason::NotPlanned), None] {
        let edited = alice
            .edit(
                &issue,
                IssueEdit {
                    state,
                    close_reason,
                    ..IssueEdit::default()
                },
            )
            .await;
        assert_eq!(edited.unwrap().close_reason, Some(CloseReason::NotPlanned));
    }
}

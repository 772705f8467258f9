//! Activity from pushes and releases.

use domain::limits::ACTIVITY_RETENTION;
use domain::organizations::NewOrganization;
use domain::social::ReleasePublished;
use platform_db::Batch;
use platform_jobs::Event;
use platform_testkit::git::{commit, git, sample};
use platform_testkit::{Browser, TestForge, manual_clock};
use serde_json::Value;

use crate::frontend_home::harness::Harness;

#[tokio::test(flavor = "multi_thread")]
#[expect(
    clippy::too_many_lines,
    reason = "one scenario, whose steps build on each other"
)]
async fn pushes_appear_in_the_feeds_of_those_who_may_see_them() {
    let h = Harness::start().await;
    let work = h.forge.path("work");
    sample(&work).await;
    let [open, secret] =
        ["open", "secret"].map(|name| h.forge.url("alice", &format!("alice/{name}.git")));
    git(&work, &["push", "-q", &secret, "main"]).await;
    git(&work, &["push", "-q", &open, "main", "v1", "feature/x"]).await;
    commit(&work, "<i>.txt", "new").await;
    git(&work, &["push", "-q", &open, "main", ":feature/x"]).await;
    // The relay reads the push feed on its own schedule.
    while h.count("activities").await < 8 {
        h.forge.run_jobs().await;
    }

    let mut kinds = h
        .list("", "/repos/alice/open/activities/feeds", "op_type")
        .await;
    kinds.sort();
    assert_eq!(
        kinds,
        [
            "commit_repo",
            "commit_repo",
            "commit_repo",
            "create_repo",
            "delete_branch",
            "push_tag"
        ]
    );
    let contents = h.list("", "/users/alice/activities/feeds", "content").await;
    assert_eq!(contents.len(), 6);
    let pushed = contents
        .iter()
        .find(|content| content.contains("<i>.txt"))
        .unwrap();
    let pushed: Value = serde_json::from_str(pushed).unwrap();
    assert!(
        pushed["Len"] == 1 && pushed["HeadCommit"]["Message"] == "change <i>.txt",
        "{pushed}"
    );
    assert_eq!(
        h.list("alice", "/users/alice/activities/feeds", "op_type")
            .await
            .len(),
        8
    );
    assert!(
        h.list(
            "",
            "/users/alice/activities/feeds?date=2001-01-01",
            "op_type"
        )
        .await
        .is_empty()
    );
    h.call("", "GET /users/alice/activities/feeds?date=soon", 422)
        .await;
    assert!(h.repository("open").await.pushed.is_some());
    for (user, expected) in [("", 6), ("alice", 8)] {
        let hours = h.call(user, "GET /users/alice/heatmap", 200).await.json();
        let counts = hours
            .as_array()
            .unwrap()
            .iter()
            .map(|hour| hour["contributions"].as_u64().unwrap());
        assert_eq!(counts.sum::<u64>(), expected);
    }

    let bob = Browser::sign_in(&h.forge, "bob").await;
    assert!(bob.page("/").await.contains("No activity yet"));
    h.call("bob", "PUT /user/following/alice", 204).await;
    let dashboard = bob.page("/").await;
    assert!(dashboard.contains("pushed 1 commit to") && dashboard.contains("change &lt;i&gt;.txt"));
    assert!(dashboard.contains("deleted the branch") && !dashboard.contains("secret"));
    assert!(
        bob.page("/alice?tab=activity")
            .await
            .contains("6 contributions in the last year")
    );
}

#[tokio::test]
async fn a_release_is_recorded_once_and_activity_expires() {
    let (runtime, clock) = manual_clock();
    let h = Harness::start_with(TestForge::builder().runtime(runtime)).await;
    let event = ReleasePublished {
        repository: h.repository("open").await.key,
        actor: h.user("alice").await.id,
        tag: "v1".to_owned(),
        title: "First".to_owned(),
    };
    let (forge, mut batch) = (h.forge.frontend().forge(), Batch::new());
    for _ in 0..2 {
        event.publish(&forge.db, &mut batch).unwrap();
    }
    forge.db.execute(batch).await.unwrap();
    h.forge.run_jobs().await;
    let mut contents = h
        .list("", "/repos/alice/open/activities/feeds", "content")
        .await;
    contents.sort();
    assert_eq!(contents, ["", "First"]);
    clock.advance(ACTIVITY_RETENTION / 2);
    h.forge.run_jobs().await;
    assert_eq!(h.count("activities").await, 3);
    clock.advance(ACTIVITY_RETENTION);
    h.forge.run_jobs().await;
    assert_eq!(h.count("activities").await, 0);
}

#[tokio::test]
async fn a_teams_feed_exists_only_for_members() {
    let h = Harness::start().await;
    let organizations = &h.forge.forge.organizations;
    let new = NewOrganization {
        name: "acme",
        ..NewOrganization::default()
    };
    let acme = organizations.create(&h.user("alice").await, new).await;
    let owners = organizations.team_by_name(acme.unwrap().owner.id, "Owners");
    let line = format!(
        "GET /teams/{}/activities/feeds",
        owners.await.unwrap().unwrap().id
    );
    h.call("alice", &line, 200).await;
    h.call("bob", &line, 404).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_feed_counts_a_window_and_looks_past_hidden_activity() {
    let h = Harness::start().await;
    h.forge.run_jobs().await;
    let copy = "INSERT INTO activities (id, kind, actor_id, repository_id, created, ref_name, details) \
         SELECT i, kind, actor_id, repository_id, created + 60000 + i, ref_name, details FROM activities CROSS JOIN \
         (WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) SELECT i FROM n) AS numbers \
         WHERE repository_id = $1";
    let copy = platform_db::sql!(copy, h.repository("secret").await.key);
    h.forge.forge.db.execute(copy).await.unwrap();
    let path = "/users/alice/activities/feeds";
    assert_eq!(h.list("", path, "op_type").await, ["create_repo"]);
    let first = h.call("alice", &format!("GET {path}"), 200).await;
    assert_eq!(first.header("x-total-count"), Some("1031"));
    let last = h.call("alice", &format!("GET {path}?page=101"), 200).await;
    assert_eq!(last.header("x-total-count"), Some("3002"));
    assert_eq!(last.json().as_array().unwrap().len(), 2);
}

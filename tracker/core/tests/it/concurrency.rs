//! Numbers, counts and edits under concurrent requests.

use futures_util::future::join_all;
use platform_db::Batch;
use platform_testkit::git::{git, sample};
use tracker_core::{
    Change, Issue, IssueEdit, Kind, LabelEdit, LabelOwner, Post, Relation, SetEdit, State,
    TrackerError, set_pull_key,
};

use crate::tracker_core::{ALL, World, new_issue};

#[tokio::test]
async fn numbers_are_unique_and_skip_mirrored_pull_refs() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let issues = join_all((0..8).map(|_| alice.open("issue", ""))).await;
    let mut numbers: Vec<u64> = issues.iter().map(|it| it.number).collect();
    numbers.sort_unstable();
    assert_eq!(numbers, [1, 2, 3, 4, 5, 6, 7, 8]);

    let (work, url) = (
        world.forge.path("work"),
        world.forge.url("alice", "alice/public.git"),
    );
    sample(&work).await;
    git(
        &work,
        &[
            "push",
            "-q",
            &url,
            "main",
            "main:refs/pull/40/head",
            "main:refs/pull/9/head",
        ],
    )
    .await;
    let (tracker, mut batch) = (&world.tracker, Batch::new());
    let prepared = tracker.prepare_pull(
        &mut batch,
        &alice.viewer,
        &alice.repository,
        new_issue("late", ""),
        false,
        0,
    );
    let prepared = prepared.await.unwrap();
    assert_eq!(
        (prepared.issue.number, alice.open("first", "").await.number),
        (41, 41)
    );
    let error = tracker.db.execute(batch).await.unwrap_err();
    assert_eq!(error.failed_guard(), Some(prepared.number_guard));
    assert_eq!(alice.open_pull("again", "").await.number, 42);

    for result in join_all((0..6).map(|_| alice.set_state(&issues[0], State::Closed))).await {
        assert!(result.unwrap().is_closed);
    }
    assert_eq!(alice.changes(&issues[0]).await.len(), 1);
    let repository = world.client("alice", "public").await.repository;
    assert_eq!(
        (repository.open_issue_count, repository.open_pull_count),
        (8, 1)
    );
}

#[tokio::test]
async fn concurrent_edits_keep_scopes_exclusive_and_versions_in_order() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let (tracker, viewer, repository) = (&world.tracker, &alice.viewer, &alice.repository);
    let issue = alice.open("issue", "original").await;
    let mut edits = Vec::new();
    for name in ["size/s", "size/m", "size/l", "bug"] {
        let label = LabelEdit {
            name: Some(name.to_owned()),
            color: Some("#ABC".to_owned()),
            is_exclusive: Some(true),
            ..LabelEdit::default()
        };
        let label = tracker
            .create_label(viewer, LabelOwner::Repository(repository), label)
            .await
            .unwrap();
        edits.push(IssueEdit {
            labels: Some(SetEdit::Add(vec![label.id])),
            ..IssueEdit::default()
        });
    }
    let results = join_all(edits.into_iter().map(|edit| alice.edit(&issue, edit))).await;
    assert!(results.iter().all(Result::is_ok));
    let labels = tracker
        .detail(repository, issue.clone())
        .await
        .unwrap()
        .labels;
    assert_eq!(
        Vec::from_iter(labels.iter().map(|it| it.scope())),
        [None, Some("size")]
    );

    let rewrite = |body: &str| IssueEdit {
        body: Some(body.to_owned()),
        content_version: Some(0),
        ..IssueEdit::default()
    };
    let results =
        join_all(["one", "two", "three"].map(|body| alice.edit(&issue, rewrite(body)))).await;
    let (won, lost): (Vec<_>, Vec<_>) = results.into_iter().partition(Result::is_ok);
    assert!(matches!(
        lost[..],
        [Err(TrackerError::Changed), Err(TrackerError::Changed)]
    ));
    let history = tracker
        .history(viewer, repository, Post::body(&issue), ALL)
        .await
        .unwrap()
        .items;
    let bodies: Vec<&str> = history.iter().map(|it| it.body.as_str()).collect();
    assert_eq!(bodies, [&won[0].as_ref().unwrap().body, "original"]);
}

#[tokio::test]
async fn concurrent_relations_make_no_cycle_and_pins_stay_in_order() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let (tracker, viewer, repository) = (&world.tracker, &alice.viewer, &alice.repository);
    let issues = join_all((0..4).map(|_| alice.open("issue", ""))).await;
    let block = |index: usize| {
        let (one, other) = (&issues[index], &issues[(index + 1) % 4]);
        tracker.relate(
            viewer,
            (repository, one),
            Relation::BlockedBy,
            (repository, other),
            true,
        )
    };
    let refused: Vec<_> = join_all((0..4).map(block))
        .await
        .into_iter()
        .filter_map(Result::err)
        .collect();
    assert!(
        refused.len() == 1 && refused[0].to_string().contains("cycle"),
        "{refused:?}"
    );

    let results = join_all(
        issues
            .iter()
            .map(|issue| tracker.pin(viewer, repository, issue, true)),
    )
    .await;
    assert_eq!(results.iter().filter(|it| it.is_ok()).count(), 3);
    let pinned = async || -> Vec<Issue> {
        let pinned = tracker
            .pinned(viewer, repository, Kind::Issue)
            .await
            .unwrap();
        assert!(
            pinned
                .iter()
                .zip(1..)
                .all(|(it, order)| it.issue.pin_order == order)
        );
        pinned.into_iter().map(|it| it.issue).collect()
    };
    let before = pinned().await;
    for position in [0, 4] {
        assert!(
            tracker
                .move_pin(viewer, repository, &before[2], position)
                .await
                .is_err()
        );
    }
    tracker
        .move_pin(viewer, repository, &before[2], 1)
        .await
        .unwrap();
    tracker
        .delete_issue(viewer, repository, &before[0])
        .await
        .unwrap();
    assert_eq!(
        Vec::from_iter(pinned().await.iter().map(|it| it.id)),
        [before[2].id, before[1].id]
    );
}

#[tokio::test]
async fn a_pull_request_is_merged_once_and_reopened_only_if_its_branches_are_free() {
    let world = World::start().await;
    let (alice, tracker) = (world.client("alice", "public").await, &world.tracker);
    let (first, second) = (
        alice.open_pull("WIP: first", "").await,
        alice.open_pull("second", "").await,
    );
    let set_key = async |issue: &Issue| {
        let mut batch = Batch::new();
        set_pull_key(&mut batch, issue, Some("topic main"));
        tracker.db.execute(batch).await.is_ok()
    };
    assert!(first.is_draft && set_key(&first).await && !set_key(&second).await);
    let edit = IssueEdit {
        title: Some("first".to_owned()),
        state: Some(State::Closed),
        ..IssueEdit::default()
    };
    assert!(!alice.edit(&first, edit).await.unwrap().is_draft);
    assert!(set_key(&second).await);
    assert!(matches!(
        alice.set_state(&first, State::Open).await,
        Err(TrackerError::DuplicatePull)
    ));

    let merge = async |issue: &Issue| {
        let (mut batch, change) = (
            Batch::new(),
            Change::Merged {
                commit: "0".repeat(40),
                base: "main".to_owned(),
            },
        );
        tracker
            .record(&mut batch, issue, issue.author_id, change)
            .unwrap();
        tracker.db.execute(batch).await.is_ok()
    };
    let merged = join_all([&first, &first, &second, &second].map(merge)).await;
    assert!(merged[0] != merged[1] && merged[2] != merged[3]);
    assert!(matches!(
        alice.set_state(&second, State::Open).await,
        Err(TrackerError::Merged)
    ));
    assert_eq!(
        world
            .client("alice", "public")
            .await
            .repository
            .open_pull_count,
        0
    );
}

//! Mentions, references and closing keywords, and their privacy.

use std::time::Duration;

use platform_testkit::api::{call, send};
use platform_testkit::git::{git, sample};
use serde_json::json;
use tracker_core::{Change, IssueEdit, IssueFilter, Relation, Source, State, TrackerError};

use crate::tracker_core::{ALL, World};

#[tokio::test]
async fn references_and_relations_are_shown_only_to_readers_of_their_source() {
    let world = World::start().await;
    let [public, private] = [
        world.client("alice", "public").await,
        world.client("alice", "private").await,
    ];
    let (bob, tracker) = (world.client("bob", "public").await, &world.tracker);
    let target = bob.open("target", "").await;
    let secret = private
        .open("secret", "alice/public#1 and Alice/Public#1")
        .await;
    private.comment(&secret, "alice/public#1 again").await;
    let blocker = (&private.repository, &secret);
    tracker
        .relate(
            &public.viewer,
            (&public.repository, &target),
            Relation::BlockedBy,
            blocker,
            true,
        )
        .await
        .unwrap();
    assert!(matches!(
        public.changes(&target).await[..],
        [Change::Referenced { .. }, Change::RelationAdded { .. }]
    ));
    assert_eq!(bob.changes(&target).await, []);
    assert_eq!(bob.get(1).await, target);
    let related = tracker
        .related(
            &bob.viewer,
            &bob.repository,
            &target,
            Relation::BlockedBy,
            ALL,
        )
        .await;
    assert_eq!(related.unwrap().total, 0);
    assert!(matches!(
        public.set_state(&target, State::Closed).await,
        Err(TrackerError::HasOpenBlockers)
    ));

    let url = format!("http://{}/alice/public/issues/1", world.forge.address);
    bob.open("guess", &format!("alice/private#1 {url}")).await;
    assert!(matches!(
        private.changes(&secret).await[..],
        [Change::Commented, Change::RelationAdded { .. }]
    ));
    assert!(matches!(
        bob.changes(&target).await[..],
        [Change::Referenced { .. }]
    ));

    let text = "alice/private#1 #1 `#1` #99 @carol @nobody";
    for (client, links) in [(&public, 3), (&bob, 2)] {
        let html = tracker
            .render(&client.viewer, &client.repository, &[text])
            .await
            .unwrap()
            .remove(0)
            .0;
        assert_eq!(
            (html.matches("<a ").count(), html.contains("secret")),
            (links, links == 3),
            "{html}"
        );
    }
}

#[tokio::test]
async fn a_pull_request_closes_an_issue_once() {
    let world = World::start().await;
    let public = world.client("alice", "public").await;
    let (bob, tracker) = (world.client("bob", "public").await, &world.tracker);
    let target = bob.open("target", "").await;
    let pull = public.open_pull("fix", "Fixes alice/public#1").await;
    tracker
        .close_referenced(&pull, pull.author_id)
        .await
        .unwrap();
    assert!(bob.get(1).await.is_closed);
    bob.set_state(&target, State::Open).await.unwrap();
    tracker
        .close_referenced(&pull, pull.author_id)
        .await
        .unwrap();
    assert!(!bob.get(1).await.is_closed);
}

#[tokio::test]
async fn an_issue_elsewhere_is_closed_if_the_writer_and_the_merger_may_close_it() {
    let world = World::start().await;
    let (tracker, issues) = (&world.tracker, world.client("alice", "private").await);
    let alice = world.client("alice", "public").await;
    let bob = world.client("bob", "public").await;
    // The author, the user who then adds the keyword, and the user who merges.
    for (author, editor, merger, is_closed) in [
        (&alice, None, &alice, true),
        (&alice, None, &bob, false),
        (&bob, None, &alice, false),
        (&bob, Some(&alice), &alice, true),
    ] {
        for is_title in [true, false] {
            let target = issues.open("target", "").await;
            let keyword = format!("Fixes alice/private#{}", target.number);
            let first = if editor.is_some() {
                "Work"
            } else {
                keyword.as_str()
            };
            let (title, body) = if is_title {
                (first, "")
            } else {
                ("Work", first)
            };
            let pull = author.open_pull(title, body).await;
            // An edit that keeps a keyword does not make it the editor's.
            let text = Some(format!("{keyword} now"));
            let edit = IssueEdit {
                title: text.clone().filter(|_| is_title),
                body: text.filter(|_| !is_title),
                ..IssueEdit::default()
            };
            let pull = alice.edit(&pull, edit).await.unwrap();
            let merger = merger.viewer.account().unwrap();
            tracker.close_referenced(&pull, merger).await.unwrap();
            assert_eq!(
                issues.get(target.number).await.is_closed,
                is_closed,
                "{keyword}"
            );
        }
    }
}

#[tokio::test]
async fn a_private_pull_request_closes_a_public_issue_without_showing_itself() {
    let world = World::start().await;
    let bob = world.client("bob", "public").await;
    let target = bob.open("target", "").await;
    let private = world.client("alice", "private").await;
    let pull = private.open_pull("secret", "Fixes alice/public#1").await;
    world
        .tracker
        .close_referenced(&pull, pull.author_id)
        .await
        .unwrap();
    assert!(matches!(
        bob.changes(&target).await[..],
        [Change::Closed { source: None, .. }]
    ));
    assert!(matches!(
        world.client("alice", "public").await.changes(&target).await[..],
        [
            Change::Referenced { closes: true, .. },
            Change::Closed {
                source: Some(_),
                ..
            }
        ]
    ));
}

#[tokio::test]
async fn a_commit_closes_an_issue_elsewhere_only_if_its_author_pushed_it() {
    let world = World::start().await;
    let (alice, work) = (
        world.client("alice", "public").await,
        world.forge.path("work"),
    );
    for title in ["first", "second", "third"] {
        alice.open(title, "").await;
    }
    sample(&work).await;
    let own = "--author=alice <alice@example.org>";
    let commit = async |message: &str| {
        git(
            &work,
            &["commit", "-q", "--allow-empty", own, "-m", message],
        )
        .await;
    };
    commit("Fixes alice/public#1").await;
    push(
        &world,
        "alice",
        "alice/private.git",
        "main",
        "Fixes alice/public#2",
        3,
    )
    .await;
    assert!(alice.get(1).await.is_closed && !alice.get(2).await.is_closed);

    // bob names alice as the author, but may not close the issue himself.
    send(
        &world.forge,
        "bob",
        "POST /user/repos",
        json!({"name": "own"}),
        201,
    )
    .await;
    commit("Fixes alice/public#3").await;
    push(&world, "bob", "bob/own.git", "main", "More", 6).await;
    assert!(!alice.get(3).await.is_closed);
}

#[tokio::test]
async fn mentions_reach_only_readers_who_have_not_blocked_the_author() {
    let world = World::start().await;
    let (forge, tracker) = (&world.forge, &world.tracker);
    world.rest("POST /orgs", json!({"username": "acme"})).await;
    let repository = json!({"name": "app", "private": true});
    world.rest("POST /orgs/acme/repos", repository).await;
    let team = json!({"name": "core", "permission": "read", "includes_all_repositories": true, "units": ["repo.issues"]});
    let team = world.rest("POST /orgs/acme/teams", team).await;
    let member = format!("PUT /teams/{team}/members/bob");
    call(forge, "alice", &member, 204).await;
    call(forge, "carol", "PUT /user/blocks/alice", 204).await;
    for (repository, text, expected) in [
        ("private", "@bob @carol", "alice"),
        ("acme/app", "@acme/core @carol", "alice bob"),
        ("public", "@Bob @carol @acme/core", "alice bob"),
        ("public", "`@bob` @acme/core", "alice"),
    ] {
        let alice = world.client("alice", repository).await;
        let issue = alice.open("issue", text).await;
        let subscribers = tracker
            .subscribers(&alice.viewer, &alice.repository, &issue, ALL)
            .await
            .unwrap();
        assert_eq!(
            Vec::from_iter(subscribers.items.into_iter().map(|it| it.name)).join(" "),
            expected,
            "{text}"
        );
    }
    let bob = world.client("bob", "acme/app").await;
    let filter = IssueFilter {
        mentioned: bob.viewer.account(),
        ..IssueFilter::default()
    };
    assert_eq!(bob.total(&filter).await, 2);
    let issue = bob.get(1).await;
    let recipients = || tracker.recipients(&bob.repository, &issue, None, 10);
    assert_eq!(recipients().await.unwrap().len(), 2);
    call(forge, "alice", "DELETE /orgs/acme/members/bob", 204).await;
    assert_eq!(recipients().await.unwrap(), [issue.author_id]);
    assert_eq!(bob.total(&filter).await, 1);
}

/// Commits and pushes as a user, and waits until all timelines together have so many entries.
async fn push(world: &World, user: &str, target: &str, branch: &str, message: &str, entries: u64) {
    let work = world.forge.path("work");
    git(&work, &["commit", "-q", "--allow-empty", "-m", message]).await;
    git(
        &work,
        &[
            "push",
            "-q",
            &world.forge.url(user, target),
            &format!("HEAD:refs/heads/{branch}"),
        ],
    )
    .await;
    for _ in 0..2000 {
        world.clock.advance(Duration::from_millis(250));
        world.forge.run_jobs().await;
        if world.count("issue_timeline").await >= entries {
            return world.forge.run_jobs().await;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("the push was not read");
}

#[tokio::test]
async fn pushed_commits_refer_to_issues_and_close_them_on_the_default_branch() {
    let world = World::start().await;
    let (alice, anonymous) = (
        world.client("alice", "public").await,
        world.client("", "public").await,
    );
    let (first, second) = (
        alice.open("first", "").await,
        alice.open("second", "").await,
    );
    sample(&world.forge.path("work")).await;
    push(&world, "alice", "alice/public.git", "main", "Prepare #2", 1).await;
    push(
        &world,
        "alice",
        "alice/public.git",
        "topic",
        "Repair it\n\nFixes #1",
        2,
    )
    .await;
    assert!(!alice.get(1).await.is_closed);
    push(&world, "alice", "alice/public.git", "main", "Release", 3).await;
    let changes = anonymous.changes(&first).await;
    let [
        Change::Referenced { closes: true, .. },
        Change::Closed {
            source: Some(Source::Commit { id, subject, .. }),
            ..
        },
    ] = &changes[..]
    else {
        panic!("{changes:?}");
    };
    assert_eq!(subject, "Repair it");
    let html = world
        .tracker
        .render(&alice.viewer, &alice.repository, &[&id[..8], "0123abcd"])
        .await
        .unwrap();
    assert!(
        html[0].0.contains(&format!("/alice/public/commit/{id}")) && !html[1].0.contains("<a ")
    );

    // A commit by a user who may not close the issue only refers to it.
    let own = json!({"name": "own", "private": true});
    send(&world.forge, "bob", "POST /user/repos", own, 201).await;
    push(
        &world,
        "bob",
        "bob/own.git",
        "main",
        "Closes alice/public#2",
        4,
    )
    .await;
    assert!(!alice.get(2).await.is_closed);
    assert_eq!(
        world
            .client("bob", "public")
            .await
            .changes(&second)
            .await
            .len(),
        2
    );
    assert_eq!(alice.changes(&second).await.len(), 1);
    push(&world, "alice", "alice/private.git", "main", "Own", 5).await;
    assert!(!alice.get(2).await.is_closed);
}

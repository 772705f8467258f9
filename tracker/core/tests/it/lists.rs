//! Filters, orders and search.

use domain::Slice;
use platform_db::{Batch, sql};
use runtime::Timestamp;
use tracker_core::{
    Change, IssueEdit, IssueFilter, Kind, LabelOwner, Match, MilestoneEdit, NewIssue, Post,
    Reviewer, Sort, State, Verdict,
};

use crate::{ALL, Client, World, containing, new_issue};

fn filter(change: impl FnOnce(&mut IssueFilter)) -> IssueFilter {
    let mut filter = IssueFilter::default();
    change(&mut filter);
    filter
}

#[tokio::test]
async fn filters_and_orders_agree_in_one_repository_and_across_all() {
    let world = World::start().await;
    let (alice, bob) = (
        world.client("alice", "public").await,
        world.client("bob", "public").await,
    );
    let (tracker, viewer, repository) = (&world.tracker, &alice.viewer, &alice.repository);
    let [a, b] = [&alice, &bob].map(|it| it.viewer.account().unwrap());
    tracker
        .apply_label_set(viewer, LabelOwner::Repository(repository), "default")
        .await
        .unwrap();
    let bug = tracker
        .label_ids(viewer, None, &["BUG".to_owned()])
        .await
        .unwrap()
        .remove(0);
    let edit = MilestoneEdit {
        title: Some("v1".to_owned()),
        ..MilestoneEdit::default()
    };
    let milestone = tracker
        .create_milestone(viewer, repository, edit)
        .await
        .unwrap()
        .id;
    let (labels, due) = (bug.clone(), Some(Timestamp(5000)));
    alice
        .create(NewIssue {
            labels,
            assignees: vec![a],
            milestone: Some(milestone),
            due,
            ..new_issue("1", "")
        })
        .await;
    let second = bob.open("2", "").await;
    tracker
        .react(viewer, repository, Post::body(&second), "+1", true)
        .await
        .unwrap();
    let pull = alice.open_pull("3", "").await;
    bob.comment(&pull, "hello").await;
    alice
        .create(NewIssue {
            is_closed: true,
            due: Some(Timestamp(9000)),
            ..new_issue("4", "")
        })
        .await;
    world
        .client("alice", "private")
        .await
        .open("hidden", "")
        .await;
    let mut batch = Batch::new();
    for reviewer in [a, b].map(Reviewer::User) {
        tracker
            .record(&mut batch, &pull, a, Change::ReviewRequested { reviewer })
            .unwrap();
    }
    tracker
        .record(
            &mut batch,
            &pull,
            b,
            Change::ReviewSubmitted {
                review: 1,
                verdict: Verdict::Approved,
            },
        )
        .unwrap();
    tracker.db.execute(batch).await.unwrap();
    let cases: [(IssueFilter, &[u64]); 18] = [
        (filter(|_| {}), &[4, 3, 2, 1]),
        (
            filter(|it| (it.kind, it.state) = (Some(Kind::Issue), Some(State::Open))),
            &[2, 1],
        ),
        (filter(|it| it.labels = vec![bug.clone()]), &[1]),
        (filter(|it| it.labels = vec![bug.clone(), vec![]]), &[]),
        (filter(|it| it.excluded_labels = bug.clone()), &[4, 3, 2]),
        (
            filter(|it| (it.is_unlabeled, it.assignee) = (true, Match::Missing)),
            &[4, 3, 2],
        ),
        (filter(|it| it.assignee = Match::AnyOf(vec![a])), &[1]),
        (
            filter(|it| it.milestone = Match::AnyOf(vec![milestone])),
            &[1],
        ),
        (
            filter(|it| (it.author, it.sort) = (Some(a), Sort::NearestDue)),
            &[1, 4, 3],
        ),
        (filter(|it| it.involves = Some(b)), &[3, 2]),
        (filter(|it| it.review_requested = Some(a)), &[3]),
        (filter(|it| it.review_requested = Some(b)), &[]),
        (filter(|it| it.reviewed_by = Some(b)), &[3]),
        (filter(|it| it.sort = Sort::MostVotes), &[2, 4, 3, 1]),
        (filter(|it| it.sort = Sort::MostComments), &[3, 4, 2, 1]),
        (filter(|it| it.sort = Sort::FarthestDue), &[4, 1, 3, 2]),
        (
            filter(|it| (it.sort, it.is_merged) = (Sort::Oldest, Some(false))),
            &[1, 2, 3, 4],
        ),
        (containing("hello"), &[3]),
    ];
    for (filter, expected) in cases {
        assert_eq!(bob.numbers(&filter).await, expected, "{filter:?}");
        let across = tracker.list(&bob.viewer, None, &filter, ALL).await.unwrap();
        assert_eq!(
            Vec::from_iter(across.items.iter().map(|it| it.issue.number)),
            expected,
            "{filter:?}"
        );
        let counts = tracker.counts(&bob.viewer, None, &filter).await.unwrap();
        assert_eq!(
            counts.open
                + if filter.state.is_none() {
                    counts.closed
                } else {
                    0
                },
            across.total
        );
    }
}

#[tokio::test]
async fn a_search_through_any_frontend_sees_earlier_writes_and_outlives_its_index() {
    let world = World::start().await;
    let alice = world.client("alice", "public").await;
    let server = world.forge.add_frontend("second").await;
    let newest = || world.newest.lock().unwrap().take().unwrap();
    let mut other = Client {
        tracker: newest(),
        ..world.client("bob", "public").await
    };
    let (tracker, viewer, repository) = (&world.tracker, &alice.viewer, &alice.repository);
    assert!(other.numbers(&containing("crash")).await.is_empty());
    let issue = alice.open("Crash on start", "").await;
    world
        .client("alice", "private")
        .await
        .open("Crash in private", "")
        .await;
    assert_eq!(other.numbers(&containing("crash")).await, [1]);
    assert_eq!(
        other
            .tracker
            .list(&other.viewer, None, &containing("crash"), ALL)
            .await
            .unwrap()
            .total,
        1
    );

    let comment = alice.comment(&issue, "Only on Mondays").await;
    assert_eq!(other.numbers(&containing("crash monday")).await, [1]);
    let comment = tracker
        .edit_comment(
            viewer,
            repository,
            &issue,
            &comment,
            "Only on Fridays",
            Some(0),
        )
        .await
        .unwrap();
    alice
        .edit(
            &issue,
            IssueEdit {
                title: Some("Hang".to_owned()),
                ..IssueEdit::default()
            },
        )
        .await
        .unwrap();
    for (text, count) in [("crash", 0), ("monday", 0), ("hang friday", 1), ("#1", 1)] {
        assert_eq!(
            other.numbers(&containing(text)).await.len(),
            count,
            "{text}"
        );
    }
    tracker
        .delete_comment(viewer, repository, &issue, &comment)
        .await
        .unwrap();
    assert!(other.numbers(&containing("friday")).await.is_empty());

    let directory = other.tracker.state.config.cache_directory.join("search");
    std::fs::remove_dir_all(&directory).unwrap();
    assert_eq!(other.numbers(&containing("hang")).await, [1]);
    server.stop().await;
    other.tracker = tracker.clone();
    std::fs::remove_dir_all(&directory).unwrap();
    std::fs::create_dir(&directory).unwrap();
    std::fs::write(directory.join("issues.db"), [7; 8192]).unwrap();
    let _server = world.forge.add_frontend("second").await;
    other.tracker = newest();
    assert_eq!(other.numbers(&containing("hang")).await, [1]);

    // A restored backup has earlier revisions than the index.
    let restore = vec![
        sql!("UPDATE issue_revisions SET revision = 1"),
        sql!("UPDATE issues SET title = 'Restored'"),
    ];
    tracker.db.execute(restore).await.unwrap();
    assert_eq!(other.numbers(&containing("restored")).await, [1]);
}

/// Inserts issues numbered from 1, of which every second one has the title `common`.
async fn seed(client: &Client, first_id: i64, count: u64) {
    let issues = "WITH RECURSIVE n (v) AS (SELECT CAST(1 AS BIGINT) UNION ALL SELECT v + 1 FROM n WHERE v < $3) \
         INSERT INTO issues (id, repository_id, number, is_pull, is_draft, author_id, created, updated, title, git_ref) \
         SELECT $1 + v, $2, v, 0, 0, 1, v, v, CASE WHEN v % 2 = 0 THEN 'common' ELSE 'other' END, '' FROM n";
    let posts = "INSERT INTO issue_posts (id, issue_id, repository_id, is_comment, is_pull, author_id, created, updated, \
         sequence, body) SELECT id, id, repository_id, 0, 0, 1, 1, 1, 0, '' FROM issues WHERE repository_id = $1";
    let revisions = "INSERT INTO issue_revisions (issue_id, revision) SELECT id, 1 FROM issues WHERE repository_id = $1";
    let key = client.repository.key;
    let batch = vec![
        sql!(issues, first_id, key, count),
        sql!(posts, key),
        sql!(revisions, key),
    ];
    client.tracker.db.execute(batch).await.unwrap();
}

#[tokio::test]
async fn a_search_with_many_matches_is_paged_in_order_and_not_crowded_out() {
    let world = World::start().await;
    let (private, bob) = (
        world.client("alice", "private").await,
        world.client("bob", "public").await,
    );
    seed(&private, 0, 10_400).await;
    seed(&bob, 20_000, 4).await;
    let (tracker, filter) = (&world.tracker, containing("common"));
    assert_eq!(bob.numbers(&filter).await, [4, 2]);
    assert_eq!(
        tracker
            .list(&bob.viewer, None, &filter, ALL)
            .await
            .unwrap()
            .total,
        2
    );
    let (viewer, repository) = (&private.viewer, Some(&private.repository));
    for (offset, numbers, total) in [(0, [10_400, 10_398], 5000), (4999, [402, 400], 5200)] {
        let page = tracker
            .list(viewer, repository, &filter, Slice { limit: 2, offset })
            .await
            .unwrap();
        assert_eq!(
            (
                Vec::from_iter(page.items.iter().map(|it| it.issue.number)),
                page.total
            ),
            (numbers.to_vec(), total)
        );
    }
    let counts = tracker.counts(viewer, repository, &filter).await.unwrap();
    assert_eq!(
        (counts.open, counts.closed, counts.is_lower_bound),
        (5000, 0, true)
    );
}

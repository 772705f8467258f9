//! Filters, orders and search.

use domain::{AccountId, Slice};
use platform_db::{Batch, sql};
use runtime::Timestamp;
use tracker_core::{
    Change, IssueEdit, IssueFilter, Kind, LabelId, LabelOwner, Match, MilestoneEdit, MilestoneId,
    Post, Reviewer, Sort, State, Verdict,
};

use crate::tracker_core::{ALL, Client, World, containing, new_issue};

fn filter(change: impl FnOnce(&mut IssueFilter)) -> IssueFilter {
    let mut filter = IssueFilter::default();
    change(&mut filter);
    filter
}

/// Opens four public issues that differ in every filter, and a private one.
async fn fill(world: &World) -> ([AccountId; 2], Vec<LabelId>, MilestoneId) {
    let alice = world.client("alice", "public").await;
    let bob = world.client("bob", "public").await;
    let (tracker, viewer, repository) = (&world.tracker, &alice.viewer, &alice.repository);
    let [a, b] = [&alice, &bob].map(|it| it.viewer.account().unwrap());
    let owner = LabelOwner::Repository(repository);
    let applied = tracker.apply_label_set(viewer, owner, "default").await;
    applied.unwrap();
    let bug = tracker.label_ids(viewer, None, &["BUG".to_owned()]).await;
    let bug = bug.unwrap().remove(0);
    let edit = MilestoneEdit {
        title: Some("v1".to_owned()),
        ..MilestoneEdit::default()
    };
    let milestone = tracker.create_milestone(viewer, repository, edit).await;
    let milestone = milestone.unwrap().id;
    let mut first = new_issue("1", "");
    (first.labels, first.assignees) = (bug.clone(), vec![a]);
    (first.milestone, first.due) = (Some(milestone), Some(Timestamp(5000)));
    alice.create(first).await;
    let second = bob.open("2", "").await;
    tracker
        .react(viewer, repository, Post::body(&second), "+1", true)
        .await
        .unwrap();
    let pull = alice.open_pull("3", "").await;
    bob.comment(&pull, "hello").await;
    let mut fourth = new_issue("4", "");
    (fourth.is_closed, fourth.due) = (true, Some(Timestamp(9000)));
    alice.create(fourth).await;
    let private = world.client("alice", "private").await;
    private.open("hidden", "").await;
    let mut batch = Batch::new();
    for reviewer in [a, b].map(Reviewer::User) {
        let change = Change::ReviewRequested { reviewer };
        tracker.record(&mut batch, &pull, a, change).unwrap();
    }
    let (review, verdict) = (1, Verdict::Approved);
    let change = Change::ReviewSubmitted { review, verdict };
    tracker.record(&mut batch, &pull, b, change).unwrap();
    tracker.db.execute(batch).await.unwrap();
    ([a, b], bug, milestone)
}

#[tokio::test]
async fn filters_and_orders_agree_in_one_repository_and_across_all() {
    let world = World::start().await;
    let ([a, b], bug, milestone) = fill(&world).await;
    let (bob, tracker) = (world.client("bob", "public").await, &world.tracker);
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
        let closed = filter.state.map_or(counts.closed, |_| 0);
        assert_eq!(counts.open + closed, across.total);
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
    assert_eq!(other.total(&containing("crash")).await, 1);

    let comment = alice.comment(&issue, "Only on Mondays").await;
    assert_eq!(other.numbers(&containing("crash monday")).await, [1]);
    let text = "Only on Fridays";
    let edited = tracker.edit_comment(viewer, repository, &issue, &comment, text, Some(0));
    let comment = edited.await.unwrap();
    let edit = IssueEdit {
        title: Some("Hang".to_owned()),
        ..IssueEdit::default()
    };
    alice.edit(&issue, edit).await.unwrap();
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
    std::fs::write(directory.join("issues-3.db"), [7; 8192]).unwrap();
    let _server = world.forge.add_frontend("second").await;
    other.tracker = newest();
    assert_eq!(other.numbers(&containing("hang")).await, [1]);

    // A restored backup lacks the index's position.
    let restore = vec![
        sql!("UPDATE events SET position = 1 WHERE position > 0"),
        sql!("UPDATE issues SET title = 'Restored'"),
    ];
    tracker.db.execute(restore).await.unwrap();
    assert_eq!(other.numbers(&containing("restored")).await, [1]);

    // A frontend of 1.1.0 records its changes in another table.
    let edit = vec![
        sql!("UPDATE issues SET title = 'Upgrading'"),
        sql!("INSERT INTO issue_revisions (issue_id, revision) SELECT id, 1 FROM issues"),
    ];
    tracker.db.execute(edit).await.unwrap();
    frontend_core::Module::flush(tracker).await;
    assert_eq!(other.numbers(&containing("upgrading")).await, [1]);
}

/// Inserts issues numbered from 1, of which every second one has the title `common`.
async fn seed(client: &Client, first_id: i64, count: u64) {
    let issues = "WITH RECURSIVE n (v) AS (SELECT CAST(1 AS BIGINT) UNION ALL SELECT v + 1 FROM n WHERE v < $3) \
         INSERT INTO issues (id, repository_id, number, is_pull, is_draft, author_id, created, updated, title, git_ref) \
         SELECT $1 + v, $2, v, 0, 0, 1, v, v, CASE WHEN v % 2 = 0 THEN 'common' ELSE 'other' END, '' FROM n";
    let posts = "INSERT INTO issue_posts (id, issue_id, repository_id, is_comment, is_pull, author_id, created, updated, \
         sequence, body) SELECT id, id, repository_id, 0, 0, 1, 1, 1, 0, '' FROM issues WHERE repository_id = $1";
    let key = client.repository.key;
    let mut batch = Batch::from(vec![sql!(issues, first_id, key, count), sql!(posts, key)]);
    let ids = sql!("SELECT id FROM issues WHERE repository_id = $1", key);
    tracker_core::reindex_selected(&client.tracker.db, &mut batch, ids);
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
    world.forge.run_jobs().await;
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

#[tokio::test]
async fn a_frequent_label_is_listed_and_counted_like_a_rare_one() {
    let world = World::start().await;
    let (_, bug, _) = fill(&world).await;
    let (bob, tracker) = (world.client("bob", "public").await, &world.tracker);
    let numbers = "(WITH RECURSIVE n (i) AS (SELECT 10 UNION ALL SELECT i + 1 FROM n \
         WHERE i < 20100) SELECT i FROM n) AS numbers";
    let issues = format!(
        "INSERT INTO issues (id, repository_id, number, is_pull, is_closed, author_id, created, \
         updated, is_draft, title, git_ref) SELECT i, repository_id, i, 0, \
         CASE WHEN i > 12 THEN 1 ELSE 0 END, author_id, i, i, 0, '', '' \
         FROM issues CROSS JOIN {numbers} WHERE title = '1'"
    );
    let labels = "INSERT INTO issue_labels (issue_id, label_id) \
         SELECT id, CAST($1 AS BIGINT) FROM issues WHERE id <= 20100 AND id <> 20098";
    let bodies = "INSERT INTO issue_posts (id, issue_id, repository_id, is_comment, is_pull, \
         author_id, created, updated, sequence, body) SELECT id, id, repository_id, 0, 0, \
         author_id, created, updated, 0, '' FROM issues WHERE id < 20 OR id BETWEEN 20090 AND 20100";
    let batch = vec![sql!(issues), sql!(labels, bug[0]), sql!(bodies)];
    tracker.db.execute(batch).await.unwrap();
    let (viewer, repository) = (&bob.viewer, Some(&bob.repository));
    let slice = Slice {
        limit: 3,
        offset: 1,
    };
    for (state, total, expected) in [
        (Some(State::Closed), 20_087, [20_099, 20_097, 20_096]),
        (Some(State::Open), 4, [11, 10, 1]),
        (None, 20_091, [20_099, 20_097, 20_096]),
    ] {
        let filter = filter(|it| (it.state, it.labels) = (state, vec![bug.clone()]));
        let listed = tracker.list_with_counts(viewer, repository, &filter, slice);
        let (page, counts) = listed.await.unwrap();
        assert_eq!((counts.open, counts.closed), (4, 20_087));
        let alone = tracker.list(viewer, repository, &filter, slice).await;
        for page in [page, alone.unwrap()] {
            let numbers = Vec::from_iter(page.items.iter().map(|it| it.issue.number));
            assert_eq!((page.total, numbers), (total, expected.to_vec()));
        }
    }
}

//! Following the changes in the event log.

use platform_db::{Batch, sql};
use platform_jobs::ChangeKind;
use platform_jobs::limits::{CHANGE_LIFETIME, KEPT_CHANGES, TRUNCATE_INTERVAL};

use crate::world::{World, settle, start};

const FOLLOWED: ChangeKind = ChangeKind("test.followed");
const OTHER: ChangeKind = ChangeKind("test.other");

async fn record(world: &World, kind: ChangeKind, numbers: std::ops::Range<usize>) {
    for numbers in Vec::from_iter(numbers).chunks(400) {
        let mut batch = Batch::new();
        kind.record(
            &world.db,
            &mut batch,
            numbers.iter().map(|it| format!("{it:05}")),
        );
        world.db.execute(batch).await.unwrap();
    }
}

async fn end(world: &World) -> i64 {
    world.worker().run_until_idle().await.unwrap();
    FOLLOWED.end(&world.db).await.unwrap()
}

#[tokio::test]
async fn a_follower_gets_each_change_of_its_kind_once_across_pages() {
    let world = World::new().await;
    let (db, mut position, mut subjects) = (&world.db, end(&world).await, Vec::new());
    record(&world, FOLLOWED, 0..1300).await;
    record(&world, OTHER, 0..1100).await;
    assert_eq!(FOLLOWED.unnumbered(db, 5000).await.unwrap().len(), 1300);
    let last = end(&world).await;
    assert!(FOLLOWED.unnumbered(db, 1).await.unwrap().is_empty());
    while position < last {
        let changes = FOLLOWED.after(db, position).await.unwrap().unwrap();
        assert_eq!(changes.is_last, changes.position == last);
        position = changes.position;
        subjects.extend(changes.subjects);
    }
    subjects.sort();
    assert_eq!(
        subjects,
        Vec::from_iter((0..1300).map(|it| format!("{it:05}")))
    );
}

#[tokio::test]
async fn a_change_that_commits_late_is_not_skipped() {
    let world = World::new().await;
    let (db, mut late) = (&world.db, Batch::new());
    FOLLOWED.record_selected(db, &mut late, "n", sql!("SELECT CAST(7 AS BIGINT) AS id"));
    world.clock.advance(CHANGE_LIFETIME);
    record(&world, FOLLOWED, 0..1).await;
    let position = end(&world).await;
    db.execute(late).await.unwrap();
    end(&world).await;
    assert_eq!(
        FOLLOWED
            .after(db, position)
            .await
            .unwrap()
            .unwrap()
            .subjects,
        ["n7"]
    );
}

#[tokio::test]
async fn a_position_that_was_trimmed_or_never_given_is_refused() {
    let world = World::new().await;
    world.clock.advance(CHANGE_LIFETIME);
    let (db, first) = (&world.db, end(&world).await);
    record(&world, OTHER, 0..KEPT_CHANGES + 1).await;
    let last = end(&world).await;
    for unknown in [0, first - 1, last + 1] {
        assert!(FOLLOWED.after(db, unknown).await.unwrap().is_none());
    }
    start(&world.worker());
    for (time, is_kept) in [(TRUNCATE_INTERVAL, true), (CHANGE_LIFETIME, false)] {
        settle().await;
        world.clock.advance(time);
        settle().await;
        assert_eq!(FOLLOWED.after(db, first).await.unwrap().is_some(), is_kept);
        assert!(FOLLOWED.after(db, last).await.unwrap().is_some());
    }
}

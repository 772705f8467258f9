use std::time::Duration;

use platform_db::{Batch, Constraint, Counter, Failure, Guard, SqlBuilder, sql};

use crate::db_with_items;

#[tokio::test]
async fn errors_name_the_statement_and_nothing_is_applied() {
    let db = db_with_items(1).await;
    let mut batch = Batch::new();
    batch.push(sql!("INSERT INTO items (id, name) VALUES (2, 'b')"));
    let mut duplicate = batch.clone();

    let guarded = batch.push(sql!("DELETE FROM items WHERE id = 9").guarded(Guard::Rows(1)));
    let error = db.execute(batch).await.unwrap_err();
    assert_eq!(error.failed_guard(), Some(guarded));
    assert_eq!(error.failure(), Failure::Conflict);

    let insert = duplicate.push(sql!("INSERT INTO items (id, name) VALUES (1, 'a')"));
    let error = db.execute(duplicate).await.unwrap_err();
    assert_eq!(
        error.failed_constraint(),
        Some((insert, Constraint::Unique))
    );
    assert_eq!(
        db.fetch_all(sql!("SELECT id FROM items")).await,
        Ok(vec![1])
    );
}

#[tokio::test]
async fn a_counter_numbers_rows_per_scope_without_gaps() {
    #[derive(serde::Deserialize)]
    struct Inserted {
        number: i64,
    }
    let db = db_with_items(0).await;
    let insert = async |scope: i64, id: i64| {
        let counter = Counter { name: "n", scope };
        let mut batch = Batch::new();
        let next = batch.push(counter.increment());
        let insert = batch.push(
            SqlBuilder::new(sql!(
                "INSERT INTO items (id, name, sold) SELECT $1, '',",
                id
            ))
            .push(counter.current())
            .push(sql!("RETURNING sold AS number"))
            .build(),
        );
        let results = db.execute(batch).await.ok()?;
        let inserted: Inserted = results.one(insert).unwrap();
        assert_eq!(results.one(next), Ok(inserted.number));
        assert_eq!(results.changed(insert), 1);
        Some(inserted.number)
    };
    assert_eq!(insert(1, 10).await, Some(1));
    assert_eq!(insert(1, 10).await, None, "a failed batch uses no number");
    assert_eq!(insert(1, 11).await, Some(2));
    assert_eq!(insert(2, 12).await, Some(1));
    let first = Counter {
        name: "n",
        scope: 1,
    };
    db.execute(first.delete()).await.unwrap();
    assert_eq!(insert(1, 13).await, Some(1));
}

#[tokio::test]
async fn a_batch_wakes_the_watchers_of_its_topics_only() {
    let db = db_with_items(0).await;
    let (mut items, mut other) = (db.watch("items"), db.watch("other"));
    items.wait(Duration::ZERO).await;
    other.wait(Duration::ZERO).await;
    let mut batch = Batch::from(sql!("INSERT INTO items (id, name) VALUES (1, 'a')"));
    batch.notify("items");
    db.execute(batch).await.unwrap();
    assert!(items.wait(Duration::from_secs(60)).await);
    assert!(!items.wait(Duration::ZERO).await);
    assert!(!other.wait(Duration::ZERO).await);
}

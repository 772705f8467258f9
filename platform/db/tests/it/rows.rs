use platform_db::{Failure, Slice, SqlBuilder, Value, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::{Colour, ItemId, db_with_items};

#[derive(Debug, PartialEq, Deserialize)]
struct Item {
    id: ItemId,
    name: String,
    colour: Colour,
    is_sold: bool,
    sold: Option<Timestamp>,
    data: Option<Vec<u8>>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Named {
    id: i64,
    name: String,
}

#[tokio::test]
async fn a_struct_round_trips_whatever_the_column_order() {
    let db = db_with_items(1).await;
    let item = Item {
        id: ItemId(7),
        name: "it's $1".to_owned(),
        colour: Colour::DarkBlue,
        is_sold: true,
        sold: Some(Timestamp(99)),
        data: Some(vec![0, 255]),
    };
    let insert = sql!(
        "INSERT INTO items VALUES ($1, $2, $3, $4, $5, $6)",
        item.id,
        item.name,
        item.colour,
        item.is_sold,
        item.sold,
        item.data
    );
    db.execute(insert).await.unwrap();
    let select = sql!("SELECT data, sold, i.is_sold, colour, name, id FROM items i ORDER BY id");
    let items: Vec<Item> = db.fetch_all(select).await.unwrap();
    assert_eq!((items[0].is_sold, items[0].sold), (false, None));
    assert_eq!(items[1], item);
}

#[tokio::test]
async fn names_come_from_the_outermost_select_list() {
    let db = db_with_items(1).await;
    for text in [
        "select distinct name, id from items",
        "WITH a (x, y) AS (SELECT id, name FROM items) SELECT y AS name, x AS \"id\" FROM a",
        "SELECT coalesce(name, 'a, (from') AS name, (SELECT max(id) FROM items) AS id FROM items",
        "SELECT id IS DISTINCT FROM 5 AS id, -- a, b\n name /* c, d */ FROM items",
        "SELECT 1 * 1 AS id, 'item 1' AS name UNION SELECT id AS a, name AS b FROM items",
    ] {
        let row: Named = db.fetch_one(sql!(text)).await.unwrap();
        assert_eq!((row.id, &*row.name), (1, "item 1"), "{text}");
    }
}

#[tokio::test]
async fn scalars_and_tuples_need_no_names() {
    let db = db_with_items(2).await;
    let count = db.fetch_one::<u64>(sql!("SELECT count(*) FROM items"));
    assert_eq!(count.await, Ok(2));
    let latest = db.fetch_one::<Option<Timestamp>>(sql!("SELECT max(sold) FROM items"));
    assert_eq!(latest.await, Ok(None));
    let pair = db.fetch_one(sql!("SELECT id > 1, colour FROM items WHERE id = 2"));
    assert_eq!(pair.await, Ok((true, Colour::Red)));
    let absent = db.fetch_optional::<ItemId>(sql!("SELECT id FROM items WHERE id = 3"));
    assert_eq!(absent.await, Ok(None));
}

#[tokio::test]
async fn decoding_errors_name_the_cause() {
    let db = db_with_items(2).await;
    for (text, cause) in [
        ("SELECT * FROM items WHERE id = 0", "list the columns"),
        ("SELECT items.* FROM items", "list the columns"),
        ("SELECT id FROM items", "missing field `name`"),
        ("SELECT id, lower(name) FROM items", "add `AS name`"),
        ("SELECT name AS id, name FROM items", "column `id`"),
        ("SELECT id, name FROM items", "found 2"),
        ("SELECT id, name FROM items WHERE id = 0", "found none"),
    ] {
        let error = db.fetch_one::<Named>(sql!(text)).await.unwrap_err();
        assert!(error.to_string().contains(cause), "{text}: {error}");
        assert_eq!(error.failure(), Failure::Internal);
    }
}

#[tokio::test]
async fn the_builder_renumbers_placeholders_outside_strings() {
    let db = db_with_items(1).await;
    let insert = SqlBuilder::new(sql!("INSERT INTO items (id, name)"))
        .push_values(
            [(2_i64, "$1"), (3, "c"), (4, "d")].map(|(id, name)| [Value::from(id), name.into()]),
        )
        .build();
    db.execute(insert).await.unwrap();
    let mut select = SqlBuilder::new(sql!("SELECT id FROM items WHERE id > $1", 1));
    select
        .push_in("AND id", [1, 2, 3, 4])
        .push(sql!("AND name <> '$1' AND id <> $1", 4));
    assert_eq!(db.fetch_all(select.build()).await, Ok(vec![3]));
    select.push_in("AND id", Vec::<i64>::new());
    assert_eq!(db.fetch_all::<i64>(select.build()).await, Ok(vec![]));
}

#[tokio::test]
async fn every_page_reports_the_total() {
    let db = db_with_items(6).await;
    for (offset, ids) in [(0, vec![2, 3]), (4, vec![6]), (9, vec![])] {
        let select = sql!("SELECT id FROM items WHERE id > $1 ORDER BY id", 1);
        let slice = Slice { limit: 2, offset };
        let page = db.fetch_page::<i64>(select, slice).await.unwrap();
        assert_eq!((page.items, page.total), (ids, 5));
    }
}

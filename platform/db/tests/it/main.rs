//! The database layer on in-memory storage.

#![allow(clippy::unwrap_used, reason = "test support code")]

mod batches;
mod deadlines;
mod rows;

use std::sync::Arc;

use platform_db::{Db, Schema, id_type, sql, text_enum};
use runtime::Runtime;

id_type! {
    struct ItemId;
}

text_enum! {
    enum Colour {
        Red = "red",
        DarkBlue = "dark-blue",
    }
}

const ITEMS: Schema = Schema {
    module: "items",
    migrations: &[(
        "items",
        "CREATE TABLE items (
            id BIGINT NOT NULL PRIMARY KEY, name TEXT NOT NULL, colour TEXT NOT NULL DEFAULT 'red',
            is_sold BIGINT NOT NULL DEFAULT 0, sold BIGINT, data BLOB
        )",
    )],
};

/// Returns a database whose table `items` has the ids 1 to `count`.
async fn db_with_items(count: i64) -> Db {
    let (runtime, _) = Runtime::simulated(1);
    let db = Db::new(
        Arc::new(platform_postgres::testing::storage(runtime.clone())),
        runtime,
    );
    db.migrate(&ITEMS).await.unwrap();
    db.migrate(&platform_db::SCHEMA).await.unwrap();
    for id in 1..=count {
        let name = format!("item {id}");
        let insert = sql!("INSERT INTO items (id, name) VALUES ($1, $2)", id, name);
        db.execute(insert).await.unwrap();
    }
    db
}

//! Queries on the tables of a module that may not be migrated.

use platform_db::sql;

use crate::db_with_items;

#[tokio::test]
async fn only_a_module_without_migrations_counts_as_empty() {
    let db = db_with_items(1).await;
    for (module, query, expected) in [
        ("items", "SELECT id FROM items", Some(vec![1_i64])),
        ("orders", "SELECT id FROM orders", Some(vec![])),
        ("items", "SELECT id FROM itmes", None),
        ("items", "SELECT size FROM items", None),
    ] {
        let rows = db.fetch_if_migrated(module, sql!(query)).await;
        assert_eq!(rows.ok(), expected, "{query}");
    }
}

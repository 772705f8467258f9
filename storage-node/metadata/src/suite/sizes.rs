//! Large batches and rows.

use storage_node_api::metadata::{ExecuteError, Statement, Value};

use super::{Facts, refused};

pub(super) async fn run(facts: &Facts) {
    let text = Value::Text("\u{1f980}".repeat(65_536));
    let bytes = Value::Blob(vec![7; 740 << 10]);
    let row = [text, bytes];
    let insert = "INSERT INTO items (id, name, body) VALUES (9000, $1, $2)";
    facts.run(insert, row.clone()).await;
    let found = facts
        .rows("SELECT name, body FROM items WHERE id = 9000", [])
        .await;
    assert!(found == [row], "a large row reads back");

    // A row that no batch could insert could not be restored either.
    let grow = Statement::new("UPDATE items SET name = name || name WHERE id = 9000", []);
    let error = refused(facts.batch(vec![grow]).await, "a row larger than a batch");
    assert!(
        matches!(error, ExecuteError::BadStatement { .. }),
        "{error:?}"
    );
    facts.run("DELETE FROM items WHERE id = 9000", []).await;
}

//! The text of a deleted comment or issue leaves every file of a server.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::Request;
use serde_json::{Value, json};

use crate::support::{Sandbox, http_address, wait_for};

/// The end of each deleted word. The search index stores a word without the start that it shares with another.
const MARKER: &str = "7kq2xv9wz4j";
const KEPT: &str = "zz5hm8ry3ub";

/// Returns the files below a directory that hold a text.
fn holders(path: &Path, text: &str) -> Vec<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        let paths = entries.flatten().map(|entry| entry.path());
        return paths.flat_map(|path| holders(&path, text)).collect();
    }
    let holds = String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).contains(text);
    Vec::from_iter(holds.then(|| path.to_owned()))
}

async fn call(address: SocketAddr, method: &'static str, path: &str, body: Value) -> Value {
    let request = Request::new(method, &format!("/api/v1{path}")).basic(ADMINISTRATOR, PASSWORD);
    let request = match body {
        Value::Null => request,
        body => request.body("application/json", body.to_string()),
    };
    let response = request.send(address).await;
    assert!(response.status < 300, "{path}: {}", response.text());
    serde_json::from_slice(&response.body).unwrap_or_default()
}

/// Writes, edits, indexes and deletes a comment, and an issue with another.
async fn write_and_delete(address: SocketAddr) {
    call(address, "POST", "/user/repos", json!({"name": "app"})).await;
    let issues = format!("/repos/{ADMINISTRATOR}/app/issues");
    let long = format!("@{ADMINISTRATOR} {}", format!("a{MARKER} ").repeat(1000));
    let mut comments = Vec::new();
    for (number, body) in [(1, KEPT.to_owned()), (2, format!("b{MARKER}"))] {
        let issue = json!({"title": "A question", "body": body});
        call(address, "POST", &issues, issue).await;
        let path = format!("{issues}/{number}/comments");
        let comment = call(address, "POST", &path, json!({"body": long})).await;
        let path = format!("{issues}/comments/{}", comment["id"]);
        call(
            address,
            "PATCH",
            &path,
            json!({"body": format!("c{MARKER}")}),
        )
        .await;
        comments.push(path);
    }
    let found = call(
        address,
        "GET",
        &format!("{issues}?q=c{MARKER}"),
        Value::Null,
    )
    .await;
    assert_eq!(found.as_array().unwrap().len(), 2);
    call(address, "DELETE", &comments[0], Value::Null).await;
    call(address, "DELETE", &format!("{issues}/2"), Value::Null).await;
}

/// Deletes texts, and calls `erase` until only the search index holds them. Stopping the server then updates that index.
async fn assert_texts_are_erased(variables: &[(&str, &str)], erase: impl Fn(&Sandbox)) {
    let sandbox = Sandbox::new();
    let serve = "serve --data @/data --http localhost:0 --ssh localhost:0";
    let mut server = sandbox.start(serve, variables, 2);
    write_and_delete(http_address(&server)).await;
    wait_for("the text to leave the databases and logs", || {
        erase(&sandbox);
        let is_index = |path: &PathBuf| path.parent().unwrap().ends_with("search");
        let holders = holders(sandbox.root(), MARKER);
        holders.iter().all(is_index).then_some(())
    });
    server.stop().unwrap();
    assert_eq!(holders(sandbox.root(), MARKER), [] as [PathBuf; 0]);
    assert!(!holders(&sandbox.root().join("data/metadata"), KEPT).is_empty());
}

#[tokio::test]
async fn deleted_texts_leave_all_files_by_themselves() {
    assert_texts_are_erased(&[("DEVFLOW_NODE__ERASE_INTERVAL_SECONDS", "1")], |_| {}).await;
}

#[tokio::test]
async fn an_operator_erases_deleted_texts_at_once() {
    assert_texts_are_erased(&[], |sandbox| {
        let output = sandbox.run("cluster collect --data @/data --erase --fast");
        assert!(output.ends_with("deleted data is erased\n"), "{output}");
    })
    .await;
}

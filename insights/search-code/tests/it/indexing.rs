//! The index follows its repositories.

use platform_testkit::api;
use search_code::Config;
use serde_json::json;

use crate::search_code::{Site, files};

#[tokio::test]
async fn pushes_attributes_and_the_default_branch_are_followed_by_difference() {
    let site = Site::start().await;
    let large = "stays the same\n".repeat(1000);
    let first = [("a/x", "apple"), ("b", "berry"), ("lib/large", &large)];
    site.commit("main", &first).await;
    assert_eq!(site.find("apple OR berry").await, "a/x b");
    let before = site.metric("indexed_bytes_total").await;

    // A directory becomes a file, and a file a directory.
    site.git(&["rm", "-rq", "a", "b"]).await;
    site.commit_here(&[("a", "cherry"), ("b/y", "berry")]).await;
    site.push("main").await;
    assert_eq!(site.find("apple OR berry OR cherry").await, "a b/y");
    assert_eq!(site.metric("indexed_bytes_total").await - before, 6);

    let attributes = "lib/** linguist-vendored linguist-language=Common-Lisp\n";
    site.commit("main", &[(".gitattributes", attributes)]).await;
    assert_eq!(
        site.find("is:vendored language:\"common lisp\"").await,
        "lib/large"
    );

    site.commit("topic", &[("t", "damson")]).await;
    assert_eq!(site.find("damson").await, "");
    site.send("alice", "PATCH ", json!({ "default_branch": "topic" }), 200)
        .await;
    assert_eq!(site.find("damson").await, "t");

    site.git(&["checkout", "-q", "--detach", "HEAD~3"]).await;
    site.push("topic").await;
    assert_eq!(site.find("apple OR cherry OR damson").await, "a/x");
}

#[tokio::test]
async fn a_fork_adds_no_text_and_outlives_its_renamed_and_deleted_origin() {
    let site = Site::start().await;
    site.commit("main", &[("a", "apple")]).await;
    assert_eq!(site.find("apple").await, "a");
    let before = site.metric("indexed_bytes_total").await;
    site.fork("bob").await;
    assert_eq!(site.find("apple").await, "a bob/project:a");
    assert_eq!(site.metric("indexed_bytes_total").await, before);
    site.commit("bob:main", &[("b", "apple pie")]).await;
    assert_eq!(
        site.find("apple is:fork").await,
        "bob/project:a bob/project:b"
    );

    site.send("alice", "PATCH ", json!({ "name": "moved" }), 200)
        .await;
    assert_eq!(site.find("apple repo:alice/moved").await, "alice/moved:a");
    api::call(&site.forge, "alice", "DELETE /repos/alice/moved", 204).await;
    assert_eq!(site.find("apple").await, "bob/project:a bob/project:b");
    site.service(0).update().await.unwrap();
    assert_eq!(site.find("apple").await, "bob/project:a bob/project:b");
}

#[tokio::test]
async fn a_search_of_many_repositories_learns_of_a_push_from_the_feed() {
    let site = Site::start().await;
    for number in 0..10 {
        let new = json!({ "name": format!("empty{number}") });
        api::send(&site.forge, "alice", "POST /user/repos", new, 201).await;
    }
    assert_eq!(site.find("content:Project").await, "README.md");
    site.commit("main", &[("a", "apple")]).await;
    assert_eq!(site.find("apple").await, "a");
}

#[tokio::test]
async fn a_repository_beyond_the_size_limit_is_reported_until_there_is_room() {
    let index_bytes = 600_000;
    let site = Site::with(Config {
        index_bytes,
        ..Config::default()
    })
    .await;
    let noise = |seed: u64| {
        let word = |n: u64| format!("{:x}\n", (n + seed).wrapping_mul(0x9e37_79b9_7f4a_7c15));
        (0..18_000).map(word).collect::<String>() + "needle"
    };
    site.commit_here(&[("noise", &noise(0))]).await;
    site.create("first", false).await;
    assert_eq!(site.find("needle").await, "alice/first:noise");
    site.commit_here(&[("noise", &noise(1 << 40))]).await;
    site.create("second", true).await;

    let response = site.search("alice", "needle").await;
    assert_eq!(files(&response), "alice/first:noise");
    let warning = response["warnings"][0].as_str().unwrap();
    assert!(
        warning.starts_with("1 of 3 repositories is not fully searched"),
        "{warning}"
    );
    assert!(site.metric("index_bytes").await < index_bytes);
    assert_eq!(
        site.search("carol", "needle").await["incomplete_results"],
        false
    );

    api::call(&site.forge, "alice", "DELETE /repos/alice/first", 204).await;
    site.service(0).update().await.unwrap();
    assert_eq!(site.find("needle").await, "alice/second:noise");
}

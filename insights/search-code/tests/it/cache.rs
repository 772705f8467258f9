//! The index is derived: it may be lost, and every frontend has its own.

use std::fs;
use std::time::Duration;

use domain::{Slice, Viewer};
use platform_blobs::Reference;
use platform_db::sql;
use platform_testkit::{Request, api};
use search_code::{CodeSearch, Config, Scope};

use crate::search_code::{Site, files, metric};

#[tokio::test]
async fn a_deleted_index_is_reported_as_incomplete_and_comes_back() {
    let site = Site::start().await;
    site.commit("main", &[("a", "apple")]).await;
    site.create("private", true).await;
    site.service(0).update().await.unwrap();
    assert_eq!(site.find("apple").await, "alice/private:a a");
    let cache = site.forge.cache();
    fs::rename(&cache, cache.with_extension("removed")).unwrap();
    assert_eq!(site.find("apple").await, "alice/private:a a");

    // Nothing runs this service's indexer.
    let idle = CodeSearch::new(site.forge.frontend().state(), Config::default());
    let slice = Slice {
        limit: 1,
        offset: 0,
    };
    let results = idle.search_files(&Viewer::Anonymous, Scope::Site, "a", slice);
    let coverage = results.await.unwrap().coverage;
    assert_eq!(
        (coverage.repositories, coverage.pending_repositories),
        (1, 1)
    );
    assert!(coverage.warnings()[0].starts_with("This repository is still being indexed"));
}

/// Returns the bytes of the only snapshot.
async fn snapshot(site: &Site) -> String {
    let forge = &site.forge.forge;
    let select = sql!("SELECT holder FROM blob_references WHERE kind = 'code-index'");
    let holders: Vec<String> = forge.db.fetch_all(select).await.unwrap();
    assert_eq!(holders.len(), 1);
    let reference = Reference::new("code-index", &holders[0]);
    let blob = forge.blobs.find_referenced(&reference).await.unwrap();
    let bytes = forge.blobs.read_to_bytes(&blob.unwrap(), 1 << 20).await;
    String::from_utf8_lossy(&bytes.unwrap()).into_owned()
}

#[tokio::test]
async fn a_new_frontend_starts_from_the_snapshot_which_forgets_a_deleted_repository() {
    let snapshot_min_bytes = 0;
    let site = Site::with(Config {
        snapshot_min_bytes,
        ..Config::default()
    })
    .await;
    site.commit("main", &[("a", &"apple\n".repeat(100))]).await;
    site.commit_here(&[("doomed_file", "x")]).await;
    site.create("doomed", true).await;
    let first = site.service(0);
    first.update().await.unwrap();
    first.maintain_snapshot().await.unwrap();
    assert!(snapshot(&site).await.contains("doomed_file"));

    site.commit("main", &[("b", "apple")]).await;
    let second = site.forge.add_frontend("second").await;
    let find = async || {
        let request = Request::get("/api/v1/search/code?q=apple");
        files(&request.send(second.http).await.json())
    };
    assert_eq!(find().await, "a b");
    assert_eq!(metric(second.http, "indexed_bytes_total").await, 5);
    site.commit("main", &[("c", "an apple")]).await;
    assert_eq!(find().await, "a b c");
    second.stop().await;

    api::call(&site.forge, "alice", "DELETE /repos/alice/doomed", 204).await;
    first.update().await.unwrap();
    site.clock.advance(Duration::from_secs(3601));
    first.maintain_snapshot().await.unwrap();
    assert!(!snapshot(&site).await.contains("doomed_file"));
}

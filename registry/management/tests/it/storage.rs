//! Storage statistics and garbage collection.

use std::time::Duration;

use domain::Viewer;
use platform_db::sql;
use registry_core::Visibility;
use registry_upstream::{Definition, Fetch, RemoteSettings, Settings};
use serde_json::json;

use crate::registry_management::harness::{DAY, Harness};

const STATS: &str = "/registry/storage/stats";
const COLLECT: &str = "POST /registry/storage/gc";

#[tokio::test]
async fn identical_files_are_stored_once() {
    let h = Harness::start().await;
    assert_eq!(
        h.get("admin", STATS).await["deduplication_ratio"],
        json!(null)
    );
    for version in ["alice lib 1", "alice lib 2", "bob lib 1"] {
        h.publish(version, json!({})).await;
    }
    h.publish_image("app", "v1").await;
    h.call("alice", "DELETE /packages/alice/demo/lib/2", 204)
        .await;
    let of_type = |packages: u64, files: u64, deleted: u64| {
        json!({
            "packages": packages, "files": files, "logical_bytes": files * 10, "deleted_bytes": deleted,
            "stored_bytes": 10, "remote_cache_files": 0, "remote_cache_bytes": 0,
        })
    };
    let expected = json!({
        "logical_bytes": 40, "stored_bytes": 10, "deduplication_ratio": 4.0, "remote_cache_bytes": 0,
        "types": {"container": of_type(1, 1, 0), "demo": of_type(2, 3, 10)},
        "site": {"logical_bytes": 20, "disk_bytes": 10, "copies": 2, "deduplication_ratio": 4.0},
        "measured_at": null,
    });
    assert_eq!(h.get("admin", STATS).await, expected);
    for (user, status) in [("", 401), ("alice", 403)] {
        h.call(user, &format!("GET {STATS}"), status).await;
        h.call(user, COLLECT, status).await;
    }
}

#[tokio::test]
async fn a_large_site_is_measured_by_a_job_and_says_when() {
    let h = Harness::start().await;
    h.publish("alice lib 1", json!({})).await;
    let copy = "INSERT INTO registry_files (id, version_id, name, blob_id) \
         SELECT i, version_id, 'copy' || i, blob_id FROM registry_files CROSS JOIN \
         (WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 8000) \
         SELECT i FROM n) AS numbers";
    h.forge.forge.db.execute(sql!(copy)).await.unwrap();
    let mut first = h.get("admin", STATS).await;
    assert_eq!(
        first["logical_bytes"], 80_010,
        "missing figures are waited for"
    );
    assert!(first["measured_at"].is_null());

    h.publish("alice lib 2", json!({})).await;
    let stored = h.get("admin", STATS).await;
    assert!(stored["measured_at"].is_string());
    first["measured_at"] = stored["measured_at"].clone();
    assert_eq!(stored, first);

    let minute = Duration::from_secs(60);
    for (version, total) in [("alice lib 3", 80_020), ("alice lib 4", 80_030)] {
        h.clock.advance(10 * minute);
        let old = h.get("admin", STATS).await;
        assert_eq!(old["logical_bytes"], total - 10);
        h.forge.run_jobs().await;
        let new = h.get("admin", STATS).await;
        assert_eq!(new["logical_bytes"], total);
        assert!(new["measured_at"].as_str() > old["measured_at"].as_str());
        h.publish(version, json!({})).await;
    }
    h.clock.advance(7 * 60 * minute);
    h.forge.run_jobs().await;
    assert_eq!(h.get("admin", STATS).await["logical_bytes"], 80_040);
}

#[tokio::test]
async fn the_cache_of_a_remote_is_counted_by_its_type() {
    let h = Harness::start().await;
    let (upstreams, alice) = (&h.server.upstreams, Viewer::with_password(h.alice.clone()));
    let definition = Definition {
        name: "remote".to_owned(),
        package_type: "demo".to_owned(),
        visibility: Visibility::Public,
        settings: Settings::Remote(RemoteSettings {
            url: format!("http://{}/api/v1", h.forge.address),
            ..RemoteSettings::default()
        }),
        password: None,
    };
    let access = h.server.registry.open_owner(&alice, "alice").await.unwrap();
    let named = upstreams.save(&access, None, definition).await.unwrap();
    let remote = upstreams.remotes(&named).await.unwrap().remove(0);
    let cached = Box::pin(upstreams.fetch(&remote, &Fetch::index("version"))).await;
    let size = cached.unwrap().unwrap().blob.size;
    let stats = h.get("admin", STATS).await;
    assert_eq!(
        [
            &stats["remote_cache_bytes"],
            &stats["types"]["demo"]["remote_cache_bytes"],
            &stats["logical_bytes"]
        ],
        [size, size, 0]
    );
}

#[tokio::test]
async fn collecting_runs_the_jobs_before_their_time_and_a_dry_run_does_not() {
    let h = Harness::start().await;
    // The jobs run on the minute, so every period below ends between two of their runs.
    let second = Duration::from_secs(1);
    h.pass(30 * second).await;
    h.publish("alice lib 1", json!({})).await;
    h.publish("alice lib 2", json!({"files": {"other": "abc"}}))
        .await;
    h.call("alice", "DELETE /packages/alice/demo/lib/2", 204)
        .await;
    let dry_run = async || {
        h.call("admin", &format!("{COLLECT}?dry_run=true"), 200)
            .await
            .json()
    };
    assert_eq!(dry_run().await["due"]["versions"], 0);

    h.pass(7 * DAY - second).await;
    h.pass(second).await;
    let counted = dry_run().await;
    assert_eq!(
        (&counted["due"]["versions"], &counted["jobs"]),
        (&json!(1), &json!([]))
    );
    h.forge.run_jobs().await;
    assert_eq!(h.get("admin", STATS).await["logical_bytes"], 13);

    let started = h.call("admin", COLLECT, 202).await.json();
    assert_eq!(
        started["jobs"],
        json!(["registry.purge", "registry.expire_cache", "blob.collect"])
    );
    h.forge.run_jobs().await;
    assert_eq!(h.get("admin", STATS).await["logical_bytes"], 10);
    assert_eq!(dry_run().await["due"]["waiting_blob_bytes"], 3);

    h.pass(DAY / 24 - second).await;
    h.pass(second).await;
    assert_eq!(
        h.call("admin", COLLECT, 202).await.json()["due"]["blob_bytes"],
        3
    );
    h.forge.run_jobs().await;
    assert_eq!(dry_run().await["due"]["blobs"], 0);
}

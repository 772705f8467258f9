//! The space of owners and packages, the space that a removal frees, and getting it back.

use std::time::Duration;

use frontend_core::time::rfc3339;
use platform_blobs::{Expected, Reference, WriteOptions};
use platform_db::{Batch, sql};
use platform_testkit::Browser;
use registry_core::{RemovalSet, VersionId};
use serde_json::{Value, json};

use crate::registry_management::harness::{DAY, Harness};

const TOTAL: &str = "/registry/space/alice";
const PACKAGES: &str = "/registry/space/alice/packages";
const OWNERS: &str = "/registry/storage/owners";
const PURGE: &str = "POST /registry/storage/owners/alice/purge";
const PAGE: &str = "/alice/-/package-storage";

/// Publishes files whose names are their sizes. Those of one size have the same content.
async fn publish(h: &Harness, version: &str, sizes: &[usize]) {
    let files = sizes.iter().map(|it| (it.to_string(), "x".repeat(*it)));
    h.publish(version, json!({"files": Value::from_iter(files)}))
        .await;
}

/// Gives alice two packages, which share 20 bytes. The versions of `lib` share 100.
async fn start() -> Harness {
    let h = Harness::start().await;
    publish(&h, "alice lib 1", &[100, 1]).await;
    publish(&h, "alice lib 2", &[100, 2, 20]).await;
    publish(&h, "alice app 1", &[20, 40]).await;
    h
}

/// Returns each row of a list as `NAME SIZE UNIQUE DELETED`.
async fn rows(h: &Harness, user: &str, path: &str) -> Vec<String> {
    let row = |it: &Value| {
        let (size, unique, deleted) = (&it["size"], &it["unique_size"], &it["deleted_size"]);
        format!("{} {size} {unique} {deleted}", it["name"].as_str().unwrap())
    };
    let list = h.get(user, path).await;
    list.as_array().unwrap().iter().map(row).collect()
}

async fn id_of(h: &Harness, name: &str, version: &str) -> VersionId {
    let select = "SELECT v.id FROM registry_versions v JOIN registry_packages p ON p.id = v.package_id \
         WHERE p.owner_id = $1 AND p.name = $2 AND v.version = $3";
    let query = sql!(select, h.alice.id, name, version);
    h.server.registry.db.fetch_one(query).await.unwrap()
}

/// Returns the bytes that removing versions of alice frees, and those of them that others hold.
async fn freed(h: &Harness, mut set: RemovalSet, versions: &[(&str, &str)]) -> (u64, u64) {
    for (name, version) in versions {
        set.add_versions([id_of(h, name, version).await]);
    }
    let freed = h.server.registry.freed_bytes(h.alice.id, &set).await;
    freed.map(|it| (it.bytes, it.held_elsewhere)).unwrap()
}

async fn count(h: &Harness, rows: &str) -> u64 {
    let query = sql!(format!("SELECT count(*) FROM {rows}"));
    h.server.registry.db.fetch_one(query).await.unwrap()
}

#[tokio::test]
async fn shared_files_count_once_and_an_owner_learns_nothing_of_others() {
    let h = start().await;
    let before = (h.get("alice", TOTAL).await, h.get("alice", PACKAGES).await);
    publish(&h, "bob copy 1", &[40]).await;
    let after = (h.get("alice", TOTAL).await, h.get("alice", PACKAGES).await);
    assert_eq!(after, before);
    let total = json!({"name": "alice", "size": 163, "deleted_size": 0, "last_used_at": null, "measured_at": null});
    assert_eq!(after.0, total);
    assert_eq!(
        rows(&h, "alice", PACKAGES).await,
        ["lib 123 103 0", "app 60 40 0"]
    );
    assert_eq!(
        rows(&h, "admin", OWNERS).await,
        ["alice 163 123 0", "bob 40 0 0"]
    );
    h.call("bob", &format!("GET {PACKAGES}"), 404).await;
    h.call("alice", &format!("GET {OWNERS}"), 403).await;

    let alice = Browser::sign_in(&h.forge, "alice").await;
    alice.page("/alice/-/packages/demo/app/1/download/40").await;
    h.call("alice", "DELETE /packages/alice/demo/lib/2", 204)
        .await;
    assert_eq!(
        rows(&h, "alice", PACKAGES).await,
        ["lib 101 101 2", "app 60 60 0"]
    );
    let total = h.get("alice", TOTAL).await;
    assert_eq!([&total["size"], &total["deleted_size"]], [161, 2]);
    assert_eq!(total["last_used_at"], rfc3339(h.server.registry.db.now()));
    for (query, expected) in [
        ("sort=name", "app lib"),
        ("sort=size&order=asc", "app lib"),
        ("sort=unique_size", "lib app"),
        ("sort=deleted_size", "lib app"),
        ("sort=last_used", "app lib"),
        ("sort=last_used&order=asc", "lib app"),
        ("type=container", ""),
    ] {
        let path = format!("{PACKAGES}?{query}");
        assert_eq!(h.listed("alice", &path, "name").await, expected, "{query}");
    }
    h.call("alice", &format!("GET {PACKAGES}?sort=weight"), 422)
        .await;
    let unsorted = h
        .call("alice", "GET /registry/packages?sort=size", 422)
        .await;
    assert!(unsorted.text().contains("/registry/space/"));

    let page = alice.page(&format!("{PAGE}?sort=last_used")).await;
    let position = |name: &str| page.find(&format!("/packages/demo/{name}\"")).unwrap();
    assert!(position("app") < position("lib"));
    assert!(page.contains("161 B") && !page.contains("/purge"), "{page}");
    let admin = Browser::sign_in(&h.forge, "admin").await;
    assert!(admin.page("/-/admin/package-storage").await.contains(PAGE));
}

#[tokio::test]
async fn a_removal_frees_only_what_no_other_live_version_has() {
    let h = start().await;
    publish(&h, "bob copy 1", &[40]).await;
    let all = [("lib", "1"), ("lib", "2"), ("app", "1")];
    for (length, expected) in [(0, (0, 0)), (1, (1, 0)), (2, (103, 0)), (3, (163, 40))] {
        let versions = &all[..length];
        assert_eq!(freed(&h, RemovalSet::default(), versions).await, expected);
    }
    let mut files = RemovalSet::default();
    files.add_files(id_of(&h, "lib", "2").await, &["100".to_owned()]);
    assert_eq!(freed(&h, files, &all[..1]).await, (101, 0));

    h.call("alice", "DELETE /packages/alice/demo/lib/1", 204)
        .await;
    assert_eq!(freed(&h, RemovalSet::default(), &all[..2]).await, (102, 0));
}

#[tokio::test]
async fn a_large_owner_is_measured_by_a_job_and_says_when() {
    let h = Harness::start().await;
    publish(&h, "alice lib 1", &[10]).await;
    let numbers = "CROSS JOIN (WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 8000) \
         SELECT i FROM n) AS numbers";
    let copies = [
        "INSERT INTO registry_blobs (id, owner_id, type, name_key, domain, size, sha256) \
         SELECT 'copy' || i, owner_id, type, name_key, domain, size, \
         substr('0123456789abcdef', i % 16 + 1, 1) || (10000000 + i) || substr(sha256, 10) FROM registry_blobs",
        "INSERT INTO registry_files (id, version_id, name, blob_id) \
         SELECT i, version_id, 'copy' || i, 'copy' || i FROM registry_files",
    ];
    let copies = Vec::from(copies.map(|it| sql!(format!("{it} {numbers}"))));
    h.server.registry.db.execute(copies).await.unwrap();
    let lib = [("lib", "1")];
    assert_eq!(freed(&h, RemovalSet::default(), &lib).await, (80_010, 0));

    publish(&h, "alice app 1", &[10]).await;
    h.call("alice", &format!("GET {PACKAGES}"), 202).await;
    h.call("admin", &format!("GET {OWNERS}"), 202).await;
    h.forge.run_jobs().await;
    assert_eq!(rows(&h, "admin", OWNERS).await, ["alice 80010 80010 0"]);
    assert!(h.get("alice", TOTAL).await["measured_at"].is_string());

    h.call("alice", "DELETE /packages/alice/demo/app/1", 204)
        .await;
    let old = rows(&h, "alice", PACKAGES).await;
    assert_eq!(old, ["lib 80010 80000 0", "app 10 0 0"]);
    h.pass(Duration::from_secs(600)).await;
    h.get("alice", PACKAGES).await;
    h.forge.run_jobs().await;
    let new = rows(&h, "alice", PACKAGES).await;
    assert_eq!(new, ["lib 80010 80010 0", "app 0 0 0"]);
}

#[tokio::test]
async fn a_purge_frees_its_selection_at_once_and_the_rest_stays_restorable() {
    let h = start().await;
    publish(&h, "alice lib 3", &[3]).await;
    publish(&h, "bob lib 1", &[4]).await;
    h.call("alice", "DELETE /packages/alice/demo/lib/1", 204)
        .await;
    h.pass(DAY).await;
    for version in ["alice/demo/lib/2", "alice/demo/app/1", "bob/demo/lib/1"] {
        h.call("admin", &format!("DELETE /packages/{version}"), 204)
            .await;
    }
    let since = rfc3339(h.server.registry.db.now());
    let options = json!({"type": "sample", "name": "lib", "since": since});
    h.send("alice", PURGE, options.clone(), 403).await;
    for bad in [
        json!({"package": "lib"}),
        json!({"name": "lib"}),
        json!({"type": "unknown"}),
        json!({"since": "yesterday"}),
    ] {
        h.send("admin", PURGE, bad, 422).await;
    }
    let state = &h.server.registry.state;
    let write = WriteOptions::new(state.dedup_domain("bob"));
    let (store, expected) = (&state.forge.blobs, Expected::default());
    let upload = store
        .put_bytes(&write, &expected, "in progress".into())
        .await
        .unwrap();
    let (blobs, step) = (count(&h, "blobs").await, Duration::from_secs(61));
    let started = h.send("admin", PURGE, options, 202).await.json();
    assert_eq!(started, json!({"packages": 0, "versions": 1}));
    h.pass(step).await;
    assert_eq!(count(&h, "blobs").await, blobs - 1);
    assert!(h.nodes.erasures.lock().unwrap().is_empty());
    h.pass(step).await;
    h.pass(step).await;
    let erasures = h.nodes.erasures.lock().unwrap().clone();
    assert_eq!(erasures, [erasures[0]; 2], "one erasure is polled twice");
    assert_eq!(count(&h, "jobs WHERE name = 'registry.reclaim'").await, 0);
    let holder = Reference::new("test", 1);
    store.commit(&upload, &holder, Batch::new()).await.unwrap();

    // The form covers only what was deleted when its page was shown.
    let admin = Browser::sign_in(&h.forge, "admin").await;
    let of_run = admin.page(&format!("{PAGE}/purge?retention_run=7")).await;
    assert!(of_run.contains(">0 deleted versions") && of_run.contains("retention_run=7"));
    let page = admin
        .page(&format!("{PAGE}/purge?type=demo&name=lib"))
        .await;
    assert!(page.contains("1 deleted version or tag"), "{page}");
    let form = page.split(&format!("action=\"{PAGE}")).nth(1).unwrap();
    let action = form.split('"').next().unwrap().replace("&amp;", "&");
    h.pass(step).await;
    h.call("alice", "DELETE /packages/alice/demo/lib/3", 204)
        .await;
    let response = admin.post(&format!("{PAGE}{action}"), &[]).await;
    assert_eq!(response.status, 303);
    h.forge.run_jobs().await;
    for (version, status) in [
        ("alice/demo/lib/1", 404),
        ("alice/demo/lib/2", 404),
        ("alice/demo/lib/3", 204),
        ("alice/demo/app/1", 204),
        ("bob/demo/lib/1", 204),
    ] {
        let (package, version) = version.rsplit_once('/').unwrap();
        let line = format!("POST /packages/{package}/-/deleted/{version}/restore");
        h.call("admin", &line, status).await;
    }
    let events = "audit_events WHERE action = 'package.purge_deleted'";
    assert_eq!(count(&h, events).await, 2);
}

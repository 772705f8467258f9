//! The gauges and call metrics, on data that the real features store.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ci_testkit::Harness;
use domain::Viewer;
use platform_db::{Db, sql};
use platform_testkit::api;
use prometheus_client::registry::Registry;
use registry_core::{FileContent, NewVersion, PackageKey, RegistryModule};
use reporting_monitoring::{Activity, Inventory, MeasuredStorage, PackageNames};
use runtime::Runtime;
use storage_node_api::metadata::{Batch, ExecuteError, Executed, QueryError, Rows, Statement};
use storage_node_api::{Metadata, ReadPoint};
use storage_node_memory::MemoryStorage;

const DAY: u64 = 24 * 3600;

/// Starts a forge with CI, the registry and the private repository `alice/app`.
async fn start() -> Harness {
    Harness::start(
        |_| {},
        |engine| {
            let registry = registry_core::Registry::new(&engine.state, Default::default());
            vec![Box::new(RegistryModule::new(&registry))]
        },
    )
    .await
}

async fn pass(harness: &Harness, seconds: u64) {
    // A job that is still running would time out when the clock jumps.
    harness.forge.run_jobs().await;
    harness.clock.advance(Duration::from_secs(seconds));
}

/// Returns the samples whose names begin with `prefix`, sorted.
fn samples(registry: &Registry, prefix: &str) -> Vec<String> {
    let mut text = String::new();
    prometheus_client::encoding::text::encode(&mut text, registry).unwrap();
    let lines = text.lines().filter_map(|line| line.strip_prefix(prefix));
    let mut lines: Vec<String> = lines.map(str::to_owned).collect();
    lines.sort();
    lines
}

/// Makes one pass, and returns the samples whose names begin with `prefix`.
async fn inventory(db: &Db, names: PackageNames, prefix: &str) -> Vec<String> {
    let mut registry = Registry::default();
    let inventory = Inventory::new(db, names, &mut registry);
    assert!(samples(&registry, "devflow").is_empty());
    inventory.refresh().await.unwrap();
    samples(&registry, prefix)
}

/// Publishes a generic package of alice, and downloads it.
async fn publish(harness: &Harness, name: &str, visibility: &str, downloads: u32) {
    let registry = registry_core::Registry::new(&harness.engine.state, Default::default());
    let key = PackageKey {
        owner: "alice".into(),
        package_type: "generic".into(),
        name: name.into(),
    };
    let alice = Viewer::with_password(harness.alice.clone());
    let new = NewVersion {
        name: "1".into(),
        files: vec![("file".into(), FileContent::Inline("content".into()))],
        ..NewVersion::default()
    };
    let target = registry.open(&alice, key.clone()).await.unwrap();
    Box::pin(registry.publish(target, &new)).await.unwrap();
    let found = registry.find_download(&key, "1", "file").await.unwrap();
    let download = registry.read(&alice, found.unwrap()).await.unwrap();
    (0..downloads).for_each(|_| registry.count_download(&download));
    registry.flush_downloads().await;
    let set = "UPDATE registry_packages SET visibility = $1 WHERE name = $2";
    let db = &harness.engine.db;
    db.execute(sql!(set, visibility, name)).await.unwrap();
}

#[tokio::test]
async fn popular_packages_are_recent_few_and_public_unless_a_token_protects_them() {
    const POPULAR: &str = "devflow_registry_popular_downloads{package_type=\"generic\",package=";
    let harness = start().await;
    let db = &harness.engine.db;
    publish(&harness, "old", "public", 500).await;
    pass(&harness, 7 * DAY).await;
    publish(&harness, "secret", "private", 90).await;
    publish(&harness, "staff", "internal", 80).await;
    publish(&harness, "open", "public", 70).await;
    assert_eq!(
        inventory(db, PackageNames::Public, POPULAR).await,
        ["\"alice/open\"} 70"]
    );
    for downloads in 1..=9 {
        publish(&harness, &format!("p{downloads}"), "private", downloads).await;
    }
    let all = inventory(db, PackageNames::All, POPULAR).await;
    assert_eq!(all.len(), 10, "{all:?}");
    assert_eq!(all[1], "\"alice/p3\"} 3");
    assert_eq!(all[8], "\"alice/secret\"} 90");
}

#[tokio::test]
async fn package_sizes_add_up_over_several_ranges() {
    let harness = start().await;
    let (db, owner) = (&harness.engine.db, harness.alice.id.0);
    for hundred in 0..45 {
        let row = |index: usize| {
            let package_type = ["npm", "cargo"][index % 2];
            format!("('{hundred}-{index}', {owner}, '{package_type}', 'p', 0, {index}, '')")
        };
        let rows = Vec::from_iter((0..100).map(row)).join(", ");
        let columns = "id, owner_id, type, name_key, domain, size, sha256";
        let insert = format!("INSERT INTO registry_blobs ({columns}) VALUES {rows}");
        db.execute(sql!(insert)).await.unwrap();
    }
    assert_eq!(
        inventory(db, PackageNames::Public, "devflow_registry_stored_bytes").await,
        [
            "{package_type=\"cargo\"} 112500",
            "{package_type=\"npm\"} 110250"
        ]
    );
}

#[tokio::test]
async fn repositories_are_measured_and_stop_being_active() {
    let harness = start().await;
    let db = &harness.engine.db;
    harness
        .push("alice/app", "main", &[("README.md", "app")])
        .await;
    let pushed = sql!("UPDATE repositories SET pushed = $1", db.now());
    db.execute(pushed).await.unwrap();
    pass(&harness, 2 * DAY).await;
    assert_eq!(
        inventory(db, PackageNames::Public, "devflow_repositories{pushed=").await,
        ["\"1d\"} 0", "\"7d\"} 1", "\"any\"} 1"]
    );
    let quotas = &harness.engine.state.forge.quotas;
    quotas.refresh_old_sizes().await.unwrap();
    let git: i64 = (db.fetch_one(sql!("SELECT git_bytes FROM repository_sizes")))
        .await
        .unwrap();
    assert!(git > 0);
    assert_eq!(
        inventory(db, PackageNames::Public, "devflow_repository_bytes{kind=").await,
        [format!("\"git\"}} {git}"), "\"lfs\"} 0".to_owned()]
    );
}

#[tokio::test]
async fn the_queue_ages_and_audit_events_leave_their_window() {
    const DELETED: &str = "devflow_audit_recent_events{action=\"repository.delete\"} ";
    let harness = start().await;
    let mut registry = Registry::default();
    let activity = Activity::new(&harness.engine.db, &mut registry);
    let workflow = "on: push\njobs:\n  main: {runs-on: linux, steps: [{run: make}]}";
    let run = harness.run(workflow).await;
    pass(&harness, 120).await;
    activity.refresh().await.unwrap();
    assert_eq!(samples(&registry, "ci_queue_oldest_seconds "), ["120"]);
    assert_eq!(samples(&registry, DELETED), ["0"]);

    harness.take(&run, "main").await;
    api::call(&harness.forge, "alice", "DELETE /repos/alice/app", 204).await;
    activity.refresh().await.unwrap();
    assert_eq!(samples(&registry, "ci_queue_oldest_seconds "), ["0"]);
    assert_eq!(samples(&registry, DELETED), ["1"]);
    pass(&harness, 16 * 60).await;
    activity.refresh().await.unwrap();
    assert_eq!(samples(&registry, DELETED), ["0"]);
    assert_eq!(samples(&registry, "devflow_database_up "), ["1"]);
}

/// A database that cannot be reached for queries, and refuses every batch as too large.
#[derive(Debug)]
struct Unreachable;

#[async_trait]
impl Metadata for Unreachable {
    async fn query(&self, _: ReadPoint, _: Statement) -> Result<Rows, QueryError> {
        Err(QueryError::Unavailable)
    }

    async fn execute(&self, _: Batch) -> Result<Executed, ExecuteError> {
        Err(ExecuteError::TooLarge)
    }
}

#[tokio::test]
async fn an_unreachable_database_is_down_and_a_refusal_is_no_error() {
    let (runtime, mut registry) = (Runtime::real(), Registry::default());
    let storage = Arc::new(MemoryStorage::with_metadata(Arc::new(Unreachable)));
    let storage = MeasuredStorage::new(storage, &runtime.clock, &mut registry);
    let db = Db::new(Arc::new(storage), runtime);
    Activity::new(&db, &mut registry).refresh().await.unwrap();
    db.execute(sql!("DELETE FROM users")).await.unwrap_err();
    assert_eq!(samples(&registry, "devflow_database_up "), ["0"]);
    assert_eq!(
        samples(&registry, "devflow_database_errors_total{operation="),
        ["\"execute\"} 0", "\"query\"} 1"]
    );
    assert_eq!(
        samples(&registry, "devflow_database_seconds_count{operation="),
        ["\"execute\"} 1", "\"query\"} 1"]
    );
}

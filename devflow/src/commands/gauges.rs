//! Gauges of a process's disk, certificate and node, and the tasks that refresh a frontend's gauges.

use std::sync::Arc;
use std::time::Duration;

use frontend::AppState;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use reporting_monitoring::{Activity, Inventory, PackageNames};
use runtime::{Runtime, run_blocking};
use storage_node_api::node::Node;
use storage_node_server::StorageNode;

use super::identity;
use crate::config::Config;

const INTERVAL: Duration = Duration::from_secs(15);

fn register(registry: &mut Registry, name: &str, help: &str, value: u64) -> Gauge {
    let gauge = Gauge::default();
    gauge.set(value.cast_signed());
    registry.register(name, help, gauge.clone());
    gauge
}

/// Reports the file system of the data directory, and when the cluster certificate in it expires.
pub(super) fn watch_directory(
    config: &Config,
    runtime: &Runtime,
    registry: &mut Registry,
) -> anyhow::Result<()> {
    if identity::directory(&config.data).exists() {
        let (identity, _) = identity::load(&config.data)?;
        let expires = identity::expiry(&identity, runtime.clock.now())?.seconds();
        let help = "Unix time at which the cluster certificate of this process expires";
        register(registry, "devflow_identity_expires_seconds", help, expires);
    }
    let data = config.data.clone();
    let measure = move || {
        let disk = rustix::fs::statvfs(&data);
        disk.map(|disk| [disk.f_blocks, disk.f_bavail].map(|blocks| blocks * disk.f_frsize))
    };
    let [size, available] = measure()?;
    let help = "Size of the data directory's file system";
    let size = register(registry, "devflow_disk_size_bytes", help, size);
    let help = "Free space on the data directory's file system";
    let available = register(registry, "devflow_disk_available_bytes", help, available);
    let own = runtime.clone();
    let refresh = async move {
        loop {
            own.clock.sleep(INTERVAL).await;
            if let Ok(Ok(bytes)) = run_blocking(&*own.tasks, "statvfs", measure.clone()).await {
                size.set(bytes[0].cast_signed());
                available.set(bytes[1].cast_signed());
            }
        }
    };
    runtime.tasks.spawn("disk gauges", Box::pin(refresh));
    Ok(())
}

/// Reports the size of a node's content, the lag of its replicas, and the settings that alerts need.
pub(super) fn watch_node(
    node: &Arc<StorageNode>,
    config: &Config,
    runtime: &Runtime,
    registry: &mut Registry,
) {
    let help = "Free space below which the node refuses writes";
    let reserve = config.node.reserve_bytes;
    register(registry, "devflow_disk_reserve_bytes", help, reserve);
    let (help, has_cold) = (
        "1 if the node has a cold store",
        !config.node.cold.url.is_empty(),
    );
    register(registry, "devflow_cold_configured", help, has_cold.into());
    let help = "Size of the node's chunks, after deduplication";
    let stored = register(registry, "devflow_chunks_stored_bytes", help, 0);
    let lags = Family::<[(&str, String); 1], Gauge>::default();
    let help = "Time for which a replica has failed to catch up with a quorum";
    registry.register("devflow_replica_lag_seconds", help, lags.clone());
    let (node, clock) = (Arc::downgrade(node), runtime.clock.clone());
    let refresh = async move {
        while let Some(node) = node.upgrade() {
            if let Ok(status) = node.status().await {
                stored.set(status.chunk_bytes.cast_signed());
            }
            let current = node.lags().await.unwrap_or_default();
            lags.clear();
            for (group, lag) in current {
                lags.get_or_create(&[("group", group.to_string())])
                    .set(lag.as_secs().cast_signed());
            }
            drop(node);
            clock.sleep(INTERVAL).await;
        }
    };
    runtime.tasks.spawn("node gauges", Box::pin(refresh));
}

/// Registers the gauges that come from SQL. The returned future refreshes them, and needs the schema.
pub(super) fn from_database(
    state: &AppState,
    config: &Config,
    registry: &mut Registry,
) -> anyhow::Result<impl Future<Output = ()> + use<>> {
    let names = match config.metrics.read_token()? {
        Some(_) => PackageNames::All,
        None => PackageNames::Public,
    };
    let activity = Activity::new(&state.forge.db, registry);
    let inventory = Inventory::new(&state.forge.db, names, registry);
    Ok(async move {
        tokio::join!(activity.run(), inventory.run());
    })
}

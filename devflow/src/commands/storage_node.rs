//! `devflow storage-node`: one node of a cluster.

use std::future::ready;
use std::sync::Arc;

use frontend::MetricsAccess;
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_server::directory::DataDirectory;
use storage_node_server::member::{self, Member};

use super::alone::stores;
use super::cluster::warn_if_unresolved;
use super::gauges::{watch_directory, watch_node};
use super::sockets::bind_optional;
use super::{block_on, identity, probes, rebuild, stop_signal};
use crate::cli::NodeArguments;
use crate::config::Config;
use crate::telemetry;

/// Runs the node until asked to stop.
pub(crate) fn run(arguments: &NodeArguments) -> anyhow::Result<()> {
    let config = Config::load(&arguments.common, None)?;
    telemetry::start(&config, "storage-node")?;
    block_on(serve(config, arguments))
}

async fn serve(config: Config, arguments: &NodeArguments) -> anyhow::Result<()> {
    let node_config = config.node.clone().validate()?;
    let mut part = identity::node_part(&config.data)?;
    warn_if_unresolved(&arguments.seed);
    part.choice = config.storage.bulk;
    part.seeds
        .extend(arguments.seed.iter().map(ToString::to_string));
    let directory = DataDirectory::open(&config.data)?;
    if arguments.rebuild {
        rebuild::set_aside(&directory)?;
    }
    let token = config.metrics.read_token()?;
    let http = bind_optional(arguments.http.as_ref(), "HTTP").await?;
    let metrics = arguments
        .metrics
        .as_ref()
        .or(config.metrics.address.as_ref());
    let metrics = bind_optional(metrics, "metrics").await?;
    let runtime = Runtime::real();
    identity::check_certificate(&part.identity, runtime.clock.now())?;
    let mut registry = Registry::default();
    let stores = stores(&config, &directory)?;
    let member = member::run(&part, stores, &node_config, runtime.clone(), &mut registry).await?;
    let Member {
        node,
        service,
        addresses,
    } = member;
    let stop = stop_signal()?;
    announce!(
        "listening on https://{} for control and raft",
        addresses.control
    );
    announce!("listening on tls://{} for bulk", addresses.bulk);
    watch_directory(&config, &runtime, &mut registry)?;
    watch_node(&node, &config, &runtime, &mut registry);
    let mut metrics_routes = MetricsAccess::from(token.as_deref()).routes(Arc::new(registry));
    if let Some(listener) = http {
        announce!("listening on http://{}", listener.local_addr()?);
        let ready = node.clone();
        let mut routes = probes::routes(move || ready.is_ready());
        if metrics.is_none() {
            routes = routes.merge(std::mem::take(&mut metrics_routes));
        }
        probes::spawn(&runtime, listener, routes);
    }
    if let Some(listener) = metrics {
        announce!("listening on http://{} for metrics", listener.local_addr()?);
        probes::spawn(&runtime, listener, metrics_routes);
    }
    let (clock, known) = (runtime.clock.clone(), node.clone());
    let newest = move || ready(known.current_map().map(|map| (*map).clone()));
    let follow = identity::follow_nodes(config.data.clone(), clock, newest);
    runtime
        .tasks
        .spawn("note the cluster's nodes", Box::pin(follow));
    let ended = tokio::select! {
        () = stop => None,
        reason = node.ended() => Some(reason),
    };
    service.stop(&runtime).await;
    node.shutdown().await;
    match ended {
        Some(reason) => Err(anyhow::Error::msg(reason)),
        None => Ok(()),
    }
}

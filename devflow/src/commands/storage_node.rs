//! `devflow storage-node`: one node of a cluster.

use std::future::ready;
use std::sync::Arc;

use frontend::MetricsAccess;
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_server::directory::DataDirectory;
use storage_node_server::member::{self, Member, Part};

use super::alone::stores;
use super::cluster::warn_if_unresolved;
use super::gauges::{watch_directory, watch_node};
use super::runner::shutdown_token;
use super::sockets::bind_optional;
use super::{block_on, formation, identity, location, probes, rebuild};
use crate::cli::NodeArguments;
use crate::config::Config;
use crate::telemetry;

/// Runs the node until asked to stop.
pub(crate) fn run(arguments: &NodeArguments) -> anyhow::Result<()> {
    let mut config = Config::load(&arguments.common, None)?;
    config.cluster.advertise = arguments.advertise.clone().or(config.cluster.advertise);
    telemetry::start(&config, "storage-node")?;
    block_on(serve(config, arguments))
}

/// Locks the data directory and returns the node's part in the cluster, for which it may have to wait.
async fn enter(
    config: &Config,
    arguments: &NodeArguments,
    runtime: &Runtime,
) -> anyhow::Result<(DataDirectory, Part)> {
    let (directory, mut part) = if config.cluster.is_set() {
        let directory = DataDirectory::open(&config.data)?;
        (directory, formation::prepare_node(config, runtime).await?)
    } else {
        let part = identity::node_part(&config.data)?;
        (DataDirectory::open(&config.data)?, part)
    };
    warn_if_unresolved(&arguments.seed);
    part.choice = config.storage.bulk;
    part.seeds
        .extend(arguments.seed.iter().map(ToString::to_string));
    if arguments.rebuild {
        rebuild::set_aside(&directory)?;
    }
    Ok((directory, part))
}

async fn serve(config: Config, arguments: &NodeArguments) -> anyhow::Result<()> {
    let node_config = config.node.clone().validate()?;
    let (runtime, shutdown) = (Runtime::real(), shutdown_token(arguments.attached)?);
    let entered = Box::pin(enter(&config, arguments, &runtime));
    let Some((directory, part)) = shutdown.run_until_cancelled(entered).await.transpose()? else {
        return Ok(());
    };
    let token = config.metrics.read_token()?;
    let http = bind_optional(arguments.http.as_ref(), "HTTP").await?;
    let metrics = arguments
        .metrics
        .as_ref()
        .or(config.metrics.address.as_ref());
    let metrics = bind_optional(metrics, "metrics").await?;
    identity::check_certificate(&part.identity, runtime.clock.now())?;
    let node_config = node_config.with_location(location::of_node(&config, Some(&part.identity)));
    let mut registry = Registry::default();
    let stores = stores(&config, &directory)?;
    let member = member::run(&part, stores, &node_config, runtime.clone(), &mut registry);
    let Some(member) = shutdown.run_until_cancelled(Box::pin(member)).await else {
        return Ok(());
    };
    let Member {
        node,
        service,
        addresses,
    } = member?;
    announce!(
        "listening on https://{} for control and raft",
        addresses.control
    );
    announce!("listening on tls://{} for bulk", addresses.bulk);
    watch_directory(&config, &runtime, &mut registry)?;
    watch_node(&node, &config, &runtime, &mut registry);
    let mut metrics_routes = MetricsAccess::from(token.as_deref()).routes(Arc::new(registry), None);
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
    runtime.tasks.spawn(
        "save the addresses of the cluster's nodes",
        Box::pin(follow),
    );
    let ended = tokio::select! {
        () = shutdown.cancelled() => None,
        reason = node.ended() => Some(reason),
    };
    service.stop(&runtime).await;
    node.shutdown().await;
    match ended {
        Some(reason) => Err(anyhow::Error::msg(reason)),
        None => Ok(()),
    }
}

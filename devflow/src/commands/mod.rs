//! One file per subcommand.

mod access;
pub(crate) mod admin;
mod alone;
mod attached_runner;
pub(crate) mod bench;
pub(crate) mod cluster;
mod cluster_demo;
mod cluster_source;
mod collect;
pub(crate) mod convert;
mod database;
pub(crate) mod demo;
pub(crate) mod doctor;
mod formation;
pub(crate) mod frontend;
mod gauges;
pub(crate) mod git;
mod grow;
mod health;
mod holders;
mod holds;
mod identity;
pub(crate) mod import;
mod location;
pub(crate) mod manuals;
mod node;
mod policy;
mod probes;
mod progress;
pub(crate) mod proxy;
pub(crate) mod purge;
mod rebuild;
mod rest_client;
pub(crate) mod review;
pub(crate) mod runner;
mod sandbox;
pub(crate) mod scan;
mod scrub;
pub(crate) mod serve;
mod slots;
mod sockets;
mod startup;
mod status;
pub(crate) mod storage_node;
mod threads;
mod upgrade;
mod verdict;
mod verify;

use std::future::Future;

use anyhow::Context;
use tokio::signal::unix::{SignalKind, signal};

use self::threads::block_on;

/// Returns a future that ends with the first SIGTERM or SIGINT after this call. Call it before
/// announcing a listener, so that an immediate signal still causes a clean shutdown.
fn stop_signal() -> anyhow::Result<impl Future<Output = ()>> {
    let mut terminate = signal(SignalKind::terminate()).context("handle SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("handle SIGINT")?;
    Ok(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("shutting down");
    })
}

//! `devflow serve`: everything in one process.

use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_server::directory::DataDirectory;

use super::admin::request::Tier;
use super::admin::socket;
use super::alone::Alone;
use super::gauges::watch_node;
use super::sockets::Sockets;
use super::startup::Startup;
use super::{attached_runner, block_on, database, frontend, runner};
use crate::cli::ServeArguments;
use crate::config::Config;
use crate::telemetry;

/// Serves until asked to stop.
pub(crate) fn run(arguments: &ServeArguments) -> anyhow::Result<()> {
    let mut config = Config::load_forge(&arguments.common, Some(&arguments.listen))?;
    anyhow::ensure!(
        !config.cluster.is_set(),
        "the configuration has a [cluster] section: use `devflow storage-node` or `devflow frontend`"
    );
    telemetry::start(&config, "serve")?;
    block_on(async {
        if let Some(executor) = arguments.runner {
            attached_runner::configure(&mut config, &arguments.common.common, executor).await?;
        }
        Box::pin(serve(config, arguments.attached)).await
    })
}

async fn serve(mut config: Config, is_attached: bool) -> anyhow::Result<()> {
    let directory = DataDirectory::open(&config.data)?;
    let sockets = Sockets::bind(&config).await?;
    let runtime = Runtime::real();
    let mut registry = Registry::default();
    let startup = Startup::new(&runtime);
    let alone = Alone::start_waiting(&config, &directory, &startup, &mut registry).await?;
    watch_node(&alone.node, &config, &runtime, &mut registry);
    alone.storage.register_metrics(&mut registry);
    let orders = socket::listen(directory.path())?;
    let tier = Tier {
        frontend: config.frontend.clone(),
        data: config.data.clone(),
        storage: alone.storage.clone(),
        links: alone.links.clone(),
        runtime: runtime.clone(),
    };
    let answering = socket::answer(orders, tier);
    config.frontend.cache_directory = directory.below("cache")?;
    config.frontend.is_beside_node = true;
    config.frontend.blobs.reads_directly = config.node.cold.url.is_empty();
    // The directory's lock keeps other processes from SQLite, but not from PostgreSQL.
    let is_shared = alone.storage.is_on_postgres();
    let served = tokio::select! {
        served = frontend::serve(
            config,
            runner::shutdown_token(is_attached)?,
            alone.storage.clone(),
            alone.links.clone(),
            startup,
            registry,
            sockets,
        ) => served,
        reason = alone.node.ended() => Err(anyhow::Error::msg(reason)),
        error = database::moved(&alone.storage), if is_shared => Err(error),
        never = answering => match never {},
    };
    alone.node.shutdown().await;
    served
}

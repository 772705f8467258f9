//! The storage of a process that is a cluster of its own.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use objects::Objects;
use platform_postgres::ForgeStorage;
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_client::tier::{self, Client, InPlace, Links, NoPeers};
use storage_node_server::directory::DataDirectory;
use storage_node_server::node::StorageNode;
use storage_node_server::start::{
    Addresses, Alone as NoRaftPeers, Membership, Network, Stores, start,
};

use super::admin::store::environment;
use super::database;
use super::startup::Startup;
use crate::config::Config;

/// The default `storage.patience` and `storage.deadline` of a single process. It has no other node
/// to try, so giving up a slow call early would only repeat the work.
const TIMEOUTS: (Duration, Duration) = (Duration::from_secs(25), Duration::from_secs(30));

/// The stores of a data directory, and the cold one if there is to be one.
pub(super) fn stores(config: &Config, directory: &DataDirectory) -> anyhow::Result<Stores> {
    let cold = config.node.cold.client(environment())?;
    Ok(Stores {
        cold: cold.map(|cold| Arc::new(cold) as Arc<dyn Objects>),
        ..Stores::on_disk(directory)?
    })
}

/// Opens the data directory of a stopped `devflow serve`, without creating it.
pub(super) fn open_existing(data: &Path) -> anyhow::Result<DataDirectory> {
    let path = data.display();
    let state = std::fs::metadata(data.join("state"))
        .with_context(|| format!("find a forge in {path}; name its directory with --data"))?;
    // Files that root creates there would keep the service from starting.
    ensure!(
        state.uid() == rustix::process::geteuid().as_raw(),
        "{path} belongs to another system user: run this command as that user"
    );
    Ok(DataDirectory::open(data)?)
}

/// A node without peers, and a client of it.
pub(super) struct Alone<S> {
    pub(super) node: Arc<StorageNode>,
    pub(super) links: Arc<dyn Links>,
    pub(super) storage: Arc<S>,
}

impl Alone<ForgeStorage> {
    /// Starts the node and opens the forge's database.
    pub(super) async fn start(
        config: &Config,
        directory: &DataDirectory,
        runtime: Runtime,
        registry: &mut Registry,
    ) -> anyhow::Result<Self> {
        let startup = Startup::new(&runtime);
        let started = Self::start_waiting(config, directory, &startup, registry).await;
        startup.finish();
        started
    }

    /// Like [`Self::start`], with a storage that waits for the node until `startup` is finished.
    pub(super) async fn start_waiting(
        config: &Config,
        directory: &DataDirectory,
        startup: &Startup,
        registry: &mut Registry,
    ) -> anyhow::Result<Self> {
        let runtime = &startup.runtime;
        let Alone {
            node,
            links,
            storage,
        } = Alone::start_tier(config, directory, runtime.clone(), registry).await?;
        let opened = tokio::select! {
            opened = database::open(config, startup.wrap(storage), runtime) => opened,
            reason = node.ended() => Err(anyhow::Error::msg(reason)),
        };
        match opened {
            Ok(storage) => Ok(Self {
                node,
                links,
                storage,
            }),
            Err(error) => {
                node.shutdown().await;
                Err(error)
            }
        }
    }
}

impl Alone<Client> {
    /// Starts the node of a data directory that belongs to no other cluster.
    pub(super) async fn start_tier(
        config: &Config,
        directory: &DataDirectory,
        runtime: Runtime,
        registry: &mut Registry,
    ) -> anyhow::Result<Self> {
        let node_config = config.node.clone().validate()?;
        let node_config = node_config.with_location(super::location::of_node(config, None));
        let (mut storage, default) = (config.storage.clone(), tier::Config::default());
        if (storage.patience, storage.deadline) == (default.patience, default.deadline) {
            (storage.patience, storage.deadline) = TIMEOUTS;
        }
        let client_config = storage.validate()?;
        ensure!(
            !config.cluster.is_set(),
            "the configuration has a [cluster] section, but {} has not joined that cluster",
            directory.path().display()
        );
        ensure!(
            !directory.path().join("identity").exists(),
            "{} belongs to a cluster: use `devflow storage-node` or `devflow frontend`",
            directory.path().display()
        );
        let node = start(
            stores(config, directory)?,
            Membership::Founder { cluster: None },
            Network {
                peers: Arc::new(NoRaftPeers),
                links: Arc::new(NoPeers),
                background: runtime.clone(),
            },
            Addresses::default(),
            &node_config,
            runtime.clone(),
            registry,
        )
        .await?;
        let links: Arc<dyn Links> = Arc::new(InPlace::new(node.id(), node.clone()));
        let storage = Arc::new(Client::new(Arc::clone(&links), runtime, client_config));
        Ok(Self {
            node,
            links,
            storage,
        })
    }
}

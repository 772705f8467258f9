//! Opens the metadata database. Commands reach the SQL tables only through [`open`], because the
//! storage client's own SQLite is empty or outdated when the forge uses PostgreSQL.

use std::sync::Arc;

use platform_postgres::{ForgeStorage, Postgres};
use runtime::Runtime;
use storage_node_api::Storage;

use super::startup::Startup;
use super::upgrade;
use crate::config::Config;

/// Connects to the configured PostgreSQL database, if there is one.
pub(super) async fn connect(
    config: &Config,
    runtime: &Runtime,
) -> anyhow::Result<Option<Postgres>> {
    let Some(url) = config.database.read_url()? else {
        return Ok(None);
    };
    let connect = Postgres::connect(&url, config.database.connections(), runtime.clone());
    Ok(Some(Box::pin(connect).await?))
}

/// Joins the storage tier with the configured database, which must be the forge's.
pub(super) async fn open(
    config: &Config,
    tier: Arc<dyn Storage>,
    runtime: &Runtime,
) -> anyhow::Result<Arc<ForgeStorage>> {
    let postgres = connect(config, runtime).await?;
    Box::pin(upgrade::wait(config, &*tier, runtime)).await?;
    let open = ForgeStorage::open(tier, postgres, runtime.clone());
    Ok(Arc::new(Box::pin(open).await?))
}

/// Like [`open`] for a cluster's frontend, which may forward its writes and read from a standby.
pub(super) async fn open_for_frontend(
    config: &Config,
    tier: Arc<dyn Storage>,
    startup: &mut Startup,
) -> anyhow::Result<Arc<ForgeStorage>> {
    let standby = config.database.read_standby_url()?;
    let mut postgres = connect(config, &startup.runtime).await?;
    if let Some((postgres, readers)) = postgres.as_mut().zip(startup.readers.clone()) {
        postgres.forward_writes(readers);
    }
    let tier = startup.wrap(tier);
    Box::pin(upgrade::wait(config, &*tier, &startup.runtime)).await?;
    let storage = ForgeStorage::open(tier, postgres, startup.runtime.clone()).await?;
    storage.share().await;
    if let Some((url, readers)) = standby.zip(startup.readers.clone()) {
        startup.readers =
            Some(storage.use_standby(&url, config.database.read_connections, readers));
    }
    Ok(Arc::new(storage))
}

/// Returns the error that ends a server when another process begins to move the metadata.
pub(super) async fn moved(storage: &ForgeStorage) -> anyhow::Error {
    storage.moved().await;
    anyhow::anyhow!(
        "the metadata is being moved to another database: restart with that database when `devflow admin migrate-database` has finished"
    )
}

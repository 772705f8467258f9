//! `devflow admin restore SOURCE`.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use backup::Destination;
use domain::{Forge, PasswordCost, migrations};
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_api::backup::Restore;
use storage_node_api::map::Policies;
use storage_node_api::order::{Command, Reply, Request};
use storage_node_api::{Generation, RepositoryId, RequestId, Storage};
use storage_node_client::tier::{Client, Links};
use storage_node_server::directory::DataDirectory;

use super::restore_keys::RestoreKeys;
use super::restore_placement;
use super::store::{Printed, open_with, rate, totals};
use crate::cli::RestoreArguments;
use crate::commands::alone::Alone;
use crate::commands::cluster::links;
use crate::commands::policy::propose;
use crate::commands::status::newest_map;
use crate::commands::{database, formation};
use crate::config::Config;

/// A file that marks a new data directory from the start of a restore, before its storage can be marked.
const MARKER: &str = "restoring";

/// Fails if a restore into this forge is running or was interrupted.
pub(crate) async fn require_finished(
    data: &Path,
    storage: Arc<dyn Storage>,
    runtime: &Runtime,
) -> anyhow::Result<()> {
    ensure!(
        !data.join(MARKER).exists()
            && !backup::has_unfinished_restore(storage, runtime.clone()).await?,
        "a restore into this forge is unfinished: wait for `devflow admin restore`, or run it again with the same backup to resume it"
    );
    Ok(())
}

/// Brings a backup back.
pub(super) async fn restore(arguments: &RestoreArguments) -> anyhow::Result<()> {
    crate::output::ignore_errors();
    let config = Config::load_forge(&arguments.common, None)?;
    let source = open_with(&arguments.store, &config).await?;
    let runtime = Runtime::real();
    let identity = config.data.join("identity");
    if config.cluster.is_set() && !identity.exists() {
        println!("joining the cluster of cluster.nodes; this waits until it runs");
        let _lock = DataDirectory::open(&config.data)?;
        Box::pin(formation::prepare_frontend(&config, &runtime)).await?;
    }
    let limit = rate(&arguments.store, &runtime);
    let keys = RestoreKeys::find(arguments, &config, &source, limit).await?;
    if identity.exists() {
        let client_config = config.storage.clone().validate()?;
        let links = links(&config.data, &runtime)?;
        let storage = Arc::new(Client::new(
            Arc::clone(&links),
            runtime.clone(),
            client_config,
        ));
        let storage = database::open(&config, storage, &runtime).await?;
        return bring_back(arguments, &config, &source, keys, storage, links, runtime).await;
    }
    let directory = DataDirectory::open(&config.data)?;
    if !config.data.join("state").exists() {
        std::fs::write(config.data.join(MARKER), "").context("mark the restore as unfinished")?;
    }
    let mut registry = Registry::default();
    let alone = Alone::start(&config, &directory, runtime.clone(), &mut registry).await?;
    let (storage, links) = (alone.storage.clone(), Arc::clone(&alone.links));
    let done = bring_back(arguments, &config, &source, keys, storage, links, runtime).await;
    alone.node.shutdown().await;
    done
}

async fn bring_back(
    arguments: &RestoreArguments,
    config: &Config,
    source: &Destination,
    keys: RestoreKeys,
    storage: Arc<dyn Storage>,
    links: Arc<dyn Links>,
    runtime: Runtime,
) -> anyhow::Result<()> {
    let rate = rate(&arguments.store, &runtime);
    let generation = backup::generation(source, arguments.backup).await?;
    start_above(&*links, generation, &runtime).await?;
    let policies = backup::policies(source, arguments.backup).await?;
    let placement = backup::Extractor::open(source, rate.clone(), arguments.backup)
        .await?
        .placement()
        .await?
        .unwrap_or_default();
    restore_placement::check(&newest_map(&*links).await?, &policies, arguments.policies)?;
    keep_policies(&*links, policies, arguments.policies, &runtime).await?;
    let unfinished = backup::restore_content(
        storage.clone(),
        runtime.clone(),
        source,
        rate,
        arguments.backup,
        &migrations(),
        &Printed,
    )
    .await?;
    restore_placement::apply(&*links, &placement, arguments.policies, &runtime).await?;
    let forge = Forge::new(storage.clone(), runtime.clone(), PasswordCost::default());
    forge.migrate().await?;
    forge.automations.pause_for_restore().await?;
    keys.save(config)?;
    let marker = config.data.join(MARKER);
    if marker.exists() {
        // Once the storage is unmarked, the restore cannot be repeated to remove this file.
        std::fs::remove_file(marker)
            .and_then(|()| std::fs::File::open(&config.data)?.sync_all())
            .context("mark the restore as finished")?;
    }
    let restored = unfinished.finish().await?;
    super::restore_pause::finish(&forge).await?;
    let removed = remove_unnamed(&forge, storage, runtime).await?;
    // Deletions need the modules' purge steps, so they are left to the frontends.
    let reconciled = forge.repositories.reconcile_creations().await?;
    println!(
        "backup {} is back: {}",
        restored.id,
        totals(&restored.totals)
    );
    if removed > 0 {
        println!("left out {removed} repositories that were still being created during the backup");
    }
    if reconciled.finished + reconciled.undone + reconciled.failed > 0 {
        println!("unfinished repositories: {reconciled:?}");
    }
    keys.share(&forge, config).await
}

/// Raises the collector's clock above the backup's.
async fn start_above(
    links: &dyn Links,
    generation: Generation,
    runtime: &Runtime,
) -> anyhow::Result<()> {
    let map = newest_map(links).await?;
    let least = Generation(generation.0 + 1);
    if map.generation >= least {
        return Ok(());
    }
    let request = Request {
        id: RequestId::random(&*runtime.random),
        time: runtime.clock.now(),
        command: Command::Restore(Restore::Generation(least)),
    };
    match propose(links, &map, &request).await? {
        Reply::Done => {}
        Reply::Refused(refusal) => {
            bail!("cannot restore the garbage collection generation: {refusal}")
        }
        other => bail!("unexpected response from the cluster: {other:?}"),
    }
    Ok(())
}

/// Sets the backup's policies if that is wanted, and else says that they are not.
async fn keep_policies(
    links: &dyn Links,
    policies: Policies,
    wanted: bool,
    runtime: &Runtime,
) -> anyhow::Result<()> {
    let map = newest_map(links).await?;
    if policies == map.policies {
        return Ok(());
    }
    if !wanted {
        println!("the policies stay as they are here; --policies sets those of the backup");
        return Ok(());
    }
    let seen = map.epoch;
    let request = Request {
        id: RequestId::random(&*runtime.random),
        time: runtime.clock.now(),
        command: Command::SetPolicies { seen, policies },
    };
    match propose(links, &map, &request).await? {
        Reply::Done => Ok(()),
        Reply::Refused(refusal) => bail!(
            "nothing is restored, since the backup's policies do not fit this cluster: {refusal}; restore without --policies, and set them by hand"
        ),
        other => bail!("unexpected response from the cluster: {other:?}"),
    }
}

/// Deletes repositories that no row names: those made while the backup was read.
async fn remove_unnamed(
    forge: &Forge,
    storage: Arc<dyn Storage>,
    runtime: Runtime,
) -> anyhow::Result<u32> {
    let mut all: anyhow::Result<u32> = Ok(0);
    let show = async |page: Vec<RepositoryId>| {
        if let Ok(count) = &mut all {
            match forge.repositories.remove_unnamed(&page).await {
                Ok(removed) => *count += removed,
                Err(error) => all = Err(error.into()),
            }
        }
    };
    backup::all_repositories(storage, runtime, show).await?;
    all
}

//! `devflow frontend`: stateless, in front of a cluster's storage nodes.

use std::sync::Arc;
use std::time::Duration;

use frontend::{AppState, Frontend};
use frontend_core::signed_token::{Purpose, SigningKey};
use prometheus_client::registry::Registry;
use reporting_monitoring::MeasuredStorage;
use runtime::Runtime;
use storage_node_api::{DedupDomain, Storage, scope};
use storage_node_client::tier::{Client, Links, ScopedReads};
use storage_node_server::directory::DataDirectory;
use tokio_util::sync::CancellationToken;

use super::access::residency::record_assignments;
use super::admin::restore::require_finished;
use super::admin::secrets::encrypt_standalone;
use super::cluster::{routed, warn_if_unresolved};
use super::cluster_source::LinkedCluster;
use super::gauges;
use super::identity::follow_nodes;
use super::sockets::Sockets;
use super::startup::Startup;
use super::{attached_runner, block_on, database, formation, runner};
use crate::cli::FrontendArguments;
use crate::config::{AdminConfig, Config};
use crate::telemetry;

/// Serves until asked to stop, or until the cluster was recovered with loss.
pub(crate) fn run(arguments: &FrontendArguments) -> anyhow::Result<()> {
    let config = Config::load_forge(&arguments.common, Some(&arguments.listen))?;
    anyhow::ensure!(
        config.frontend.offline_reads_seconds == 0 || config.database.read_url()?.is_none(),
        "frontend.offline_reads_seconds needs the metadata in SQLite: remove it, because this frontend uses PostgreSQL"
    );
    telemetry::start(&config, "frontend")?;
    block_on(connect(config, arguments))
}

async fn connect(mut config: Config, arguments: &FrontendArguments) -> anyhow::Result<()> {
    let seeds = &arguments.seed;
    warn_if_unresolved(seeds);
    config.storage.clone().validate()?;
    let runtime = Runtime::real();
    let shutdown = runner::shutdown_token(arguments.attached)?;
    if config.cluster.is_set() {
        let _lock = DataDirectory::open(&config.data)?;
        let prepare = Box::pin(formation::prepare_frontend(&config, &runtime));
        let Some(()) = shutdown.run_until_cancelled(prepare).await.transpose()? else {
            return Ok(());
        };
    }
    let (identity, _) = super::identity::load(&config.data)?;
    config.storage.region = super::location::of_frontend(&config, &identity)?;
    config.frontend.relay_client = Some(config.operator_http_client()?);
    let client_config = config.storage.clone().validate()?;
    let mut registry = Registry::default();
    let route = (config.storage.bulk, config.storage.region.clone());
    let links = routed(&config.data, &runtime, route, seeds, &mut registry)?;
    let directory = DataDirectory::open(&config.data)?;
    let sockets = Sockets::bind(&config).await?;
    let client = Arc::new(Client::new(links.clone(), runtime.clone(), client_config));
    let offline_bound = Duration::from_secs(config.frontend.offline_reads_seconds);
    let mut startup =
        Startup::with_reads(&runtime, ScopedReads::new(client.clone(), offline_bound)).await;
    let start_scope = startup.scope.clone();
    let open = Box::pin(database::open_for_frontend(
        &config,
        client.clone(),
        &mut startup,
    ));
    let open = scope::enter(start_scope.clone(), open);
    let Some(storage) = shutdown.run_until_cancelled(open).await.transpose()? else {
        return Ok(());
    };
    storage.register_metrics(&mut registry);
    config.frontend.cache_directory = directory.below("cache")?;
    let (data, clock) = (config.data.clone(), runtime.clock.clone());
    let known: Arc<dyn Storage> = storage.clone();
    let newest = move || {
        let known = known.clone();
        async move { known.map().await.ok() }
    };
    let follow = follow_nodes(data, clock, newest);
    runtime.tasks.spawn(
        "save the addresses of the cluster's nodes",
        Box::pin(follow),
    );
    let assigned = config.frontend.domains.iter();
    let assigned = Vec::from_iter(assigned.map(|(owner, id)| (owner.clone(), DedupDomain(*id))));
    let record = Box::pin(record_assignments(assigned, &*storage, &*links, &runtime));
    let served = serve(
        config,
        shutdown,
        storage.clone(),
        links.clone(),
        startup,
        registry,
        sockets,
    );
    tokio::select! {
        served = scope::enter(start_scope, Box::pin(served)) => served,
        never = record => match never {},
        error = database::moved(&storage) => Err(error),
        () = client.recovered() => anyhow::bail!(
            "the cluster was recovered with data loss, and this frontend may have cached refs and packs that no longer exist: restart it"
        ),
    }
}

/// Brings the schema up to date, makes the first administrator, and serves
/// until asked to stop.
pub(super) async fn serve(
    mut config: Config,
    shutdown: CancellationToken,
    storage: Arc<dyn Storage>,
    links: Arc<dyn Links>,
    startup: Startup,
    mut registry: Registry,
    mut sockets: Sockets,
) -> anyhow::Result<()> {
    let runtime = startup.runtime.clone();
    // The storage tier already waits, but PostgreSQL does not.
    let storage = match config.database.read_url()? {
        Some(_) => startup.wrap(storage),
        None => storage,
    };
    let check = Box::pin(require_finished(&config.data, storage.clone(), &runtime));
    let Some(()) = shutdown.run_until_cancelled(check).await.transpose()? else {
        return Ok(());
    };
    config.frontend.mail = config.read_mail()?;
    config.frontend.keyring = config.secrets.open(&config.data)?;
    config.frontend.probe = Some(|| platform_resources::Reading {
        cpu: allocator::thread_time(),
        bytes: allocator::thread_bytes(),
    });
    config.frontend.node_reserve_bytes = config.node.reserve_bytes;
    let checked = config.frontend.clone().validate()?;
    let storage = telemetry::trace_storage(storage);
    gauges::watch_directory(&config, &runtime, &mut registry)?;
    let storage = Arc::new(MeasuredStorage::new(storage, &runtime.clock, &mut registry));
    let state = AppState::new(checked, storage.clone(), runtime, &mut registry)?;
    if let Some(readers) = &startup.readers {
        state.reads.enable(Arc::clone(readers));
    }
    let gauges = Box::pin(gauges::from_database(&state, &config, &mut registry)?);
    let holders = Arc::new(super::holders::Nodes::new(Arc::clone(&links)));
    let cluster = Arc::new(LinkedCluster::new(&state, links));
    let git = frontend_git::GitModule::new(&state);
    let mut modules = crate::modules::base(&state, &git);
    let nodes = (cluster as _, Some(holders as _));
    let (features, dispatch) = crate::modules::features(&state, &config, nodes, &modules)?;
    modules.extend(features);
    let frontend = Frontend::new(state, modules, registry, sockets.metrics_access());
    let prepare = Box::pin(async {
        sockets.migrate(&*storage, frontend.migrate()).await?;
        frontend.state().runtime.tasks.spawn("gauges", gauges);
        encrypt_standalone(frontend.forge(), &config).await?;
        make_administrator(&frontend, &config.admin).await?;
        // Its first use creates the secret, which a read scope cannot do.
        if startup.readers.is_some()
            && let Err(error) = SigningKey::of(frontend.state(), Purpose::Lfs).await
        {
            tracing::warn!(%error, "cannot load the secret that signs links and tokens");
        }
        anyhow::Ok(())
    });
    let Some(()) = shutdown.run_until_cancelled(prepare).await.transpose()? else {
        return Ok(());
    };
    let listeners = sockets.open(&frontend, &git).await?;
    let mut runner = attached_runner::start(&config, &listeners, &dispatch).await?;
    startup.finish();
    let stop = async {
        shutdown.cancelled().await;
        if let Some(runner) = &mut runner {
            attached_runner::stop(runner).await;
        }
        dispatch.close();
    };
    frontend.serve(listeners, stop).await;
    Ok(())
}

async fn make_administrator(frontend: &Frontend, admin: &AdminConfig) -> anyhow::Result<()> {
    let accounts = &frontend.forge().accounts;
    let made = accounts
        .ensure_administrator(&admin.name, admin.password.as_deref())
        .await?;
    if let Some(password) = made {
        announce!(
            "the administrator is {:?} with the password {password}",
            admin.name
        );
        announce!("it is not shown again: keep it, or change it after signing in");
    }
    Ok(())
}

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::Forge;
use domain::Live;
use git_store::{CacheError, GitStore};
use platform_blobs::BlobError;
use platform_blobs::Blobs;
use platform_blobs::limits::SHORT_GRACE;
use platform_jobs::Backlog;
use platform_resources::Scheduler;
use prometheus_client::registry::Registry;
use runtime::Runtime;
use storage_node_api::content::BeginError;
use storage_node_api::{DedupDomain, ReadPoint, Storage};

use crate::Endpoints;
use crate::admission::{Admission, Limits, RateLimits, Slots};
use crate::auth::{FailureBudget, Throttle};
use crate::config::CheckedConfig;
use crate::content_purge::UnreachablePurge;
use crate::limits::CLUSTER_GRACE;
use crate::metrics::Metrics;
use crate::reads::Reads;
use crate::signed_token::SigningSecret;
use crate::site::{SignInMethods, SiteSettings};
use crate::space::Space;

/// The services that all modules of a frontend share.
#[derive(Debug, boxed::ThreadSafe)]
pub struct AppState {
    /// The `[frontend]` settings.
    pub config: CheckedConfig,
    /// Accounts, tokens and repositories, read linearizably.
    pub forge: Forge,
    /// The same, read from the nearest replica, which may lag.
    pub stale_forge: Forge,
    /// Bounded-staleness reads for fetches, if the operator allows them.
    pub stale_fetches: Option<StaleReads>,
    /// The read scopes of requests.
    pub reads: Reads,
    /// The storage tier.
    pub storage: Arc<dyn Storage>,
    /// Time, randomness and tasks.
    pub runtime: Runtime,
    /// The frontend's own metrics.
    pub metrics: Metrics,
    /// The content of repositories.
    pub git: Arc<GitStore>,
    /// Counts failed sign-ins.
    pub throttle: Throttle,
    /// Admission control for clones, fetches and large downloads.
    pub fetches: Admission,
    /// Admission control for pushes and uploads.
    pub pushes: Admission,
    /// Admission control for all other requests.
    pub requests: Admission,
    /// The measured usage of tenants, which orders all queues.
    pub scheduler: Scheduler,
    /// The hourly request counts of clients.
    pub rate_limits: RateLimits,
    /// The free space for content, and the content that can give it back.
    pub space: Space,
    /// The backlog of the job queue, which holds back changes when it is full.
    pub backlog: Backlog,
    /// The addresses that the frontend listens on, once it serves.
    pub endpoints: OnceLock<Endpoints>,
    /// The ways to sign in besides a stored password.
    pub sign_in_methods: Live<SignInMethods>,
    /// The starter of purges, once their module exists.
    pub purges: OnceLock<Arc<dyn UnreachablePurge>>,
    pub(crate) site: Live<SiteSettings>,
    pub(crate) secret: SigningSecret,
    pub(crate) failure_budget: FailureBudget,
}

/// Reads that may lag by a bounded time.
#[derive(Debug)]
pub struct StaleReads {
    /// Resolves credentials and repository names.
    pub forge: Forge,
    /// The read point for refs.
    pub point: ReadPoint,
}

impl AppState {
    /// Opens the cache directory and registers the frontend's metrics. Reads nothing from storage.
    pub fn new(
        config: CheckedConfig,
        storage: Arc<dyn Storage>,
        runtime: Runtime,
        registry: &mut Registry,
    ) -> Result<Arc<Self>, CacheError> {
        let metrics = Metrics::register(registry);
        let cores = std::thread::available_parallelism().map_or(1, |it| it.get() as u32);
        let scheduler = Scheduler::new(Arc::clone(&runtime.clock), cores, config.probe);
        let runtime = scheduler.wrap(runtime);
        let domains = config.domains.iter();
        let domains =
            domains.map(|(owner, domain)| (owner.to_ascii_lowercase(), DedupDomain(*domain)));
        let forge = Forge::new(Arc::clone(&storage), runtime.clone(), config.password_cost)
            .with_keyring(config.keyring.clone())
            .with_domains(domains.collect());
        let blob_metrics = platform_blobs::Metrics::register(registry);
        let blobs = Blobs::new(forge.db.clone(), config.blob_service(), blob_metrics);
        let forge = forge.with_blobs(blobs).with_quota_defaults(config.quotas);
        forge.policies.site.set(config.policy);
        let git = GitStore::open(
            config.git_store(),
            forge.clone(),
            Arc::clone(&storage),
            runtime.clone(),
            metrics.git.clone(),
        )?;
        let stale_fetches = (config.fetch_staleness_seconds > 0).then(|| {
            let point = ReadPoint::Recent(Duration::from_secs(config.fetch_staleness_seconds));
            let forge = forge.at(point);
            StaleReads { forge, point }
        });
        let admission = |kind, capacity| {
            let limits = Limits::of(capacity, config.tenant_share_percent);
            let clock = Arc::clone(&runtime.clock);
            Admission::new(limits, metrics.admission.of(kind), clock).with_scheduler(&scheduler)
        };
        Ok(Arc::new(Self {
            fetches: admission("fetch", config.concurrent_fetches).for_transfers(),
            pushes: admission("push", config.concurrent_pushes).for_transfers(),
            requests: admission("request", config.concurrent_requests),
            rate_limits: RateLimits::new(
                config.rate_limits,
                Arc::clone(&runtime.clock),
                scheduler.clone(),
            ),
            scheduler,
            space: Space::default(),
            site: Live::new(SiteSettings::of(&config)),
            backlog: Backlog::new(config.job_backlog_limit),
            reads: Reads::new(
                Duration::from_secs(config.local_reads_seconds),
                Arc::clone(&runtime.clock),
            ),
            throttle: Throttle::new(config.proxies.clone()),
            config,
            stale_forge: forge.at(ReadPoint::Stale),
            stale_fetches,
            forge,
            storage,
            runtime,
            metrics,
            git: Arc::new(git),
            endpoints: OnceLock::new(),
            sign_in_methods: Live::default(),
            purges: OnceLock::new(),
            secret: SigningSecret::default(),
            failure_budget: FailureBudget::default(),
        }))
    }

    /// Creates a pool for an expensive step, such as rendering. One tenant can use all `count` workers.
    pub fn workers(&self, kind: &'static str, count: u32) -> Admission {
        let (metrics, clock) = (
            self.metrics.admission.of(kind),
            Arc::clone(&self.runtime.clock),
        );
        Admission::new(Limits::of_workers(count), metrics, clock).with_scheduler(&self.scheduler)
    }

    /// Creates a pool for tasks that wait for other servers. One tenant can use `count` slots, and all twice as many.
    pub fn slots(&self, kind: &'static str, count: u32) -> Slots {
        Slots(self.workers(kind, 2 * count - 1))
    }

    /// Returns the shortest time for which a released blob must stay when its space is wanted at once.
    pub fn short_grace(&self) -> Duration {
        match self.config.is_beside_node {
            true => SHORT_GRACE,
            false => CLUSTER_GRACE,
        }
    }

    /// Returns the deduplication domain in which an owner's new content is stored.
    pub fn dedup_domain(&self, owner: &str) -> DedupDomain {
        self.forge.repositories.domain_of(owner)
    }

    /// Refuses an owner whose content is confined to other regions, before any of it is received.
    #[boxed::future]
    pub async fn require_resident(&self, owner: &str) -> Result<(), BlobError> {
        let domain = self.dedup_domain(owner);
        Ok(self
            .storage
            .residency()
            .require(domain)
            .await
            .map_err(BeginError::from)?)
    }
}

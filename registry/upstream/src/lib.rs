//! Remote and virtual registries, for every package type.
//!
//! A remote is a pull-through cache of one upstream URL. A virtual registry serves the packages of
//! some owners first, and other names from its remotes if its [`Policy`] allows them. This crate
//! stores both and fills the cache. It knows no protocol but the authentication and revalidation of
//! container registries.

mod absence;
mod access;
mod addresses;
mod arriving;
mod artifact;
mod bindings;
mod cache;
mod curation;
mod denial;
mod docker;
mod ecr;
mod encoding;
mod error;
mod evict;
mod expiry;
mod fetch;
mod fill;
mod flight;
mod health;
mod inventory;
mod limits;
mod metrics;
mod model;
mod module;
mod outage;
mod pending;
mod plausible;
mod policy;
mod portable;
mod query;
mod range;
mod receive;
mod relay;
mod request;
mod schema;
mod send;
mod shared;
mod store;
mod transfer;
mod versions;

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use platform_outbound::HttpClient;
use registry_core::Registry;
use runtime::Timestamp;
use tokio::sync::Semaphore;

pub use addresses::AddressAlias;
pub use arriving::{Arriving, Content};
pub use bindings::{Candidates, Section, mirrored_name};
pub use cache::{CacheScope, Cached};
pub use curation::{CachedVersion, Denials, DeniedVersion};
pub use docker::{bearer_parameters, parse_realm};
pub use error::{Backpressure, UpstreamError};
pub use inventory::{CachedFile, Inventory};
pub use model::{
    NamedRegistry, RegistryId, Remote, RemoteSettings, RemovedVersions, Settings, VirtualSettings,
};
pub use module::UpstreamModule;
pub use policy::Policy;
pub use portable::RemoteCache;
pub use request::{Fetch, Freshness};
pub use store::Definition;
pub use versions::{ListedFile, REMOVED_HEADER, Tracking, VersionRecord};

/// The remote and virtual registries of one frontend.
#[derive(Debug, boxed::ThreadSafe)]
pub struct Upstreams {
    /// The local registry.
    pub registry: Arc<Registry>,
    http: HttpClient,
    /// Recent results, each with the time until which it holds.
    recent: quick_cache::sync::Cache<String, flight::Recent>,
    /// The time until which an entry's revalidation cannot be forced again.
    forced: quick_cache::sync::Cache<String, Timestamp>,
    /// The end of each pause that an upstream has demanded, with the status that it sent.
    paused: quick_cache::sync::Cache<
        String,
        (
            Timestamp,
            http::StatusCode,
            platform_outbound::TransientKind,
        ),
    >,
    /// The time until which a host whose last request failed gets fewer and shorter attempts.
    down: quick_cache::sync::Cache<String, Timestamp>,
    /// Permits for responses that follow a running download.
    followers: Arc<Semaphore>,
    /// The state of each upstream, by its remote and that remote's last change.
    health: quick_cache::sync::Cache<(RegistryId, Timestamp), health::Health>,
    /// The last read of each remote that could not reach its host, and had no stored response.
    failed_reads: quick_cache::sync::Cache<(RegistryId, Timestamp), health::FailedRead>,
    /// The time until which a remote that was refused access counts as private.
    refusing: quick_cache::sync::Cache<RegistryId, Timestamp>,
    /// The location that each upstream has last served. A denial of it shows that this server is blocked.
    last_served: quick_cache::sync::Cache<(RegistryId, Timestamp), String>,
    flights: Mutex<HashMap<String, flight::Flight>>,
    /// The entries whose rows are being written.
    pending: Mutex<HashMap<String, Cached>>,
    pending_ended: tokio::sync::Notify,
    /// The tokens of container registries, by remote, its last change and image.
    tokens: quick_cache::sync::Cache<(RegistryId, Timestamp, String), docker::Token>,
    /// Records of cached files: whether the file was removed, and the time until which that holds.
    recorded: quick_cache::sync::Cache<(String, Timestamp), (bool, Timestamp)>,
    /// The denied versions of remotes, as of their last change.
    denials: quick_cache::sync::Cache<RegistryId, (Timestamp, Arc<Denials>)>,
    metrics: metrics::Metrics,
}

impl Upstreams {
    /// Creates the service. It reads nothing from storage.
    pub fn new(registry: &Arc<Registry>, http: HttpClient) -> Arc<Self> {
        registry.state.forge.quotas.add_source(cache::USAGE);
        Arc::new(Self {
            registry: Arc::clone(registry),
            http,
            recent: quick_cache::sync::Cache::new(limits::RECENT_RESULTS),
            health: quick_cache::sync::Cache::new(limits::FAILING_REMOTES),
            failed_reads: quick_cache::sync::Cache::new(limits::FAILING_REMOTES),
            forced: quick_cache::sync::Cache::new(limits::RECENT_RESULTS),
            paused: quick_cache::sync::Cache::new(limits::FAILING_REMOTES),
            down: quick_cache::sync::Cache::new(limits::FAILING_REMOTES),
            followers: Arc::new(Semaphore::new(limits::MAX_FOLLOWERS)),
            refusing: quick_cache::sync::Cache::new(limits::FAILING_REMOTES),
            last_served: quick_cache::sync::Cache::new(limits::FAILING_REMOTES),
            flights: Mutex::default(),
            pending: Mutex::default(),
            pending_ended: tokio::sync::Notify::new(),
            tokens: quick_cache::sync::Cache::new(limits::TOKENS),
            recorded: quick_cache::sync::Cache::new(limits::RECENT_RESULTS),
            denials: quick_cache::sync::Cache::new(limits::DENIAL_LISTS),
            metrics: metrics::Metrics::default(),
        })
    }
}

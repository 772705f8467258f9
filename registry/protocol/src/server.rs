//! The service that all package types share, and its cache of indexes.

use std::any::Any;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};

use axum::Router;
use frontend_core::{AppState, Module};
use platform_db::Schema;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use registry_core::Registry;
use registry_upstream::Upstreams;

use crate::limits::BLOCK_BYTES;
use crate::metrics::Metrics;
use crate::unpublished::Unpublished;
use crate::{Error, Format, Result};

/// A hash of everything that a cached value was computed from. Values are never invalidated: a
/// change gives another fingerprint, so a whole set of index files is swapped at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Fingerprint([u8; 32]);

impl Fingerprint {
    pub(crate) fn of(inputs: impl Hash) -> Self {
        struct Blake3(blake3::Hasher);
        impl Hasher for Blake3 {
            fn write(&mut self, bytes: &[u8]) {
                self.0.update(bytes);
            }

            fn finish(&self) -> u64 {
                u64::from_le_bytes(std::array::from_fn(|at| self.0.finalize().as_bytes()[at]))
            }
        }
        let mut hasher = Blake3(blake3::Hasher::new());
        inputs.hash(&mut hasher);
        Self(hasher.0.finalize().into())
    }
}

/// A value that can be cached.
pub(crate) trait Weighed: Any + Send + Sync {
    /// Returns an estimate of its memory.
    fn bytes(&self) -> usize;
}

#[derive(Clone)]
struct ByBytes;

impl Weighter<Fingerprint, (Arc<dyn Any + Send + Sync>, usize)> for ByBytes {
    fn weight(&self, _: &Fingerprint, (_, bytes): &(Arc<dyn Any + Send + Sync>, usize)) -> u64 {
        *bytes as u64 + 256
    }
}

/// The package types of one frontend.
#[derive(boxed::ThreadSafe)]
pub struct PackageServer {
    /// The local packages.
    pub registry: Arc<Registry>,
    /// The remote and virtual registries.
    pub upstreams: Arc<Upstreams>,
    /// The types.
    pub formats: &'static [&'static dyn Format],
    /// The largest upload that stays in memory and gets all hashes. Tests lower it.
    pub small_upload_bytes: AtomicUsize,
    pub(crate) unpublished: Unpublished,
    pub(crate) metrics: Metrics,
    pub(crate) security: OnceLock<Arc<dyn crate::PackageSecurity>>,
    cache: Cache<Fingerprint, (Arc<dyn Any + Send + Sync>, usize), ByBytes>,
}

impl fmt::Debug for PackageServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("PackageServer").field(&self.formats).finish()
    }
}

impl PackageServer {
    /// Creates the service. It reads nothing from storage.
    pub fn new(upstreams: &Arc<Upstreams>, formats: &'static [&'static dyn Format]) -> Arc<Self> {
        // One shard, because a value must fit in its shard and a distribution's index is large.
        let options = OptionsBuilder::new()
            .shards(1)
            .estimated_items_capacity(10_000)
            .weight_capacity(upstreams.registry.config.index_cache_bytes)
            .build()
            .expect("both capacities are set");
        Arc::new(Self {
            registry: Arc::clone(&upstreams.registry),
            upstreams: Arc::clone(upstreams),
            formats,
            metrics: Metrics::new(),
            security: OnceLock::new(),
            unpublished: Unpublished::default(),
            small_upload_bytes: BLOCK_BYTES.into(),
            cache: Cache::with_options(
                options,
                ByBytes,
                DefaultHashBuilder::default(),
                DefaultLifecycle::default(),
            ),
        })
    }

    /// Finds a type by its name or an alias.
    pub fn format(&self, name: &str) -> Option<&'static dyn Format> {
        let is_named =
            |format: &&dyn Format| format.name() == name || format.aliases().contains(&name);
        self.formats.iter().copied().find(is_named)
    }

    /// Returns a cached value, or computes it once for all concurrent callers.
    pub(crate) async fn cached<T: Weighed>(
        &self,
        key: Fingerprint,
        compute: impl Future<Output = Result<T>>,
    ) -> Result<Arc<T>> {
        let value = match self.cache.get_value_or_guard_async(&key).await {
            Ok((value, _)) => value,
            Err(guard) => {
                let value = Arc::new(Box::pin(compute).await?);
                // This fails only if the key was removed meanwhile.
                drop(guard.insert((Arc::clone(&value) as _, value.bytes())));
                return Ok(value);
            }
        };
        value
            .downcast()
            .map_err(|_| Error::internal("two kinds of cached values share a key"))
    }

    pub(crate) fn peek<T: Weighed>(&self, key: Fingerprint) -> Option<Arc<T>> {
        self.cache.get(&key)?.0.downcast().ok()
    }

    pub(crate) fn remember<T: Weighed>(&self, key: Fingerprint, value: T) -> Arc<T> {
        let value = Arc::new(value);
        self.cache
            .insert(key, (Arc::clone(&value) as _, value.bytes()));
        value
    }

    /// Removes a cached value, unless it has been replaced since it was read.
    pub(crate) fn forget<T: Weighed>(&self, key: Fingerprint, outdated: &Arc<T>) {
        self.cache.remove_if(&key, |(value, _)| {
            std::ptr::addr_eq(Arc::as_ptr(value), Arc::as_ptr(outdated))
        });
    }

    /// Runs work that takes CPU time or reads a file on another thread.
    pub(crate) fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> impl Future<Output = Result<T>> + Send {
        self.run_boxed(Box::new(work))
    }

    async fn run_boxed<T: Send + 'static>(
        &self,
        work: Box<dyn FnOnce() -> Result<T> + Send>,
    ) -> Result<T> {
        let tasks = &*self.registry.state.runtime.tasks;
        runtime::run_blocking(tasks, "package", work)
            .await
            .map_err(Error::internal)?
    }
}

/// The routes of all package types. It needs the registry's and the upstreams' modules.
#[derive(Debug)]
pub struct ProtocolModule(Arc<PackageServer>);

impl ProtocolModule {
    /// Creates the module.
    pub fn new(server: &Arc<PackageServer>) -> Self {
        Self(Arc::clone(server))
    }
}

impl Module for ProtocolModule {
    fn schema(&self) -> Option<Schema> {
        Some(registry_core::SCHEMA)
    }

    fn protocol_routes(&self) -> Router<Arc<AppState>> {
        crate::routes::routes(&self.0)
    }

    fn overlay(&self) -> Option<Arc<dyn frontend_core::Overlay>> {
        Some(Arc::new(crate::routes::DefaultRegistries(Arc::clone(
            &self.0,
        ))))
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        self.0.metrics.register(registry);
    }
}

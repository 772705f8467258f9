//! Bounded in-memory caches for results that follow from immutable objects.
//!
//! A cache is shared by all repositories, so look up only ids that the request has already found in
//! a repository that the viewer may read.

use std::hash::Hash;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};

/// The number of shards. An entry larger than one shard's capacity is not kept.
const SHARDS: usize = 4;

/// The size of a typical entry, in bytes.
const TYPICAL_BYTES: u64 = 16 << 10;

/// The bytes that an entry is charged for its key and bookkeeping.
const ENTRY_BYTES: u64 = 1 << 10;

/// A value whose memory use can be estimated.
pub trait Weight {
    /// Returns about how many bytes the value keeps in memory.
    fn weight(&self) -> usize;
}

/// Charges an entry by the [`Weight`] of its value.
#[derive(Clone, Copy, Debug)]
pub struct ByWeight;

impl<K, V: Weight> Weighter<K, Arc<V>> for ByWeight {
    fn weight(&self, _: &K, value: &Arc<V>) -> u64 {
        ENTRY_BYTES + V::weight(value) as u64
    }
}

/// A cache that is limited by the total size of its values.
pub type SizedCache<K, V> = Arc<Cache<K, Arc<V>, ByWeight>>;

/// A cache of any types.
trait Clear: Send + Sync {
    fn clear_all(&self);
}

impl<K: Eq + Hash + Send + Sync, V: Weight + Send + Sync> Clear for Cache<K, Arc<V>, ByWeight> {
    fn clear_all(&self) {
        self.clear();
    }
}

/// The caches that this process has created.
static CACHES: Mutex<Vec<Weak<dyn Clear>>> = Mutex::new(Vec::new());

/// Empties every [`SizedCache`] of the process. Their entries name no repository, so a purge needs that.
pub fn clear_caches() {
    let caches = CACHES.lock().unwrap_or_else(PoisonError::into_inner);
    for cache in caches.iter().filter_map(Weak::upgrade) {
        cache.clear_all();
    }
}

/// Creates a cache that holds about `bytes`.
pub fn sized_cache<K, V>(bytes: u64) -> SizedCache<K, V>
where
    K: Eq + Hash + Send + Sync + 'static,
    V: Weight + Send + Sync + 'static,
{
    let options = OptionsBuilder::new()
        .shards(SHARDS)
        .estimated_items_capacity(usize::try_from(bytes / TYPICAL_BYTES).unwrap_or(usize::MAX))
        .weight_capacity(bytes)
        .build()
        .expect("the capacity is set");
    let (hasher, lifecycle) = (DefaultHashBuilder::default(), DefaultLifecycle::default());
    let cache: SizedCache<K, V> =
        Arc::new(Cache::with_options(options, ByWeight, hasher, lifecycle));
    let shared: Arc<dyn Clear> = cache.clone();
    let mut caches = CACHES.lock().unwrap_or_else(PoisonError::into_inner);
    caches.retain(|it| it.strong_count() > 0);
    caches.push(Arc::downgrade(&shared));
    cache
}

//! Fetching published POMs.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::{AccountId, Repository};
use futures_util::StreamExt;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use runtime::{Runtime, Timestamp, run_blocking};
use scan_dependencies::{Coordinates, PublishedPom, PublishedPoms};

/// The most POMs that one scan fetches at a time.
const CONCURRENT_FETCHES: usize = 6;
/// The most bytes of POMs that a frontend remembers.
const CACHED_BYTES: u64 = 64 << 20;
/// The usual size of a POM.
const USUAL_BYTES: u64 = 8 << 10;

/// A failure of a registry. The same request may succeed later.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("a Maven registry failed or was too slow")]
pub struct RegistryUnavailable;

/// The forge's Maven registries, read with the rights of a repository's owner.
#[async_trait]
pub trait PomSource: Debug + Send + Sync {
    /// Returns the addresses of the registries to search, in order.
    async fn registries(&self, repository: &Repository)
    -> Result<Vec<String>, RegistryUnavailable>;

    /// Returns the file at an address, unless it is missing or hidden. An anonymous request lacks the owner's rights.
    async fn fetch(
        &self,
        repository: &Repository,
        address: &str,
        is_anonymous: bool,
    ) -> Result<Option<Vec<u8>>, RegistryUnavailable>;
}

/// The limits of fetching the POMs of one commit.
#[derive(Clone, Copy)]
pub(crate) struct PomLimits {
    /// The time for all requests.
    pub(crate) time: Duration,
    /// The age below which a remembered POM is used without a request.
    pub(crate) max_age: Duration,
    /// Whether only public POMs are read.
    pub(crate) is_anonymous: bool,
}

/// The owner whose rights were used, the registries that were searched, and the artifact.
type Key = (Option<AccountId>, Arc<[String]>, Coordinates);

#[derive(Clone)]
struct ByBytes;

impl Weighter<Key, (Timestamp, PublishedPom)> for ByBytes {
    fn weight(&self, _: &Key, (_, pom): &(Timestamp, PublishedPom)) -> u64 {
        USUAL_BYTES.max(pom.bytes as u64)
    }
}

/// A source with the POMs that it has recently returned.
#[derive(Debug)]
pub(crate) struct CachedPoms {
    pub(super) source: Box<dyn PomSource>,
    cache: Cache<Key, (Timestamp, PublishedPom), ByBytes>,
}

impl CachedPoms {
    pub(crate) fn new(source: Box<dyn PomSource>) -> Self {
        let cache =
            Cache::with_weighter((CACHED_BYTES / USUAL_BYTES) as usize, CACHED_BYTES, ByBytes);
        Self { source, cache }
    }
}

/// The registries of one repository.
pub(super) struct Fetcher<'a> {
    pub(super) poms: &'a CachedPoms,
    pub(super) runtime: &'a Runtime,
    pub(super) repository: &'a Repository,
    pub(super) registries: Arc<[String]>,
    pub(super) started: Timestamp,
    pub(super) max_age: Duration,
    pub(super) is_anonymous: bool,
}

impl Fetcher<'_> {
    async fn fetch(
        &self,
        id: Coordinates,
    ) -> Result<Option<(Coordinates, PublishedPom)>, RegistryUnavailable> {
        let key = (
            (!self.is_anonymous).then_some(self.repository.owner.id),
            Arc::clone(&self.registries),
            id.clone(),
        );
        if let Some((fetched, pom)) = self.poms.cache.get(&key)
            && fetched.plus(self.max_age) > self.started
        {
            return Ok(Some((id, pom)));
        }
        let mut result = Ok(None);
        for registry in self.registries.iter() {
            let address = format!("{registry}/{}", id.pom_path());
            match self
                .poms
                .source
                .fetch(self.repository, &address, self.is_anonymous)
                .await
            {
                Ok(Some(content)) => {
                    let parse = run_blocking(&*self.runtime.tasks, "parse POM", move || {
                        PublishedPom::parse(&content)
                    });
                    let pom = parse.await.map_err(|_| RegistryUnavailable)?;
                    self.poms.cache.insert(key, (self.started, pom.clone()));
                    return Ok(Some((id, pom)));
                }
                Ok(None) => {}
                // A later registry could have another POM with these coordinates.
                Err(error) => {
                    result = Err(error);
                    break;
                }
            }
        }
        self.poms.cache.remove(&key);
        result
    }

    pub(super) async fn fetch_all(
        &self,
        wanted: Vec<Coordinates>,
        poms: &mut PublishedPoms,
    ) -> Option<RegistryUnavailable> {
        let requests = Vec::from_iter(wanted.into_iter().map(|id| self.fetch(id)));
        let (mut results, mut failure) = (
            futures_util::stream::iter(requests).buffer_unordered(CONCURRENT_FETCHES),
            None,
        );
        while let Some(result) = results.next().await {
            match result {
                Ok(Some((id, pom))) => poms.insert(id, pom),
                Ok(None) => {}
                Err(error) => failure = Some(error),
            }
        }
        failure
    }
}

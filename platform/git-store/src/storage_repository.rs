use std::any::Any;
use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use domain::audit::{AuditBuffer, Event};
use domain::{Commits, Repository, Viewer};
use git_id::{HashKind, ObjectId, RefName};
use git_pack::{Objects, ReceivedPack};
use git_serve::{
    AtHand, PushSession, RefSnapshot, RepositoryError, Shared, Transfer, TransferObserver,
};
use storage_node_api::{ReadPoint, scope};

use crate::cache::{CacheError, Entry, PackCache};
use crate::push::{Authorization, DelegatedPush, PushCheck, PushContext, PushOrigin, StoragePush};
use crate::{EditedFiles, RefsPrefetch, error_chain};

/// A repository in the storage tier, opened for one request.
pub struct StorageRepository {
    pub(crate) cache: Arc<PackCache>,
    pub(crate) entry: Arc<Entry>,
    /// The newest version of the refs that this request has seen.
    seen_version: Arc<AtomicU64>,
    /// Consumed by the first call of `refs`.
    prefetch: Mutex<Option<RefsPrefetch>>,
    pub(crate) pusher: Option<Pusher>,
    reader: Option<Reader>,
    observer: Option<TransferObserver>,
}

/// The authorization of a session that reads over many requests.
struct Reader {
    authorization: Authorization,
    /// Whether the first request has read the refs. That request was authorized when the session
    /// started.
    has_started: AtomicBool,
}

/// The state that only a push needs.
#[derive(Clone, Debug)]
pub(crate) struct Pusher {
    pub(crate) authorization: Authorization,
    /// Set if the pusher may only read, and move delegated branches.
    pub(crate) delegated: Option<Arc<DelegatedPush>>,
    pub(crate) origin: PushOrigin,
    pub(crate) commits: Commits,
    pub(crate) threads: usize,
    pub(crate) repository: Arc<Repository>,
    pub(crate) checks: Arc<[Arc<dyn PushCheck>]>,
    pub(crate) edited: Arc<EditedFiles>,
    pub(crate) note: Option<Arc<dyn Any + Send + Sync>>,
}

impl StorageRepository {
    /// Opens a repository for fetching.
    pub fn new(cache: Arc<PackCache>, repository: &Repository) -> Self {
        let entry = cache.entry(repository.storage, repository.hash);
        Self {
            cache,
            entry,
            seen_version: Arc::default(),
            prefetch: Mutex::default(),
            pusher: None,
            reader: None,
            observer: None,
        }
    }

    /// Records the client's clones and fetches in the audit log.
    pub fn with_audit(
        mut self,
        audit: &AuditBuffer,
        repository: &Repository,
        viewer: &Viewer,
        address: Option<IpAddr>,
    ) -> Self {
        let event = |action| Event::for_git(action, repository, viewer, address);
        let (audit, cloned, fetched) = (audit.clone(), event("git.clone"), event("git.fetch"));
        self.observer = Some(Arc::new(move |transfer| match transfer {
            Transfer::Clone => audit.record(cloned.clone()),
            Transfer::Fetch => audit.record(fetched.clone()),
        }));
        self
    }

    /// Sets the origin of the push that the repository was opened for.
    pub fn with_origin(mut self, origin: PushOrigin) -> Self {
        if let Some(pusher) = &mut self.pusher {
            pusher.origin = origin;
        }
        self
    }

    /// Sets the value that the server passes to the push checks.
    pub(crate) fn with_note(mut self, note: Option<Arc<dyn Any + Send + Sync>>) -> Self {
        if let Some(pusher) = &mut self.pusher {
            pusher.note = note;
        }
        self
    }

    /// Sets the files that the push changes, if the server has edited them.
    pub(crate) fn with_edited(mut self, edited: EditedFiles) -> Self {
        if let Some(pusher) = &mut self.pusher {
            pusher.edited = Arc::new(edited);
        }
        self
    }

    /// Rechecks the read permission on every request of a stateful session except the first.
    pub fn with_read_rechecks(mut self, authorization: Authorization) -> Self {
        let has_started = AtomicBool::new(false);
        self.reader = Some(Reader {
            authorization,
            has_started,
        });
        self
    }

    /// Returns the context of a repair, which needs write access to the whole repository.
    pub(crate) fn repair_context(&self) -> Option<PushContext> {
        Some(PushContext {
            pusher: self.pusher.clone().filter(|it| it.delegated.is_none())?,
            cache: Arc::clone(&self.cache),
            entry: Arc::clone(&self.entry),
            seen_version: Arc::clone(&self.seen_version),
        })
    }

    async fn check_reader(&self) -> Result<(), RepositoryError> {
        let Some(reader) = &self.reader else {
            return Ok(());
        };
        if !reader.has_started.swap(true, Ordering::Relaxed) {
            return Ok(());
        }
        let clock = &*self.cache.runtime.clock;
        match reader.authorization.is_still_granted(clock).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(RepositoryError::Denied),
            Err(error) => Err(RepositoryError::Unavailable {
                action: "check read permission",
                source: error.into(),
            }),
        }
    }

    /// Checks that a stale permission was not revoked before the refs or packs just read were written.
    async fn check_order(&self) -> Result<(), RepositoryError> {
        let Some(current) = scope::current() else {
            return Ok(());
        };
        if current.reader.is_ordered().await {
            return Ok(());
        }
        let action = "check read permission";
        let Some(reader) = &self.reader else {
            scope::require_unscoped().await;
            return Err(RepositoryError::Unavailable {
                action,
                source: Outdated.into(),
            });
        };
        // A session cannot start again.
        let check = Box::pin(reader.authorization.is_granted_at(ReadPoint::Linearizable));
        match scope::enter(None, check).await {
            Ok(is_granted) => is_granted.then_some(()).ok_or(RepositoryError::Denied),
            Err(error) => Err(RepositoryError::Unavailable {
                action,
                source: error.into(),
            }),
        }
    }

    /// Uses prefetched refs. A prefetch for another repository is ignored.
    pub fn with_prefetched_refs(mut self, prefetch: Option<RefsPrefetch>) -> Self {
        self.prefetch = Mutex::new(prefetch.filter(|prefetch| prefetch.id() == self.entry.id));
        self
    }

    /// Discards prefetched refs unless they are linearizable. A client that requests objects may
    /// have seen newer refs at another frontend.
    pub fn with_newest_refs(mut self) -> Self {
        let prefetch = self.prefetch.get_mut();
        let prefetch = prefetch.unwrap_or_else(PoisonError::into_inner);
        *prefetch = prefetch.take().filter(RefsPrefetch::is_linearizable);
        self
    }
}

impl fmt::Debug for StorageRepository {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StorageRepository")
            .field("id", &self.entry.id)
            .finish_non_exhaustive()
    }
}

#[derive(Debug, thiserror::Error)]
#[error("the repository was opened for fetching only")]
struct NotForPush;

#[derive(Debug, thiserror::Error)]
#[error("the permission is older than the content")]
struct Outdated;

#[async_trait]
impl git_serve::Repository for StorageRepository {
    fn hash(&self) -> HashKind {
        self.entry.hash
    }

    async fn refs(&self) -> Result<Arc<RefSnapshot>, RepositoryError> {
        self.check_reader().await?;
        let prefetch = self
            .prefetch
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let prefetch = match prefetch {
            Some(prefetch) => prefetch.wait().await,
            None => None,
        };
        let refs = match prefetch {
            Some(refs) => refs,
            None => {
                let refs = self.cache.refs(&self.entry).await;
                refs.map_err(repository_error("read refs"))?
            }
        };
        self.seen_version.fetch_max(refs.version, Ordering::Relaxed);
        self.check_order().await?;
        Ok(Arc::clone(&refs.snapshot))
    }

    fn is_stale(&self) -> bool {
        scope::is_stale()
    }

    fn catch_up(&self) -> Result<(), RepositoryError> {
        if let Some(current) = scope::current() {
            current.reader.catch_up();
        }
        match scope::is_stale() {
            true => Err(RepositoryError::Unavailable {
                action: "find a wanted object",
                source: scope::ReadOnly.into(),
            }),
            false => Ok(()),
        }
    }

    async fn objects(&self) -> Result<Objects, RepositoryError> {
        let seen_version = self.seen_version.load(Ordering::Relaxed);
        self.cache
            .objects(&self.entry, seen_version)
            .await
            .map_err(repository_error("fetch packs"))
    }

    fn at_hand(&self) -> Option<AtHand> {
        let (version, cached) = self.entry.cached()?;
        // A push checked against this version commits only if no objects were pruned since.
        self.seen_version.store(version, Ordering::Relaxed);
        Some(cached)
    }

    async fn objects_to_send(&self) -> Result<Objects, RepositoryError> {
        let seen_version = self.seen_version.load(Ordering::Relaxed);
        let objects = self.cache.objects_to_send(&self.entry, seen_version).await;
        self.check_order().await?;
        objects.map_err(repository_error("fetch packs"))
    }

    async fn lent_tips(&self) -> Result<Vec<ObjectId>, RepositoryError> {
        let alternate = self.alternate().await?;
        Ok(alternate
            .map(|alternate| alternate.tips)
            .unwrap_or_default())
    }

    async fn lent(&self, own: &Objects) -> Result<Option<Objects>, RepositoryError> {
        match self.alternate().await? {
            Some(alternate) => self.with_alternate(own, &alternate).await.map(Some),
            None => Ok(None),
        }
    }

    async fn needs_repair(&self) -> bool {
        let Some(context) = self.repair_context() else {
            return false;
        };
        let is_recorded = context.restore_from_cache().await.unwrap_or_else(|error| {
            tracing::warn!(repo.id = %self.entry.id, error = %error_chain(&error), "cannot restore lost packs from the cache");
            false
        });
        if is_recorded {
            self.entry.request_verification();
        }
        // The open packs may be those from before the lost one was pushed. Any other error is left
        // to the push.
        if !(is_recorded || self.entry.has_losses()) || self.refs().await.is_err() {
            return false;
        }
        matches!(self.objects().await, Err(RepositoryError::Lost))
    }

    async fn repair(&self, pack: Option<&ReceivedPack>) -> Result<Vec<RefName>, RepositoryError> {
        let context = self.repair_context().ok_or(RepositoryError::Lost)?;
        Ok(context.repair(pack).await?)
    }

    fn shared(&self) -> Option<Shared> {
        Some(Shared {
            answers: Arc::clone(&self.cache.answers),
            scope: self.entry.answer_scope(),
        })
    }

    fn transfer_observer(&self) -> Option<TransferObserver> {
        self.observer.clone()
    }

    async fn begin_push(&self) -> Result<Box<dyn PushSession>, RepositoryError> {
        let Some(pusher) = &self.pusher else {
            return Err(RepositoryError::Broken {
                action: "begin a push",
                source: NotForPush.into(),
            });
        };
        let quarantine = self
            .cache
            .quarantine()
            .await
            .map_err(repository_error("begin a push"))?;
        let (cache, entry) = (Arc::clone(&self.cache), Arc::clone(&self.entry));
        Ok(Box::new(StoragePush::new(
            cache,
            entry,
            pusher.clone(),
            quarantine,
            Arc::clone(&self.seen_version),
        )))
    }
}

/// Returns a function that maps a cache error to git-serve's transient or permanent error.
pub(crate) fn repository_error(action: &'static str) -> impl Fn(CacheError) -> RepositoryError {
    move |error| match error.failure() {
        domain::Failure::Full => RepositoryError::Full,
        domain::Failure::Lost => RepositoryError::Lost,
        domain::Failure::Internal => RepositoryError::Broken {
            action,
            source: error.into(),
        },
        _ => RepositoryError::Unavailable {
            action,
            source: error.into(),
        },
    }
}

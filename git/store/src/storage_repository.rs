use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use domain::{Commits, Repository as Row};
use git_id::{HashKind, ObjectId};
use git_pack::Objects;
use git_serve::{AtHand, PushSession, RefSnapshot, Repository, RepositoryError, Shared};

use crate::RefsPrefetch;
use crate::cache::{CacheError, Entry, PackCache};
use crate::push::{Authorization, PushCheck, StoragePush};

/// A repository of the storage tier, for one request.
pub struct StorageRepository {
    pub(crate) cache: Arc<PackCache>,
    pub(crate) entry: Arc<Entry>,
    /// The newest version of the refs that this request has seen.
    seen: Arc<AtomicU64>,
    /// What the first who asks for the refs gets.
    ahead: Mutex<Option<RefsPrefetch>>,
    pub(crate) pusher: Option<Pusher>,
    reader: Option<Reader>,
}

/// Who reads for as long as a conversation lasts.
struct Reader {
    authorization: Authorization,
    /// Whether the refs were asked for, which the conversation was let in for.
    began: AtomicBool,
}

/// What it takes to push.
#[derive(Clone, Debug)]
pub(crate) struct Pusher {
    pub(crate) authorization: Authorization,
    pub(crate) commits: Commits,
    pub(crate) threads: usize,
    pub(crate) repository: Arc<Row>,
    pub(crate) checks: Arc<[Arc<dyn PushCheck>]>,
}

impl StorageRepository {
    /// A repository to fetch from.
    pub fn new(cache: Arc<PackCache>, row: &Row) -> Self {
        let entry = cache.entry(row.storage, row.hash);
        Self {
            cache,
            entry,
            seen: Arc::default(),
            ahead: Mutex::default(),
            pusher: None,
            reader: None,
        }
    }

    /// The same repository, for a conversation of many requests: each but the first takes the right anew.
    pub fn for_reader(mut self, authorization: Authorization) -> Self {
        let began = AtomicBool::new(false);
        self.reader = Some(Reader {
            authorization,
            began,
        });
        self
    }

    async fn check_reader(&self) -> Result<(), RepositoryError> {
        let Some(reader) = &self.reader else {
            return Ok(());
        };
        if !reader.began.swap(true, Ordering::Relaxed) {
            return Ok(());
        }
        let clock = &*self.cache.runtime.clock;
        match reader.authorization.is_still_granted(clock).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(RepositoryError::Denied),
            Err(error) => Err(RepositoryError::Unavailable {
                action: "see who may read",
                source: error.into(),
            }),
        }
    }

    /// The same repository, with refs that are on their way; those of another
    /// are left alone.
    pub fn with_prefetched_refs(mut self, ahead: Option<RefsPrefetch>) -> Self {
        self.ahead = Mutex::new(ahead.filter(|ahead| ahead.id() == self.entry.id));
        self
    }

    /// The same repository, for who asks for objects: they may have been shown newer refs elsewhere
    /// than those that are on their way.
    pub fn with_newest_refs(mut self) -> Self {
        let ahead = self.ahead.get_mut();
        let ahead = ahead.unwrap_or_else(PoisonError::into_inner);
        *ahead = ahead.take().filter(RefsPrefetch::is_linearizable);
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

/// A push through a repository that was opened to fetch from.
#[derive(Debug, thiserror::Error)]
#[error("the repository was opened to fetch from")]
struct NotForPush;

#[async_trait]
impl Repository for StorageRepository {
    fn hash(&self) -> HashKind {
        self.entry.hash
    }

    async fn refs(&self) -> Result<Arc<RefSnapshot>, RepositoryError> {
        self.check_reader().await?;
        let ahead = self
            .ahead
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        let ahead = match ahead {
            Some(ahead) => ahead.take().await,
            None => None,
        };
        let refs = match ahead {
            Some(refs) => refs,
            None => {
                let refs = self.cache.refs(&self.entry).await;
                refs.map_err(because("read refs"))?
            }
        };
        self.seen.fetch_max(refs.version, Ordering::Relaxed);
        Ok(Arc::clone(&refs.snapshot))
    }

    async fn objects(&self) -> Result<Objects, RepositoryError> {
        let seen = self.seen.load(Ordering::Relaxed);
        self.cache
            .objects(&self.entry, seen)
            .await
            .map_err(because("fetch packs"))
    }

    fn at_hand(&self) -> Option<AtHand> {
        let (version, at_hand) = self.entry.at_hand()?;
        // A push that passes by these is committed only if nothing was dropped since.
        self.seen.store(version, Ordering::Relaxed);
        Some(at_hand)
    }

    async fn objects_to_send(&self) -> Result<Objects, RepositoryError> {
        let seen = self.seen.load(Ordering::Relaxed);
        let objects = self.cache.objects_to_send(&self.entry, seen).await;
        objects.map_err(because("fetch packs"))
    }

    async fn lent_tips(&self) -> Result<Vec<ObjectId>, RepositoryError> {
        let lender = self.lender().await?;
        Ok(lender.map(|lender| lender.tips).unwrap_or_default())
    }

    async fn lent(&self, own: &Objects) -> Result<Option<Objects>, RepositoryError> {
        match self.lender().await? {
            Some(lender) => self.with_lent(own, &lender).await.map(Some),
            None => Ok(None),
        }
    }

    fn shared(&self) -> Option<Shared> {
        Some(Shared {
            answers: Arc::clone(&self.cache.answers),
            scope: self.entry.id.to_string().into_bytes(),
        })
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
            .map_err(because("begin a push"))?;
        let (cache, entry) = (Arc::clone(&self.cache), Arc::clone(&self.entry));
        Ok(Box::new(StoragePush::new(
            cache,
            entry,
            pusher.clone(),
            quarantine,
            Arc::clone(&self.seen),
        )))
    }
}

/// A cache's error as git-serve takes it: passing or not.
pub(crate) fn because(action: &'static str) -> impl Fn(CacheError) -> RepositoryError {
    move |error| match error.failure() {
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

//! Starting a purge, and lifting its block.

use async_trait::async_trait;
use domain::audit::{Actor, Event};
use domain::{Forge, Repository};
use frontend_core::api::ApiError;
use frontend_core::content_purge::UnreachablePurge;
use platform_db::{Batch, Guard, sql};
use platform_jobs::Job;

use crate::PurgeModule;
use crate::error::PurgeError;
use crate::job::Advance;
use crate::leak::{Leak, PurgeOption};
use crate::limits::UNFINISHED_PURGES;
use crate::schema::{PurgeId, PurgeKind};

/// Stores new purges. The application's state owns it, so it must not hold that state.
#[derive(Debug)]
pub(crate) struct Starter(pub(crate) Forge);

#[async_trait]
impl UnreachablePurge for Starter {
    async fn start(&self, repository: &Repository) -> Result<i64, ApiError> {
        Ok(store(&self.0, repository, None).await?.0)
    }
}

/// Stores a purge of the leak, or else of everything unreachable, with its job and its audit event.
async fn store(
    forge: &Forge,
    repository: &Repository,
    leak: Option<&Leak>,
) -> Result<PurgeId, PurgeError> {
    let (db, key) = (&forge.db, repository.key);
    let (id, domain) = (
        PurgeId(db.new_id()),
        forge.lfs.write_options(repository).await?.domain,
    );
    let kind = match leak {
        None => PurgeKind::Unreachable,
        Some(_) if repository.is_wiki() => PurgeKind::Wiki,
        Some(_) => PurgeKind::Named,
    };
    let insert = sql!(
        "INSERT INTO content_purges (id, repository_id, kind, stage, creator_id, domain, is_blocking, \
         created, since, checked) SELECT $1, $2, $3, 'removing', $4, $5, $6, $7, $7, $7 \
         WHERE (SELECT count(*) FROM content_purges WHERE repository_id = $2 AND finished IS NULL) < $8",
        id,
        key,
        kind,
        Actor::current().account,
        domain.0.cast_signed(),
        leak.is_some(),
        db.now(),
        UNFINISHED_PURGES,
    );
    let mut batch = Batch::from(insert.guarded(Guard::Rows(1)));
    batch.push(sql!(
        "INSERT INTO content_purge_targets (purge_id, repository_id, storage, object_format, stage) \
         VALUES ($1, $2, $3, $4, 'dropping')",
        id,
        key,
        repository.storage.to_string(),
        repository.hash.name(),
    ));
    let mut event = Event::for_repository("repository.purge_start", repository)
        .detail("purge", id)
        .detail("kind", kind.as_str());
    if let Some(leak) = leak {
        batch.extend(leak.insert(id));
        event = event
            .detail("commits", leak.commits.len())
            .detail("files", leak.blobs.len())
            .detail("lfs_objects", leak.lfs.len());
    }
    batch.push(event.statement(db));
    Advance { purge: id }.enqueue(db, &mut batch)?;
    match db.execute(batch).await {
        Ok(_) => Ok(id),
        Err(error) if error.failed_guard() == Some(0) => Err(PurgeError::Busy),
        Err(error) => Err(error.into()),
    }
}

impl PurgeModule {
    /// Starts a purge, unless a user's ref reaches the content.
    pub(crate) async fn start(
        &self,
        repository: &Repository,
        request: &PurgeOption,
    ) -> Result<PurgeId, PurgeError> {
        let repository = &request.subject(repository);
        let resolved = Box::pin(self.resolve(repository, request)).await?;
        if let Some(first) = resolved.user_refs.first() {
            let (first, count) = (first.to_string(), resolved.user_refs.len());
            return Err(PurgeError::Reachable { first, count });
        }
        store(&self.state.forge, repository, Some(&resolved.leak)).await
    }

    /// Allows pushes of a purge's content again, which also ends its wait for forks. It can be repeated.
    pub(crate) async fn unblock(
        &self,
        repository: &Repository,
        id: PurgeId,
    ) -> Result<(), PurgeError> {
        self.find(repository, id).await?;
        let update = "UPDATE content_purges SET is_blocking = 0 WHERE id = $1 AND is_blocking = 1";
        let mut batch = Batch::from(sql!(update, id).guarded(Guard::Rows(1)));
        let event = Event::for_repository("repository.purge_unblock", repository);
        batch.push(event.detail("purge", id).statement(&self.db));
        Advance { purge: id }.enqueue(&self.db, &mut batch)?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            _ => Ok(()),
        }
    }
}

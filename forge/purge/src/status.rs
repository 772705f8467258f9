//! The status of purges, as the REST API and the pages show it.

use std::collections::HashSet;

use domain::permissions::authorize_administration;
use domain::tokens::Level;
use domain::{Access, Page, Repository, RepositoryKey, Slice, Viewer};
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use platform_db::{DbError, SqlBuilder, sql};
use platform_jobs::ReaderKind;
use runtime::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

use crate::PurgeModule;
use crate::error::PurgeError;
use crate::evictions::Awaited;
use crate::limits::{LISTED_ITEMS, PAGE_ROWS};
use crate::schema::{Purge, PurgeId, PurgeKind, Stage};

/// The copies that no purge removes.
pub(crate) const OUT_OF_REACH: [&str; 6] = [
    "Backups that were taken before the purge",
    "Push mirrors, clones, and repositories that were imported or generated from this one",
    "CI logs, artifacts and caches, packages, release assets, and files that were pasted into wiki pages",
    "Mails and webhooks that were already sent",
    "The caches of stopped frontends, until they start again",
    "On PostgreSQL, deleted rows until its vacuum reuses their space, and its own logs and archives",
];

/// The advice on the readers that a purge waits for.
const READER_ADVICE: &str = "The purge ends after these requests and jobs, which may still store a copy. \
    If one is stuck, a site administrator can end it by restarting its frontend.";

/// The status of a purge.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Purge)]
pub(crate) struct PurgeStatus {
    pub(crate) id: i64,
    /// `named`, `wiki` for named content of the wiki, or `unreachable` for the maintenance extent `drop`.
    #[schema(value_type = String)]
    pub(crate) kind: PurgeKind,
    /// `removing`, `evicting`, `erasing` or `waiting`; in the end `gone`, or `stopped` if the block was lifted while it
    /// waited.
    #[schema(value_type = String)]
    pub(crate) status: Stage,
    pub(crate) creator: Option<String>,
    created_at: String,
    finished_at: Option<String>,
    pub(crate) html_url: String,
    /// Whether pushes of the content are refused.
    pub(crate) is_blocking: bool,
    /// Whether the last attempt failed. It is repeated.
    pub(crate) is_failing: bool,
    pub(crate) waiting_for: PurgeObstacles,
    /// The LFS objects whose bytes stay, because another repository or a package has the same file.
    pub(crate) kept_lfs_objects: Vec<String>,
    /// The copies that a purge cannot remove.
    out_of_reach: Vec<String>,
    #[serde(skip)]
    pub(crate) created: Timestamp,
}

/// The things that a purge waits for.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PurgeObstacles {
    /// The repositories whose own refs still reach the content, as far as the caller can see them.
    pub(crate) repositories: Vec<String>,
    /// The other such repositories, including deleted ones that can still be restored.
    pub(crate) hidden_repository_count: u64,
    /// The frontends that have not emptied their caches, or whose earlier requests and jobs have not ended.
    pub(crate) frontend_count: u64,
    /// Those requests and jobs: the oldest of each frontend and repository.
    pub(crate) readers: Vec<PurgeReader>,
    /// The advice for an administrator.
    pub(crate) advice: Option<String>,
    /// The storage nodes that have not erased the content.
    pub(crate) nodes: Vec<u64>,
}

/// A request or job in progress that may have read the content.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PurgeReader {
    /// `request` or `job`.
    #[schema(value_type = String)]
    pub(crate) kind: ReaderKind,
    pub(crate) frontend_id: i64,
    /// The frontend's host and process. Only site administrators see it.
    pub(crate) host: Option<String>,
    since: String,
    #[serde(skip)]
    pub(crate) started: Timestamp,
}

/// Returns the readers among what a purge waits for.
fn list_readers(awaited: &[&Awaited], viewer: &Viewer) -> Vec<PurgeReader> {
    let is_admin = authorize_administration(viewer, Level::Read) == Access::Granted;
    let readers = awaited.iter().filter_map(|it| {
        let (kind, started) = it.kind.zip(it.since)?;
        Some(PurgeReader {
            kind,
            frontend_id: it.frontend_id,
            host: is_admin.then(|| it.host.clone()),
            since: rfc3339(started),
            started,
        })
    });
    readers.take(LISTED_ITEMS).collect()
}

/// Returns the path of the page that lists a repository's purges.
pub(crate) fn settings_path(repository: &Repository) -> String {
    format!("/{}/settings/purges", repository.full_name())
}

impl PurgeModule {
    pub(crate) async fn find(
        &self,
        repository: &Repository,
        id: PurgeId,
    ) -> Result<Purge, PurgeError> {
        let found = Purge::find(&self.db, id).await?;
        let found = found.filter(|purge| purge.repository_id == repository.key);
        found.ok_or(PurgeError::NotFound)
    }

    pub(crate) async fn status(
        &self,
        client: (&Viewer, &BaseUrl),
        repository: &Repository,
        id: PurgeId,
    ) -> Result<PurgeStatus, PurgeError> {
        let purge = self.find(repository, id).await?;
        let mut described = Box::pin(self.describe(client, repository, vec![purge])).await?;
        described.pop().ok_or(PurgeError::NotFound)
    }

    /// Lists a repository's purges, the newest first.
    pub(crate) async fn list(
        &self,
        client: (&Viewer, &BaseUrl),
        repository: &Repository,
        slice: Slice,
    ) -> Result<Page<PurgeStatus>, DbError> {
        let condition = "p.repository_id = $1 ORDER BY p.created DESC, p.id";
        let select = Purge::select(sql!(condition, repository.key));
        let Page { items, total } = self.db.fetch_page(select, slice).await?;
        let items = Box::pin(self.describe(client, repository, items)).await?;
        Ok(Page { items, total })
    }

    async fn describe(
        &self,
        (viewer, base): (&Viewer, &BaseUrl),
        repository: &Repository,
        purges: Vec<Purge>,
    ) -> Result<Vec<PurgeStatus>, DbError> {
        if purges.is_empty() {
            return Ok(Vec::new());
        }
        let of_purges = |select: &str| {
            SqlBuilder::new(sql!(select))
                .push_in("AND purge_id", purges.iter().map(|purge| purge.id))
                .push(sql!("ORDER BY 1, 2 LIMIT $1", PAGE_ROWS))
                .build()
        };
        let waiting = of_purges(
            "SELECT purge_id, repository_id FROM content_purge_targets WHERE stage = 'waiting'",
        );
        let kept = of_purges(
            "SELECT purge_id, oid FROM content_purge_objects WHERE repository_id = 0 AND kind = 'kept_lfs'",
        );
        let waiting: Vec<(PurgeId, RepositoryKey)> = self.db.fetch_all(waiting).await?;
        let kept: Vec<(PurgeId, String)> = self.db.fetch_all(kept).await?;
        let keys = Vec::from_iter(waiting.iter().map(|it| it.1));
        let visible = self.state.forge.repositories.visible(viewer, &keys).await?;
        let evicting = purges.iter().filter(|it| it.stage == Stage::Evicting);
        let evicting = Vec::from_iter(evicting.map(|it| it.id));
        let awaited = self.awaited(&evicting).await?;
        let path = settings_path(repository);
        let describe = |purge: Purge| {
            let named = visible
                .iter()
                .filter(|it| waiting.contains(&(purge.id, it.key)));
            let mut named = Vec::from_iter(named.take(LISTED_ITEMS).map(Repository::full_name));
            named.sort();
            let kept = kept.iter().filter(|it| it.0 == purge.id).take(LISTED_ITEMS);
            let awaited = Vec::from_iter(awaited.iter().filter(|it| it.purge_id == purge.id));
            let frontends = HashSet::<i64>::from_iter(awaited.iter().map(|it| it.frontend_id));
            let readers = list_readers(&awaited, viewer);
            let nodes = purge.waiting_nodes.split(' ');
            PurgeStatus {
                id: purge.id.0,
                kind: purge.kind,
                status: purge.stage,
                created_at: rfc3339(purge.created),
                finished_at: purge.finished.map(rfc3339),
                html_url: format!("{}{path}/{}", base.as_str(), purge.id),
                is_blocking: purge.is_blocking,
                is_failing: purge.is_failing,
                waiting_for: PurgeObstacles {
                    hidden_repository_count: purge
                        .waiting_targets
                        .saturating_sub(named.len() as u64),
                    repositories: named,
                    frontend_count: frontends.len() as u64,
                    advice: (!readers.is_empty()).then(|| READER_ADVICE.to_owned()),
                    readers,
                    nodes: nodes.filter_map(|id| id.parse().ok()).collect(),
                },
                kept_lfs_objects: kept.map(|it| it.1.clone()).collect(),
                out_of_reach: OUT_OF_REACH.map(str::to_owned).into(),
                created: purge.created,
                creator: purge.creator,
            }
        };
        Ok(purges.into_iter().map(describe).collect())
    }
}

//! The list of everything that holds some content, which an administrator sees before a purge.

use domain::{Action, Failure, Repository, RepositoryKey, Unit, Viewer};
use frontend_core::content_purge::PurgedContent;
use frontend_core::request::BaseUrl;
use git_id::{ObjectId, RefName};
use git_store::View;
use platform_db::sql;
use serde::Serialize;
use utoipa::ToSchema;

use crate::error::PurgeError;
use crate::leak::{Leak, PurgeOption};
use crate::limits::{LISTED_ITEMS, PREVIEWED_FORKS};
use crate::schema::parse;
use crate::{PurgeModule, commands};

/// Everything that holds the content. Lists have at most 100 entries.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct PurgePreview {
    /// The commits and tags that are removed: the named ones, and those that contain the content or build on it.
    pub(crate) commit_count: usize,
    /// The versions of files that are removed.
    pub(crate) file_count: usize,
    /// The refs that must be rewritten or deleted before the purge can start.
    pub(crate) refs: Vec<String>,
    pub(crate) ref_count: usize,
    /// Shell commands that rewrite those refs.
    pub(crate) commands: Vec<String>,
    /// Files that a named commit adds, but that stay because other commits have them too.
    pub(crate) kept_paths: Vec<String>,
    pub(crate) lfs_objects: Vec<PurgedLfsObject>,
    /// The forks that hold the content and that the caller can read.
    pub(crate) forks: Vec<PurgedFork>,
    /// The other forks that hold it.
    pub(crate) hidden_fork_count: usize,
    /// The forks that the preview has not searched. The purge covers them too.
    pub(crate) unsearched_fork_count: u64,
    /// Whether the repository is a fork whose parent holds the content. The purge does not change the parent.
    pub(crate) is_held_by_parent: bool,
    pub(crate) holders: Vec<PurgeHolder>,
}

/// An LFS object that is removed.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PurgedLfsObject {
    pub(crate) oid: String,
    pub(crate) size: u64,
}

/// A fork that holds the content.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PurgedFork {
    pub(crate) full_name: String,
    /// The refs that its owner must rewrite or delete before the purge can end.
    pub(crate) refs: Vec<String>,
}

/// Something besides git that holds the content, such as a pull request.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PurgeHolder {
    pub(crate) kind: String,
    pub(crate) description: String,
    pub(crate) html_url: Option<String>,
}

/// All forks of `$1`, also indirect and deleted ones, as the table `network`.
const NETWORK: &str = "WITH RECURSIVE forks (id, fork_of, storage) AS (\
     SELECT id, fork_of, storage FROM repositories WHERE fork_of IS NOT NULL UNION ALL \
     SELECT id, fork_of, storage FROM removed_repositories WHERE fork_of IS NOT NULL), \
     network (id, storage) AS (SELECT id, storage FROM forks WHERE fork_of = $1 UNION \
     SELECT f.id, f.storage FROM network n JOIN forks f ON f.fork_of = n.id)";

fn listed(refs: &[RefName]) -> Vec<String> {
    refs.iter()
        .take(LISTED_ITEMS)
        .map(RefName::to_string)
        .collect()
}

impl PurgeModule {
    /// Lists what holds the content, and changes nothing.
    pub(crate) async fn preview(
        &self,
        (viewer, base): (&Viewer, &BaseUrl),
        repository: &Repository,
        request: &PurgeOption,
    ) -> Result<PurgePreview, PurgeError> {
        let repository = &request.subject(repository);
        let resolved = Box::pin(self.resolve(repository, request)).await?;
        let (leak, base) = (&resolved.leak, base.as_str());
        let clone_url = format!("{base}/{}.git", repository.full_name());
        let mut lfs = self.stored_lfs(repository, &resolved.reach.lfs).await?;
        lfs.retain(|object| !leak.lfs.contains(object));
        let lfs = leak.lfs.iter().chain(&lfs).take(LISTED_ITEMS);
        let mut preview = PurgePreview {
            commit_count: resolved.reach.commits.len(),
            file_count: resolved.reach.blobs.len(),
            refs: listed(&resolved.user_refs),
            ref_count: resolved.user_refs.len(),
            commands: commands::rewrite(&clone_url, &request.paths, &resolved),
            kept_paths: resolved
                .kept_paths
                .iter()
                .take(LISTED_ITEMS)
                .cloned()
                .collect(),
            lfs_objects: Vec::from_iter(lfs.map(|it| PurgedLfsObject {
                oid: it.id.to_string(),
                size: it.size,
            })),
            ..PurgePreview::default()
        };
        // Only a parent that the caller can read is searched, since its content is none of their business otherwise.
        let parents = &self.state.forge.repositories;
        let parent = parents.visible(viewer, repository.fork_of.as_slice());
        if let Some(parent) = parent.await?.pop()
            && parent.allows(viewer, Action::Read, Unit::Code)
        {
            preview.is_held_by_parent = Box::pin(self.holds(&parent, leak)).await?;
        }
        if !repository.is_wiki() {
            Box::pin(self.preview_forks(viewer, repository, leak, &mut preview)).await?;
        }
        let content = PurgedContent {
            repository: repository.clone(),
            commits: resolved.reach.commits,
            blobs: resolved.reach.blobs,
        };
        for step in self.steps_for(repository) {
            let holders = step.holders(&content).await.map_err(PurgeError::Step)?;
            let holders = holders.into_iter().take(LISTED_ITEMS);
            preview.holders.extend(holders.map(|it| PurgeHolder {
                kind: it.kind.to_owned(),
                description: it.description,
                html_url: it.path.map(|path| format!("{base}{path}")),
            }));
        }
        Ok(preview)
    }

    async fn preview_forks(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        leak: &Leak,
        preview: &mut PurgePreview,
    ) -> Result<(), PurgeError> {
        let select = format!(
            "{NETWORK} SELECT id, storage, (SELECT count(*) FROM network) AS total FROM network ORDER BY id LIMIT $2"
        );
        let select = sql!(select, repository.key, PREVIEWED_FORKS);
        let forks: Vec<(RepositoryKey, String, u64)> = self.db.fetch_all(select).await?;
        preview.unsearched_fork_count = forks.first().map_or(0, |it| it.2 - forks.len() as u64);
        let repositories = &self.state.forge.repositories;
        let keys = Vec::from_iter(forks.iter().map(|it| it.0));
        let mut readable = repositories.visible(viewer, &keys).await?;
        readable.retain(|fork| fork.allows(viewer, Action::Read, Unit::Code));
        for (key, storage, _) in forks {
            let Some(fork) = repositories.by_storage(parse(&storage)?).await? else {
                continue;
            };
            if !Box::pin(self.holds(&fork, leak)).await? {
                continue;
            }
            if !readable.iter().any(|it| it.key == key) {
                preview.hidden_fork_count += 1;
                continue;
            }
            let reach = self
                .state
                .git
                .find_holders(&fork, &leak.selection())
                .await?;
            let refs = self.user_refs(&fork, &reach.refs).await;
            preview.forks.push(PurgedFork {
                full_name: fork.full_name(),
                refs: listed(&refs.map_err(PurgeError::Step)?),
            });
        }
        preview.forks.sort_by(|a, b| a.full_name.cmp(&b.full_name));
        Ok(())
    }

    /// Returns whether a repository has an object of the leak, reachable or not.
    pub(crate) async fn holds(
        &self,
        repository: &Repository,
        leak: &Leak,
    ) -> Result<bool, PurgeError> {
        let view = match View::open(&self.state.git, repository).await {
            Err(error) if error.failure() == Failure::NotFound => return Ok(false),
            view => view?,
        };
        let ids: Vec<ObjectId> = leak.ids();
        let has_objects = view.read(move |objects| Ok(ids.iter().any(|id| objects.contains(id))));
        Ok(has_objects.await? || !self.stored_lfs(repository, &leak.lfs).await?.is_empty())
    }
}

//! Listing pull requests, and loading what a page of them refers to.

use domain::organizations::{Team, TeamFilter};
use domain::{Action, DbError, Page, Repository, Slice, TeamId, Unit, Viewer};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use git_store::View;
use platform_db::sql;
use tracker_core::query::distinct;
use tracker_core::{IssueFilter, Kind, authorize};

use crate::error::Result;
use crate::limits::{CHUNK, SEARCHED_FOR_COMMIT};
use crate::pull::OPEN;
use crate::reviewers::sees_teams;
use crate::{Pull, Pulls};

/// The open or merged pull requests of the repository `$1` whose head or merge commit is `$2`.
const ENDING_AT: &str = "SELECT i.id FROM issues i WHERE i.id IN (SELECT issue_id FROM pulls \
    WHERE repository_id = $1 AND head_commit = $2 UNION SELECT issue_id FROM pulls \
    WHERE repository_id = $1 AND merge_commit = $2) AND (i.is_closed = 0 OR i.merged IS NOT NULL) \
    ORDER BY i.number LIMIT $3";

/// The recently updated pull requests of the repository `$1`, and those merged next after `$2`.
const CANDIDATES: &str = "SELECT id FROM (SELECT id FROM issues WHERE repository_id = $1 \
    AND is_pull = 1 AND is_closed IN (0, 1) AND (is_closed + 0 = 0 OR merged IS NOT NULL) \
    ORDER BY updated DESC LIMIT $3) AS recent UNION SELECT id FROM (SELECT id FROM issues \
    WHERE repository_id = $1 AND is_pull = 1 AND is_closed = 1 AND closed >= $2 \
    AND merged IS NOT NULL ORDER BY closed LIMIT $3) AS later";

/// Returns whether a commit is one of a pull request's, or one that its merge made.
fn has_commit(services: &dyn Services, pull: &Pull, commit: ObjectId) -> Result<bool, ReadError> {
    if pull.analysis.commit_ids(services)?.contains(&commit) {
        return Ok(true);
    }
    let Some(merge) = pull.merge else {
        return Ok(false);
    };
    let brought = services.compare(&pull.analysis.base, &merge.commit)?.ahead;
    // The recorded base of an imported or manual merge may be older than the merge's parent.
    Ok(brought.len() <= pull.analysis.commits + 1 && brought.contains(&commit))
}

impl Pulls {
    /// Lists pull requests as they are stored.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        mut filter: IssueFilter,
        slice: Slice,
    ) -> Result<Page<Pull>> {
        filter.kind = Some(Kind::Pull);
        let Page { items, total } = self
            .tracker
            .list_issues(viewer, repository, &filter, slice)
            .await?;
        let items = self.of_issues(items).await?;
        Ok(Page { items, total })
    }

    /// Lists by number the open and merged pull requests that have a commit. Heads and merge commits
    /// are always found, and other commits within [`SEARCHED_FOR_COMMIT`].
    #[boxed::future]
    pub async fn with_commit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        commit: ObjectId,
    ) -> Result<Vec<Pull>> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let key = repository.key;
        let mut found = self
            .select(sql!(ENDING_AT, key, commit.to_string(), CHUNK))
            .await?;
        let is_foreign = commit.as_bytes().len() != repository.hash.len_bytes();
        if is_foreign || found.iter().any(|pull| pull.merge.is_some()) {
            return Ok(found);
        }
        let view = View::open(&self.state().git, repository).await?;
        let Some(object) = view.read(move |objects| objects.commit(&commit)).await? else {
            return Ok(found);
        };
        let made = object.committer.time.saturating_mul(1000);
        let candidates = self
            .select(sql!(CANDIDATES, key, made, SEARCHED_FOR_COMMIT))
            .await?;
        let search = view.run(move |services| {
            for pull in candidates.into_iter().filter(|it| it.analysis.commits > 1) {
                match has_commit(services, &pull, commit) {
                    Ok(true) => found.push(pull),
                    Ok(false) | Err(ReadError::Missing { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
            found.sort_by_key(Pull::number);
            found.dedup_by_key(|pull| pull.number());
            Ok(found)
        });
        Ok(search.await?)
    }

    /// Lists the base branches of a repository's open pull requests.
    #[boxed::future]
    pub async fn open_bases(
        &self,
        repository: &Repository,
        limit: usize,
    ) -> Result<Vec<String>, DbError> {
        let select = format!("SELECT DISTINCT p.base_branch {OPEN} LIMIT $2");
        self.db()
            .fetch_all(sql!(select, repository.key, limit))
            .await
    }

    /// Returns the forks of some pull requests whose code the viewer may read, and the base repository.
    #[boxed::future]
    pub async fn head_repositories(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pulls: &[Pull],
    ) -> Result<Vec<Repository>, DbError> {
        let forks = pulls.iter().filter(|pull| pull.is_from_fork());
        let forks = distinct(forks.map(|pull| pull.head_repository));
        let repositories = &self.state().forge.repositories;
        let mut all = repositories.visible(viewer, &forks).await?;
        all.retain(|fork| fork.allows(viewer, Action::Read, Unit::Code));
        all.push(repository.clone());
        Ok(all)
    }

    /// Loads teams of the repository's organization, or none if the viewer may not know them.
    #[boxed::future]
    pub async fn visible_teams(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        ids: &[TeamId],
    ) -> Result<Vec<Team>, DbError> {
        let mut found = Vec::new();
        if ids.is_empty() || !sees_teams(viewer, repository) {
            return Ok(found);
        }
        let organizations = &self.state().forge.organizations;
        let filter = TeamFilter {
            organization: Some(repository.owner.id),
            ..TeamFilter::default()
        };
        let mut slice = Slice {
            limit: CHUNK as u32,
            offset: 0,
        };
        loop {
            let page = organizations.teams(&filter, slice).await?;
            found.extend(page.items.into_iter().filter(|it| ids.contains(&it.id)));
            slice.offset += CHUNK as u64;
            if slice.offset >= page.total {
                return Ok(found);
            }
        }
    }
}

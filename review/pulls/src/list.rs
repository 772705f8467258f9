//! Listing pull requests, and loading what a page of them refers to.

use domain::organizations::{Team, TeamFilter};
use domain::{Action, DbError, Page, Repository, Slice, TeamId, Unit, Viewer};
use platform_db::{Db, sql};
use tracker_core::query::distinct;
use tracker_core::{IssueFilter, Kind};

use crate::error::Result;
use crate::limits::CHUNK;
use crate::pull::OPEN;
use crate::reviewers::sees_teams;
use crate::{Pull, Pulls};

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

    /// Lists the base branches of a repository's open pull requests.
    #[boxed::future]
    pub async fn open_bases(
        db: &Db,
        repository: &Repository,
        limit: usize,
    ) -> Result<Vec<String>, DbError> {
        let select = format!("SELECT DISTINCT p.base_branch {OPEN} LIMIT $2");
        db.fetch_all(sql!(select, repository.key, limit)).await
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

//! Finding the pull requests that have a commit.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use domain::{Action, DbError, Repository, Viewer};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use git_store::View;
use platform_db::{SqlBuilder, sql};
use tracker_core::query::distinct;
use tracker_core::{Kind, authorize};

use crate::error::Result;
use crate::limits::{CHUNK, SEARCHED_FOR_COMMIT};
use crate::{Pull, Pulls};

/// The recently updated pull requests of the repository `$1`, and those merged next after `$2`.
const CANDIDATES: &str = "SELECT id FROM (SELECT id FROM issues WHERE repository_id = $1 \
    AND is_pull = 1 AND is_closed IN (0, 1) AND (is_closed + 0 = 0 OR merged IS NOT NULL) \
    ORDER BY updated DESC LIMIT $3) AS recent UNION SELECT id FROM (SELECT id FROM issues \
    WHERE repository_id = $1 AND is_pull = 1 AND is_closed = 1 AND closed >= $2 \
    AND merged IS NOT NULL ORDER BY closed LIMIT $3) AS later";

/// Returns a pull request's commits, and those that its merge made.
fn commits_of(services: &dyn Services, pull: &Pull) -> Result<Vec<ObjectId>, ReadError> {
    let mut commits = pull.analysis.commit_ids(services)?;
    if let Some(merge) = pull.merge {
        match services.compare(&pull.analysis.base, &merge.commit) {
            // The recorded base of an imported or manual merge may be older than the merge's parent.
            Ok(made) if made.ahead.len() <= pull.analysis.commits + 1 => commits.extend(made.ahead),
            Ok(_) | Err(ReadError::Missing { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(commits)
}

/// Returns a pull request's head and merge commit.
fn ends(pull: &Pull) -> Vec<ObjectId> {
    pull.merge
        .iter()
        .map(|it| it.commit)
        .chain([pull.head()])
        .collect()
}

impl Pulls {
    /// Lists by number the open and merged pull requests that have a commit. Heads and merge commits
    /// are always found, and other commits within [`SEARCHED_FOR_COMMIT`].
    #[boxed::future]
    pub async fn with_commit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        commit: ObjectId,
    ) -> Result<Vec<Pull>> {
        let mut found = self.with_commits(viewer, repository, &[commit]).await?;
        let pulls = found.remove(&commit).unwrap_or_default();
        Ok(pulls.into_iter().map(Arc::unwrap_or_clone).collect())
    }

    /// Like [`Self::with_commit`], but only for heads and merge commits, so it reads no history.
    #[boxed::future]
    pub async fn ending_at_commit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        commit: ObjectId,
    ) -> Result<Vec<Pull>> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let pulls = self.ending_at(repository, &[commit]).await?;
        Ok(pulls.into_iter().map(Arc::unwrap_or_clone).collect())
    }

    /// Like [`Self::with_commit`], for a page of commits.
    #[boxed::future]
    pub async fn with_commits(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        commits: &[ObjectId],
    ) -> Result<HashMap<ObjectId, Vec<Arc<Pull>>>> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let ending = self.ending_at(repository, commits).await?;
        let mut rest: HashSet<ObjectId> = commits.iter().copied().collect();
        rest.retain(|commit| commit.kind() == repository.hash);
        let mut found: HashMap<ObjectId, Vec<Arc<Pull>>> = HashMap::new();
        for pull in &ending {
            for commit in ends(pull) {
                found.entry(commit).or_default().push(Arc::clone(pull));
                if pull.merge.is_some() {
                    rest.remove(&commit);
                }
            }
        }
        if !rest.is_empty() {
            for (commit, pull) in self.search_histories(repository, rest, ending).await? {
                found.entry(commit).or_default().push(pull);
            }
        }
        for pulls in found.values_mut() {
            pulls.sort_by_key(|pull| pull.number());
            pulls.dedup_by_key(|pull| pull.number());
        }
        Ok(found)
    }

    /// Loads the open and merged pull requests whose head or merge commit is one of these.
    #[boxed::future]
    pub async fn ending_at(
        &self,
        repository: &Repository,
        commits: &[ObjectId],
    ) -> Result<Vec<Arc<Pull>>, DbError> {
        let mut found = Vec::new();
        for commits in commits.chunks(CHUNK) {
            let ids: Vec<String> = commits.iter().map(ObjectId::to_string).collect();
            let rows = sql!(
                "SELECT issue_id FROM pulls WHERE repository_id = $1",
                repository.key
            );
            let end = ") AND (i.is_closed = 0 OR i.merged IS NOT NULL) ORDER BY i.number LIMIT $1";
            let select = SqlBuilder::new(sql!("SELECT i.id FROM issues i WHERE i.id IN ("))
                .push(rows.clone())
                .push_in("AND head_commit", &ids)
                .push(sql!("UNION"))
                .push(rows)
                .push_in("AND merge_commit", &ids)
                .push(sql!(end, CHUNK + ids.len()))
                .build();
            found.extend(self.select(select).await?.into_iter().map(Arc::new));
        }
        Ok(found)
    }

    /// Searches `pulls`, and the [`CANDIDATES`] for the oldest and the newest of some commits.
    async fn search_histories(
        &self,
        repository: &Repository,
        commits: HashSet<ObjectId>,
        mut pulls: Vec<Arc<Pull>>,
    ) -> Result<Vec<(ObjectId, Arc<Pull>)>> {
        let (view, ids) = (
            View::open(&self.state().git, repository).await?,
            commits.clone(),
        );
        let times = view.read(move |objects| {
            let mut times = Vec::new();
            for id in &ids {
                times.extend(
                    objects
                        .commit(id)?
                        .map(|it| it.committer.time.saturating_mul(1000)),
                );
            }
            Ok(distinct(
                times
                    .iter()
                    .min()
                    .into_iter()
                    .chain(times.iter().max())
                    .copied(),
            ))
        });
        for made in times.await? {
            let select = sql!(CANDIDATES, repository.key, made, SEARCHED_FOR_COMMIT);
            pulls.extend(self.select(select).await?.into_iter().map(Arc::new));
        }
        let mut seen = HashSet::new();
        pulls.retain(|pull| pull.analysis.commits > 1 && seen.insert(pull.number()));
        let search = view.run(move |services| {
            let mut found = Vec::new();
            for pull in pulls {
                let own = match commits_of(services, &pull) {
                    Err(ReadError::Missing { .. }) => continue,
                    own => own?,
                };
                let wanted = own.into_iter().filter(|it| commits.contains(it));
                found.extend(wanted.map(|commit| (commit, Arc::clone(&pull))));
            }
            Ok(found)
        });
        Ok(search.await?)
    }
}

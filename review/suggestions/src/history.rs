//! The recent commits and pull requests of a repository, with their files.

use std::sync::{Arc, LazyLock};

use domain::{AccountId, Repository};
use frontend_content::{SizedCache, Weight, decode_path, sized_cache};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use git_store::View;
use platform_db::{Statement, sql};
use review_pulls::{Pull, PullError};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::IssueId;

use crate::Suggestions;
use crate::ranking::reviewed_by;

/// The number of the base branch's latest commits that count.
const COMMITS: usize = 1000;
/// The number of the latest pull requests that count.
const PULLS: u32 = 200;
/// The most files of one change that count.
const PATHS: usize = 300;

/// The files that differ between two commits, by their ids.
static CHANGES: LazyLock<SizedCache<(Option<ObjectId>, ObjectId), Paths>> =
    LazyLock::new(|| sized_cache(16 << 20));

/// The files of a change.
#[derive(Debug, Default)]
pub(crate) struct Paths(pub(crate) Vec<String>);

impl Weight for Paths {
    fn weight(&self) -> usize {
        self.0
            .iter()
            .map(|path| path.len() + size_of::<String>())
            .sum()
    }
}

/// Returns the files that differ; none if a commit was pruned.
pub(crate) fn changed_paths(
    services: &dyn Services,
    before: Option<ObjectId>,
    after: ObjectId,
) -> Result<Arc<Paths>, ReadError> {
    let objects = services.objects();
    if !before
        .iter()
        .chain([&after])
        .all(|commit| objects.contains(commit))
    {
        return Ok(Arc::default());
    }
    CHANGES.get_or_insert_with(&(before, after), || {
        let tree = |id: ObjectId| {
            objects
                .commit(&id)
                .map(|commit| commit.map(|commit| commit.tree))
        };
        let (old, new) = (before.map(tree).transpose()?.flatten(), tree(after)?);
        let changes = match services.first_changes(old.as_ref(), new.as_ref(), PATHS) {
            Err(ReadError::TooLarge(_)) => Vec::new(),
            changes => changes?,
        };
        Ok(Arc::new(Paths(
            changes
                .iter()
                .map(|change| decode_path(change.path()))
                .collect(),
        )))
    })
}

/// A commit that is not a merge. People are e-mail addresses in lower case.
pub(crate) struct PastCommit {
    pub(crate) author: String,
    pub(crate) reviewers: Vec<String>,
    pub(crate) seconds: i64,
    pub(crate) paths: Arc<Paths>,
}

pub(crate) fn past_commits(
    services: &dyn Services,
    tip: ObjectId,
) -> Result<Vec<PastCommit>, ReadError> {
    let mut commits = Vec::new();
    if !services.objects().contains(&tip) {
        return Ok(commits);
    }
    for id in services
        .log(
            &tip,
            &LogOptions {
                limit: COMMITS,
                ..LogOptions::default()
            },
        )?
        .commits
    {
        if let Some(commit) = services
            .objects()
            .commit(&id)?
            .filter(|it| it.parents.len() <= 1)
        {
            commits.push(PastCommit {
                author: String::from_utf8_lossy(&commit.author.email).to_lowercase(),
                reviewers: reviewed_by(&String::from_utf8_lossy(&commit.message)),
                seconds: commit.committer.time,
                paths: changed_paths(services, commit.parents.first().copied(), id)?,
            });
        }
    }
    Ok(commits)
}

/// Another pull request.
#[derive(Deserialize)]
pub(crate) struct PastPull {
    pub(crate) id: IssueId,
    pub(crate) author_id: AccountId,
    pub(crate) created: Timestamp,
    head: String,
    merge_base: String,
    #[serde(skip)]
    pub(crate) paths: Arc<Paths>,
}

/// Returns a query for the ids of the latest pull requests other than this one.
pub(crate) fn latest_pulls(pull: &Pull) -> Statement {
    let query = "SELECT issue_id FROM pulls WHERE repository_id = $1 AND issue_id <> $2 ORDER BY number DESC LIMIT $3";
    sql!(query, pull.issue.repository_id, pull.issue.id, PULLS)
}

impl Suggestions {
    /// Returns the repository, the pull request's files, and the latest other pull requests.
    pub(crate) async fn past_pulls(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<(View, Arc<Paths>, Vec<PastPull>), PullError> {
        let (tracker, latest) = (&self.pulls.tracker, latest_pulls(pull));
        let query = format!(
            "SELECT i.id, i.author_id, i.created, r.head, r.merge_base FROM issues i \
             JOIN pull_revisions r ON r.issue_id = i.id WHERE i.id IN ({}) \
             AND r.number = (SELECT max(n.number) FROM pull_revisions n WHERE n.issue_id = i.id) ORDER BY i.number DESC",
            latest.sql
        );
        let mut others: Vec<PastPull> = tracker
            .db
            .fetch_all(Statement::new(query, latest.params))
            .await?;
        let (view, base, head) = (
            View::open(&tracker.state.git, repository).await?,
            pull.analysis.merge_base,
            pull.head(),
        );
        let read = view.run(move |services| {
            for other in &mut others {
                if let (Ok(base), Ok(head)) = (other.merge_base.parse(), other.head.parse()) {
                    other.paths = changed_paths(services, Some(base), head)?;
                }
            }
            Ok((changed_paths(services, Some(base), head)?, others))
        });
        let (paths, others) = read.await?;
        Ok((view, paths, others))
    }
}

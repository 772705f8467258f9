//! The short model of a pull request in runs and checks. As on GitHub, those from forks have none.

use domain::{Action, Repository, RepositoryKey, Unit};
use git_id::ObjectId;
use github_core::{Context, Result, Urls};
use platform_db::{SqlBuilder, sql};
use serde::{Deserialize, Serialize};

/// The most pull requests that are listed for one commit.
const PER_COMMIT: u32 = 100;

const SELECT: &str = "SELECT p.issue_id, p.number, p.head_repository_id, p.head_branch, p.head_commit, \
    p.base_branch, p.base_commit FROM pulls p WHERE p.repository_id = $1";

#[derive(Deserialize)]
pub(crate) struct PullRow {
    issue_id: i64,
    pub(crate) number: u64,
    pub(crate) head_repository_id: RepositoryKey,
    head_branch: String,
    head_commit: String,
    base_branch: String,
    base_commit: String,
}

impl PullRow {
    pub(crate) async fn load(
        cx: &Context,
        repo: &Repository,
        numbers: Vec<u64>,
    ) -> Result<Vec<Self>> {
        if numbers.is_empty() {
            return Ok(Vec::new());
        }
        let query = SqlBuilder::new(sql!(SELECT, repo.key))
            .push_in("AND p.number", numbers)
            .build();
        Ok(cx.state.forge.db.fetch_all(query).await?)
    }
}

/// The number and the branches of a pull request.
#[derive(Clone, Debug, Serialize)]
pub struct MinimalPull {
    id: i64,
    number: u64,
    url: String,
    head: Side,
    base: Side,
}

#[derive(Clone, Debug, Serialize)]
struct Side {
    r#ref: String,
    sha: String,
    repo: SideRepository,
}

#[derive(Clone, Debug, Serialize)]
struct SideRepository {
    id: i64,
    url: String,
    name: String,
}

impl MinimalPull {
    pub(crate) fn new(urls: &Urls, repo: &Repository, row: &PullRow) -> Option<Self> {
        let side = |branch: &str, sha: &str| Side {
            r#ref: branch.to_owned(),
            sha: sha.to_owned(),
            repo: SideRepository {
                id: repo.key.0,
                url: urls.repo_api(repo, ""),
                name: repo.name.clone(),
            },
        };
        (row.head_repository_id == repo.key).then(|| Self {
            id: row.issue_id,
            number: row.number,
            url: urls.repo_api(repo, format!("/pulls/{}", row.number)),
            head: side(&row.head_branch, &row.head_commit),
            base: side(&row.base_branch, &row.base_commit),
        })
    }

    /// Lists the open pull requests whose head is a commit, if the viewer may read them.
    #[boxed::future]
    pub async fn by_head(cx: &Context, repo: &Repository, head: &ObjectId) -> Result<Vec<Self>> {
        if !repo.allows(&cx.viewer, Action::Read, Unit::Pulls) {
            return Ok(Vec::new());
        }
        let query = format!(
            "{SELECT} AND p.head_commit = $2 AND EXISTS \
             (SELECT 1 FROM issues i WHERE i.id = p.issue_id AND i.is_closed + 0 = 0) ORDER BY p.number + 0 LIMIT $3"
        );
        let query = sql!(query, repo.key, head.to_string(), PER_COMMIT);
        let rows: Vec<PullRow> = cx.state.forge.db.fetch_all(query).await?;
        Ok(rows
            .iter()
            .filter_map(|row| Self::new(&cx.urls, repo, row))
            .collect())
    }
}

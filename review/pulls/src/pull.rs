//! The row of a pull request, and the queries for it.

use std::collections::HashMap;

use domain::permissions::Consent;
use domain::{AccountId, DbError, Page, Repository, RepositoryKey, Slice, Unit, Viewer};
use frontend_core::permission::RepoUnit;
use git_id::ObjectId;
use platform_db::{Batch, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use tracker_core::{Issue, IssueId, Reviewer, set_pull_key};

use crate::analysis::hex;
use crate::error::Result;
use crate::limits::CHUNK;
use crate::{Analysis, Mergeability, PullError, Pulls};

/// The unit of pull requests, as a type parameter of `Repo`.
#[derive(Clone, Copy, Debug)]
pub struct PullsUnit;

impl RepoUnit for PullsUnit {
    const UNIT: Option<Unit> = Some(Unit::Pulls);
}

/// A pull request.
#[derive(Clone, Debug)]
pub struct Pull {
    /// Its title, state and everything else that it shares with issues.
    pub issue: Issue,
    /// The branch that it is merged into.
    pub base_branch: String,
    /// The repository of the head branch. It may be deleted, or hidden from the viewer.
    pub head_repository: RepositoryKey,
    /// The branch that it proposes.
    pub head_branch: String,
    /// Whether the head branch existed when it was last followed.
    pub has_head_branch: bool,
    /// Whether the base branch existed when it was last followed.
    pub has_base_branch: bool,
    /// Whether writers of the base repository may commit to a fork's head branch.
    pub allow_maintainer_edit: bool,
    /// The comparison of its head with its base. It stops changing once it is closed.
    pub analysis: Analysis,
    /// Why it does not follow its head branch. Its mergeability is then [`Mergeability::TooLarge`].
    pub refusal: Option<Refusal>,
    /// Why its head branch may not be copied to the base repository, as a sentence. It then stays at
    /// its last head, which can be merged.
    pub stop_reason: Option<String>,
    /// The move that it still has to make, because the pull request below it was merged or rebased.
    pub restack: Option<crate::Restack>,
    /// The agreement to share a fork's branch.
    pub(crate) consent: Option<Consent>,
    /// How it was merged.
    pub merge: Option<MergeResult>,
    /// The number of submitted comments on its lines.
    pub review_comments: u64,
    /// The head whose code owners have been requested.
    pub(crate) owners_head: String,
    /// The code owners requested so far. Each is requested only once.
    pub(crate) requested_owners: Vec<Reviewer>,
    /// The number of updates, which guards the next one.
    pub(crate) revision: u64,
}

/// A head that the base repository could not take.
#[derive(Clone, Debug)]
pub struct Refusal {
    /// The commit.
    pub head: ObjectId,
    /// The cause and the remedy, as sentences for every reader of the pull request.
    pub reason: String,
}

/// The result of merging a pull request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MergeResult {
    /// The commit that the merge made the tip of the base branch.
    pub commit: ObjectId,
    /// The account that merged it.
    pub by: AccountId,
    /// When it was merged.
    pub time: Timestamp,
}

/// One head that a pull request has had.
#[derive(Clone, Debug, Deserialize)]
pub struct Revision {
    /// Its pull request.
    pub issue_id: IssueId,
    /// Its position, from 1.
    pub number: u64,
    /// The commit. One that a force-push replaced is kept while the pull request is open.
    #[serde(with = "hex")]
    pub head: ObjectId,
    /// Its merge base at the time.
    #[serde(with = "hex")]
    pub merge_base: ObjectId,
    /// Whether it does not contain the head before it.
    pub is_forced: bool,
    /// The account that made every push since the head before it, if that is known.
    pub actor: Option<AccountId>,
    /// When the pull request got it.
    pub created: Timestamp,
}

/// Selects pull requests.
#[derive(Clone, Copy, Debug)]
pub enum By<'a> {
    /// Those into this branch.
    Base(&'a str),
    /// Those from this branch of this repository.
    Head(RepositoryKey, &'a str),
    /// Those with this head commit.
    Commit(ObjectId),
}

#[derive(Deserialize)]
struct Row {
    issue_id: IssueId,
    base_branch: String,
    head_repository_id: RepositoryKey,
    head_branch: String,
    has_head_branch: bool,
    base_commit: String,
    allow_maintainer_edit: bool,
    #[serde(deserialize_with = "from_json")]
    analysis: Analysis,
    owners_head: String,
    #[serde(deserialize_with = "from_json")]
    requested_owners: Vec<Reviewer>,
    refused_head: Option<String>,
    refusal: Option<String>,
    stop_reason: Option<String>,
    consent: Option<String>,
    restack: Option<String>,
    review_comments: u64,
    merge_commit: Option<String>,
    merged_by: Option<AccountId>,
    revision: u64,
}

const SELECT: &str = "SELECT issue_id, base_branch, head_repository_id, head_branch, \
    has_head_branch, base_commit, allow_maintainer_edit, analysis, owners_head, \
    requested_owners, refused_head, refusal, review_comments, merge_commit, merged_by, \
    stop_reason, consent, restack, revision FROM pulls";

/// The open pull requests `p` into the repository `$1`. It reads no closed one.
pub(crate) const OPEN: &str = "FROM issues i CROSS JOIN pulls p WHERE i.repository_id = $1 \
    AND i.is_pull = 1 AND i.is_closed = 0 AND p.issue_id = i.id";

/// The open pull requests `p` from the repository `$1`.
pub(crate) const OPEN_FROM: &str = "FROM pulls p CROSS JOIN issues i \
    WHERE p.head_repository_id = $1 AND i.id = p.issue_id AND i.is_closed = 0";

fn from_json<'de, D: Deserializer<'de>, T: DeserializeOwned>(input: D) -> Result<T, D::Error> {
    serde_json::from_str(&String::deserialize(input)?).map_err(D::Error::custom)
}

pub(crate) fn to_json(value: &impl Serialize) -> Result<String, DbError> {
    serde_json::to_string(value).map_err(|error| DbError::Encode(error.to_string()))
}

impl Pull {
    fn new(issue: Issue, mut row: Row) -> Self {
        let refused = row.refused_head.and_then(|head| head.parse().ok());
        let refusal = refused
            .zip(row.refusal)
            .map(|(head, reason)| Refusal { head, reason });
        if refusal.is_some() && !issue.is_closed {
            row.analysis.mergeability = Mergeability::TooLarge;
        }
        let commit = row.merge_commit.and_then(|commit| commit.parse().ok());
        let time = issue.merged.unwrap_or(issue.updated);
        Self {
            issue,
            base_branch: row.base_branch,
            head_repository: row.head_repository_id,
            head_branch: row.head_branch,
            has_head_branch: row.has_head_branch,
            has_base_branch: !row.base_commit.is_empty(),
            allow_maintainer_edit: row.allow_maintainer_edit,
            analysis: row.analysis,
            refusal,
            stop_reason: row.stop_reason,
            restack: row.restack.and_then(|it| serde_json::from_str(&it).ok()),
            consent: row.consent.and_then(|it| serde_json::from_str(&it).ok()),
            merge: commit
                .zip(row.merged_by)
                .map(|(commit, by)| MergeResult { commit, by, time }),
            review_comments: row.review_comments,
            owners_head: row.owners_head,
            requested_owners: row.requested_owners,
            revision: row.revision,
        }
    }

    /// Returns its number in the base repository.
    pub fn number(&self) -> u64 {
        self.issue.number
    }

    /// Returns its head commit.
    pub fn head(&self) -> ObjectId {
        self.analysis.head
    }

    /// Returns the path of its page.
    pub fn path(&self, repository: &Repository) -> String {
        self.issue.path(repository)
    }

    /// Returns whether it is neither closed nor merged.
    pub fn is_open(&self) -> bool {
        !self.issue.is_closed && self.merge.is_none()
    }

    /// Returns whether its head branch is in another repository.
    pub fn is_from_fork(&self) -> bool {
        self.head_repository != self.issue.repository_id
    }

    /// Returns whether it is open, not a draft, and merges without conflicts. Protection rules play
    /// no part.
    pub fn is_mergeable(&self) -> bool {
        let is_clean = self.analysis.mergeability == Mergeability::Clean;
        self.is_open()
            && !self.issue.is_draft
            && self.has_base_branch
            && is_clean
            && self.restack.is_none()
    }

    /// Returns a statement that sets [`Self::review_comments`] to the result of a `SELECT count(*)`.
    pub fn count_review_comments(issue: IssueId, count: Statement) -> Statement {
        SqlBuilder::new(sql!("UPDATE pulls SET review_comments = ("))
            .push(count)
            .push(sql!(") WHERE issue_id = $1", issue))
            .build()
    }

    /// Returns a statement that creates its row, which [`Self::save`] completes.
    pub(crate) fn insert(&self) -> Result<Statement, DbError> {
        Ok(sql!(
            "INSERT INTO pulls (issue_id, repository_id, number, base_branch, head_repository_id, \
             head_branch, allow_maintainer_edit, consent, is_lfs_checked) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, 1)",
            self.issue.id,
            self.issue.repository_id,
            self.number(),
            self.base_branch,
            self.head_repository,
            self.head_branch,
            self.allow_maintainer_edit,
            self.consent.as_ref().map(to_json).transpose()?
        ))
    }

    /// Returns a statement that stores what synchronizing changes, to which conditions can be added.
    pub(crate) fn save(&self) -> Result<SqlBuilder, DbError> {
        let base = self.has_base_branch.then_some(self.analysis.base);
        Ok(SqlBuilder::new(sql!(
            "UPDATE pulls SET has_head_branch = $1, head_commit = $2, base_commit = $3, \
             analysis = $4, owners_head = $5, requested_owners = $6, refused_head = $7, \
             refusal = $8, stop_reason = $9, revision = revision + 1 WHERE issue_id = $10",
            self.has_head_branch,
            self.recorded_head().to_string(),
            base.map(|base| base.to_string()).unwrap_or_default(),
            to_json(&self.analysis)?,
            self.owners_head,
            to_json(&self.requested_owners)?,
            self.refusal.as_ref().map(|it| it.head.to_string()),
            self.refusal.as_ref().map(|it| it.reason.clone()),
            self.stop_reason,
            self.issue.id
        )))
    }

    /// Like [`Self::save`], unless the pull request was updated or closed since it was read.
    pub(crate) fn save_if_unchanged(&self) -> Result<Statement, DbError> {
        let condition = sql!(
            "AND revision = $1 AND EXISTS (SELECT 1 FROM issues i WHERE i.id = $2 AND i.is_closed = 0)",
            self.revision,
            self.issue.id
        );
        Ok(self.save()?.push(condition).build())
    }

    /// Adds the statements that keep other pull requests between its branches from being open.
    /// Returns the index of the guard that fails if one is.
    pub(crate) fn claim_branches(&self, batch: &mut Batch) -> usize {
        let key = branches_key(self.head_repository, &self.head_branch, &self.base_branch);
        set_pull_key(batch, &self.issue, Some(&key))
    }
}

/// Returns the key that at most one open pull request of a repository has.
pub(crate) fn branches_key(source: RepositoryKey, head: &str, base: &str) -> String {
    format!("{}:{head}:{base}", source.0)
}

/// Returns a query for the numbers of the open pull requests between two branches.
pub(crate) fn open_between(
    repository: RepositoryKey,
    base: &str,
    head: (RepositoryKey, &str),
) -> Statement {
    let select = format!(
        "SELECT p.number {OPEN_FROM} AND p.head_branch = $2 AND p.repository_id = $3 \
         AND p.base_branch = $4"
    );
    sql!(select, head.0, head.1, repository, base)
}

impl Pulls {
    /// Returns a pull request that the viewer may read, up to date with its branches.
    #[boxed::future]
    pub async fn get(&self, viewer: &Viewer, repository: &Repository, number: u64) -> Result<Pull> {
        let issue = self.tracker.issue(viewer, repository, number).await?;
        let pull = self.of_issues(vec![issue]).await?.pop();
        self.refresh(repository, pull.ok_or(PullError::NOT_FOUND)?)
            .await
    }

    /// Finds a pull request as it is stored.
    #[boxed::future]
    pub async fn find(
        &self,
        repository: &Repository,
        number: u64,
    ) -> Result<Option<Pull>, DbError> {
        let select = format!("{SELECT} WHERE repository_id = $1 AND number = $2");
        let row = self
            .db()
            .fetch_optional::<Row>(sql!(select, repository.key, number));
        let Some(row) = row.await? else {
            return Ok(None);
        };
        match self.tracker.issue_by_id(row.issue_id).await? {
            // It was merged between the two reads.
            Some(issue) if issue.merged.is_some() && row.merge_commit.is_none() => {
                self.by_id(issue.id).await
            }
            issue => Ok(issue.map(|issue| Pull::new(issue, row))),
        }
    }

    /// Finds a pull request by the id of its issue, as it is stored.
    #[boxed::future]
    pub async fn by_id(&self, id: IssueId) -> Result<Option<Pull>, DbError> {
        let issue = self.tracker.issue_by_id(id).await?;
        Ok(self.of_issues(Vec::from_iter(issue)).await?.pop())
    }

    /// Returns the pull requests among some issues, in their order.
    #[boxed::future]
    pub async fn of_issues(&self, issues: Vec<Issue>) -> Result<Vec<Pull>, DbError> {
        let mut rows = HashMap::new();
        for issues in issues.chunks(CHUNK) {
            let ids = issues.iter().map(|issue| issue.id);
            let select = SqlBuilder::new(sql!(SELECT))
                .push_in("WHERE issue_id", ids)
                .build();
            let found: Vec<Row> = self.db().fetch_all(select).await?;
            rows.extend(found.into_iter().map(|row| (row.issue_id, row)));
        }
        let join = |issue: Issue| rows.remove(&issue.id).map(|row| Pull::new(issue, row));
        Ok(issues.into_iter().filter_map(join).collect())
    }

    /// Lists open pull requests into a repository by number, starting after the number `after`.
    #[boxed::future]
    pub async fn open_pulls(
        &self,
        repository: RepositoryKey,
        by: By<'_>,
        after: u64,
        limit: u32,
    ) -> Result<Vec<Pull>, DbError> {
        let condition = match by {
            By::Base(branch) => sql!("AND p.base_branch = $1", branch),
            By::Head(key, branch) => sql!(
                "AND p.head_repository_id = $1 AND p.head_branch = $2",
                key,
                branch
            ),
            By::Commit(id) => sql!("AND p.head_commit = $1", id.to_string()),
        };
        let select = SqlBuilder::new(sql!(format!("SELECT p.issue_id {OPEN}"), repository))
            .push(condition)
            .push(sql!(
                "AND i.number > $1 ORDER BY i.number LIMIT $2",
                after,
                limit
            ))
            .build();
        self.select(select).await
    }

    /// Loads the pull requests whose ids a query selects, by number.
    pub(crate) async fn select(&self, ids: Statement) -> Result<Vec<Pull>, DbError> {
        let ids: Vec<IssueId> = self.db().fetch_all(ids).await?;
        self.by_ids(&ids).await
    }

    pub(crate) async fn by_ids(&self, ids: &[IssueId]) -> Result<Vec<Pull>, DbError> {
        let mut issues = self.tracker.issues_by_ids(ids).await?;
        issues.sort_by_key(|issue| issue.number);
        self.of_issues(issues).await
    }

    /// Reads a pull request again.
    pub(crate) async fn reload(&self, pull: &Pull) -> Result<Pull> {
        self.by_id(pull.issue.id).await?.ok_or(PullError::NOT_FOUND)
    }

    /// Lists the heads that a pull request has had, newest first.
    #[boxed::future]
    pub async fn revisions(&self, pull: &Pull, slice: Slice) -> Result<Page<Revision>, DbError> {
        let select = "SELECT issue_id, number, head, merge_base, is_forced, actor, created \
            FROM pull_revisions WHERE issue_id = $1 ORDER BY number DESC";
        self.db()
            .fetch_page(sql!(select, pull.issue.id), slice)
            .await
    }

    /// Returns the last `limit` revisions of each pull request, newest first.
    #[boxed::future]
    pub async fn last_revisions(
        &self,
        pulls: &[&Pull],
        limit: u32,
    ) -> Result<Vec<Vec<Revision>>, DbError> {
        let select = "SELECT r.issue_id, r.number, r.head, r.merge_base, r.is_forced, r.actor, r.created \
            FROM pull_revisions r WHERE r.number + $1 > \
            (SELECT max(l.number) FROM pull_revisions l WHERE l.issue_id = r.issue_id)";
        let mut found = HashMap::<IssueId, Vec<Revision>>::new();
        for pulls in pulls.chunks(CHUNK) {
            let select = SqlBuilder::new(sql!(select, limit))
                .push_in("AND r.issue_id", pulls.iter().map(|it| it.issue.id))
                .push(sql!("ORDER BY r.issue_id, r.number DESC"))
                .build();
            for revision in self.db().fetch_all::<Revision>(select).await? {
                found.entry(revision.issue_id).or_default().push(revision);
            }
        }
        let of_pull = |pull: &&Pull| found.get(&pull.issue.id).cloned().unwrap_or_default();
        Ok(pulls.iter().map(of_pull).collect())
    }

    /// Returns a statement that appends the current head to the revisions.
    pub(crate) fn add_revision(
        &self,
        pull: &Pull,
        actor: Option<AccountId>,
        is_forced: bool,
    ) -> Statement {
        sql!(
            "INSERT INTO pull_revisions \
             (id, repository_id, issue_id, number, head, merge_base, is_forced, actor, created) \
             VALUES ($1, $2, $3, (SELECT COALESCE(max(r.number), 0) + 1 FROM pull_revisions r \
             WHERE r.issue_id = $3), $4, $5, $6, $7, $8)",
            self.db().new_id(),
            pull.issue.repository_id,
            pull.issue.id,
            pull.head().to_string(),
            pull.analysis.merge_base.to_string(),
            is_forced,
            actor,
            self.db().now()
        )
    }
}

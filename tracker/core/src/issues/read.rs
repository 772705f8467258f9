//! Reading issues, and what is shown beside them.

use std::collections::HashMap;
use std::sync::Arc;

use domain::{AccountId, Action, DbError, Repository, RepositoryKey, Viewer};
use platform_db::sql;

use crate::access::authorize_any;
use crate::error::Result;
use crate::limits::{IDS_PER_QUERY, ROWS_PER_QUERY};
use crate::query::{distinct, fetch_in};
use crate::{Issue, IssueDetails, IssueId, IssueParts, Tracker, TrackerError};

/// The columns of an [`Issue`] `i`, except those of its body.
pub(crate) const COLUMNS: &str = "i.id, i.repository_id, i.number, i.is_pull, i.title, i.author_id, \
     i.is_closed, i.close_reason, i.closed, i.is_draft, i.merged, i.milestone_id, i.due, i.git_ref, \
     i.lock_reason, i.pin_order, i.comment_count, i.votes, i.created, i.updated, i.version";

fn select(condition: &str) -> String {
    format!(
        "SELECT {COLUMNS}, p.body, p.content_version FROM issues i JOIN issue_posts p ON p.id = i.id WHERE {condition}"
    )
}

impl Tracker {
    /// Finds an issue or a pull request by its number.
    #[boxed::future]
    pub async fn issue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<Issue> {
        authorize_any(viewer, repository, Action::Read)?;
        let query = sql!(
            select("i.repository_id = $1 AND i.number = $2"),
            repository.key,
            number
        );
        let issue: Issue = self
            .db
            .fetch_optional(query)
            .await?
            .ok_or(TrackerError::NotFound)?;
        issue.authorize(viewer, repository, Action::Read)?;
        Ok(issue)
    }

    /// Finds an issue by its id.
    #[boxed::future]
    pub async fn issue_by_id(&self, id: IssueId) -> Result<Option<Issue>, DbError> {
        self.db.fetch_optional(sql!(select("i.id = $1"), id)).await
    }

    pub(crate) async fn reload(&self, id: IssueId) -> Result<Issue> {
        self.issue_by_id(id).await?.ok_or(TrackerError::NotFound)
    }

    /// Loads those of some issues that exist, in the given order.
    #[boxed::future]
    pub async fn issues_by_ids(&self, ids: &[IssueId]) -> Result<Vec<Issue>, DbError> {
        let issues: Vec<Issue> =
            fetch_in(&self.db, [&select("i.id"), ""], ids, ROWS_PER_QUERY).await?;
        let mut issues: HashMap<_, _> = issues.into_iter().map(|it| (it.id, it)).collect();
        Ok(ids.iter().filter_map(|id| issues.remove(id)).collect())
    }

    /// Loads those of some issues that the viewer may read, in the given order.
    #[boxed::future]
    pub async fn readable_issues(
        &self,
        viewer: &Viewer,
        ids: &[IssueId],
    ) -> Result<Vec<IssueDetails>, DbError> {
        let issues = self.issues_by_ids(ids).await?;
        let keys = distinct(issues.iter().map(|issue| issue.repository_id));
        let repositories = self.visible_repositories(viewer, &keys).await?;
        let readable = issues.into_iter().filter_map(|issue| {
            let repository = repositories.get(&issue.repository_id)?;
            issue.authorize(viewer, repository, Action::Read).ok()?;
            Some((Arc::clone(repository), issue))
        });
        let readable = readable.collect();
        self.load_details(readable, IssueParts::ALL).await
    }

    /// Loads those of some repositories that the viewer may see.
    #[boxed::future]
    pub async fn visible_repositories(
        &self,
        viewer: &Viewer,
        keys: &[RepositoryKey],
    ) -> Result<HashMap<RepositoryKey, Arc<Repository>>, DbError> {
        let mut repositories = HashMap::new();
        for keys in keys.chunks(IDS_PER_QUERY) {
            let found = self.state.forge.repositories.visible(viewer, keys).await?;
            repositories.extend(found.into_iter().map(|it| (it.key, Arc::new(it))));
        }
        Ok(repositories)
    }

    /// Loads the authors, labels, assignees, milestones and attachments of a repository's issues.
    #[boxed::future]
    pub async fn details(
        &self,
        repository: &Repository,
        issues: Vec<Issue>,
    ) -> Result<Vec<IssueDetails>, DbError> {
        let repository = Arc::new(repository.clone());
        let issues = issues
            .into_iter()
            .map(|issue| (Arc::clone(&repository), issue));
        let issues = issues.collect();
        self.load_details(issues, IssueParts::ALL).await
    }

    /// Like [`Self::details`], for one issue.
    #[boxed::future]
    pub async fn detail(
        &self,
        repository: &Repository,
        issue: Issue,
    ) -> Result<IssueDetails, DbError> {
        self.detail_with(repository, issue, IssueParts::ALL).await
    }

    /// Like [`Self::detail`], and looks only for the parts that the issue has.
    #[boxed::future]
    pub async fn detail_with(
        &self,
        repository: &Repository,
        issue: Issue,
        parts: IssueParts,
    ) -> Result<IssueDetails, DbError> {
        let issues = vec![(Arc::new(repository.clone()), issue)];
        let details = self.load_details(issues, parts).await?.pop();
        details.ok_or_else(|| DbError::Decode("an issue has no details".to_owned()))
    }

    async fn load_details(
        &self,
        issues: Vec<(Arc<Repository>, Issue)>,
        parts: IssueParts,
    ) -> Result<Vec<IssueDetails>, DbError> {
        let ids_if = |has_part: bool| match has_part {
            true => Vec::from_iter(issues.iter().map(|(_, issue)| issue.id)),
            false => Vec::new(),
        };
        let [labeled, assigned, attached] =
            [parts.has_labels, parts.has_assignees, parts.has_attachments].map(ids_if);
        let posts: Vec<i64> = attached.iter().map(|id| id.0).collect();
        let milestones = distinct(issues.iter().filter_map(|(_, issue)| issue.milestone_id));
        let (mut labels, assignees, milestones, mut attachments) = Box::pin(async {
            tokio::try_join!(
                self.labels_of(&labeled),
                self.assignees_of(&assigned),
                self.milestones_by_ids(&milestones),
                self.attachments_of(&posts),
            )
        })
        .await?;
        let mut accounts: Vec<AccountId> = assignees.iter().map(|(_, account)| *account).collect();
        accounts.extend(issues.iter().map(|(_, issue)| issue.author_id));
        let accounts = self.accounts(accounts).await?;
        let planned = issues.iter().filter(|it| it.1.milestone_id.is_some());
        let planned = distinct(planned.map(|it| it.1.repository_id));
        let partial = self.with_partial_readers(&planned).await?;
        let details = issues.into_iter().map(|(repository, issue)| {
            let assigned = assignees.iter().filter(|(id, _)| *id == issue.id);
            IssueDetails {
                repository,
                author: accounts.get(issue.author_id),
                labels: labels.remove(&issue.id).unwrap_or_default(),
                assignees: assigned
                    .map(|(_, account)| accounts.get(*account))
                    .collect(),
                milestone: milestones
                    .iter()
                    .find(|it| Some(it.id) == issue.milestone_id)
                    .map(|it| match partial.contains(&issue.repository_id) {
                        true => it.clone().counting_only(issue.kind()),
                        false => it.clone(),
                    }),
                attachments: attachments.remove(&issue.id.0).unwrap_or_default(),
                issue,
            }
        });
        Ok(details.collect())
    }

    pub(super) async fn assignees_of(
        &self,
        issues: &[IssueId],
    ) -> Result<Vec<(IssueId, AccountId)>, DbError> {
        let select = "SELECT a.issue_id, a.account_id FROM issue_assignees a \
             JOIN users u ON u.id = a.account_id WHERE a.issue_id";
        fetch_in(
            &self.db,
            [select, "ORDER BY u.name_key || ''"],
            issues,
            ROWS_PER_QUERY,
        )
        .await
    }
}

//! Issues as Hub's tasks, in both directions.
//!
//! Each change counts up the task's revision. A change here is sent with its revision. A change from
//! Hub must name the present revision, and is not sent back.

use domain::{AccountId, DbError, Repository, RepositoryKey, Viewer};
use frontend_core::error::ToFailure;
use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::Job;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tracker_core::{Change, Issue, IssueChanged, IssueEdit, IssueId, NewIssue, Tracker};

use crate::client::Service;
use crate::error::{DONE, Error, JobResult, Result};
use crate::limits::{ATTEMPTS, CLAIM_TIME, ITEMS_PER_RUN};
use crate::outbox::NewDelivery;
use crate::{Platform, derive_id};

/// An issue as a task of Hub.
#[derive(Debug, Serialize, utoipa::ToSchema)]
#[schema(as = DevFlowTask)]
pub(crate) struct Task {
    /// The issue's id, which never changes.
    id: i64,
    number: u64,
    /// A number that grows with each change.
    revision: u64,
    title: String,
    body: String,
    /// `open`, `closed` or `deleted`.
    state: String,
    labels: Vec<String>,
    assignees: Vec<String>,
    url: String,
}

#[derive(Deserialize)]
struct Claim {
    account_id: AccountId,
    title: String,
    issue_id: Option<IssueId>,
    created: Timestamp,
    expires: Timestamp,
}

/// Sends the issues of a repository that have a higher number than `after`.
#[derive(Serialize, Deserialize)]
pub(crate) struct SendTasks {
    pub(crate) repository: RepositoryKey,
    pub(crate) after: u64,
}

impl Job for SendTasks {
    const NAME: &'static str = "devflow.send_tasks";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{} {}", self.repository, self.after))
    }
}

pub(super) async fn send_all(platform: Platform, job: SendTasks) -> JobResult {
    let Some(repository) = platform.repository(job.repository).await? else {
        return DONE;
    };
    let query = "SELECT id, number FROM issues WHERE repository_id = $1 AND is_pull = 0 \
                 AND number > $2 ORDER BY number LIMIT $3";
    let query = sql!(query, job.repository, job.after, ITEMS_PER_RUN);
    let issues: Vec<(IssueId, u64)> = platform.db.fetch_all(query).await?;
    for (issue, _) in &issues {
        Box::pin(platform.send_task(&repository, *issue, None)).await?;
    }
    if let Some((_, after)) = issues.get(ITEMS_PER_RUN as usize - 1).copied() {
        let mut batch = Batch::new();
        SendTasks { after, ..job }.enqueue(&platform.db, &mut batch)?;
        platform.db.execute(batch).await?;
    }
    DONE
}

/// Returns a digest of the parts that Hub can change, after an edit. The tracker may change white space.
fn digest(issue: &Issue, edit: &IssueEdit) -> i64 {
    let words = |new: &Option<String>, old: &str| {
        Vec::from_iter(new.as_deref().unwrap_or(old).split_whitespace()).join(" ")
    };
    let (title, body) = (
        words(&edit.title, &issue.title),
        words(&edit.body, &issue.body),
    );
    let state = edit.state.unwrap_or(issue.state());
    derive_id(&format!("{}\n{title}\n{body}", state.as_str()))
}

/// Returns the statement that counts up a task's revision, if that is still `revision`.
fn advance(issue: &Issue, revision: u64, edit: &IssueEdit) -> Statement {
    let upsert = "INSERT INTO devflow_tasks (id, repository_id, revision, digest) VALUES ($1, $2, $3, $5) \
                  ON CONFLICT (id) DO UPDATE SET repository_id = $2, revision = $3, digest = $5 \
                  WHERE devflow_tasks.revision = $4";
    let digest = digest(issue, edit);
    sql!(
        upsert,
        issue.id,
        issue.repository_id,
        revision + 1,
        revision,
        digest
    )
    .guarded(Guard::Rows(1))
}

fn contended() -> Error {
    Error::Unavailable("the issue is being changed by other requests; try again".to_owned())
}

impl Platform {
    fn tracker(&self) -> &Tracker {
        &self.reviews.pulls.tracker
    }

    async fn revision(&self, issue: IssueId) -> Result<u64, DbError> {
        let query = sql!("SELECT revision FROM devflow_tasks WHERE id = $1", issue);
        Ok(self.db.fetch_optional(query).await?.unwrap_or(0))
    }

    async fn describe_task(
        &self,
        repository: &Repository,
        issue: Issue,
        revision: u64,
    ) -> Result<Task> {
        let details = self.tracker().detail(repository, issue).await?;
        let issue = details.issue;
        Ok(Task {
            id: issue.id.0,
            number: issue.number,
            revision,
            state: issue.state().as_str().to_owned(),
            url: self.url(&issue.path(repository)),
            title: issue.title,
            body: issue.body,
            labels: details.labels.into_iter().map(|it| it.name).collect(),
            assignees: details.assignees.into_iter().map(|it| it.name).collect(),
        })
    }

    /// Returns an issue's task. It is at least as new as its revision.
    pub(crate) async fn task(&self, repository: &Repository, issue: IssueId) -> Result<Task> {
        let revision = self.revision(issue).await?;
        let issue = self.tracker().issue_by_id(issue).await?;
        // The claim of a repeated request may name an issue that was transferred since.
        let issue = issue.filter(|it| it.repository_id == repository.key);
        let issue = issue.ok_or(Error::NotFound("issue"))?;
        self.describe_task(repository, issue, revision).await
    }

    /// Finds an issue that the viewer may read, and that is not a pull request.
    pub(crate) async fn issue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<Issue> {
        let issue = self.tracker().issue(viewer, repository, number).await?;
        Some(issue)
            .filter(|it| !it.is_pull)
            .ok_or(Error::NotFound("issue"))
    }

    pub(super) async fn follow_issue(
        &self,
        repository: &Repository,
        event: &IssueChanged,
    ) -> Result<()> {
        match &event.change {
            Change::Deleted { issue } => self.send_task(repository, issue.id, Some(issue)).await,
            Change::Transferred { .. } => self.send_task(repository, event.issue, None).await,
            Change::Opened
            | Change::TitleChanged { .. }
            | Change::BodyEdited { .. }
            | Change::Closed { .. }
            | Change::Reopened
            | Change::LabelsChanged { .. }
            | Change::Assigned { .. }
            | Change::Unassigned { .. } => match self.is_from_hub(event).await? {
                true => Ok(()),
                false => self.send_task(repository, event.issue, None).await,
            },
            _ => Ok(()),
        }
    }

    /// Returns whether Hub knows of a change from the response to its own request.
    async fn is_from_hub(&self, event: &IssueChanged) -> Result<bool, DbError> {
        let query = match event.change {
            // The claim is linked to its issue only after the event.
            Change::Opened => {
                "SELECT id FROM devflow_task_claims WHERE repository_id = $1 AND account_id = $3 AND \
                 (issue_id = $2 OR (issue_id IS NULL AND created <= $4 AND expires > $4)) LIMIT 1"
            }
            _ => {
                "SELECT id FROM devflow_tasks WHERE repository_id = $1 AND id = $2 \
                 AND hub_account_id = $3 AND hub_changed >= $4"
            }
        };
        let query = sql!(
            query,
            event.repository,
            event.issue,
            event.actor,
            event.time
        );
        Ok(self.db.fetch_optional::<i64>(query).await?.is_some())
    }

    /// Sends an issue's present state, or its deletion, as the next revision.
    async fn send_task(
        &self,
        repository: &Repository,
        id: IssueId,
        deleted: Option<&Issue>,
    ) -> Result<()> {
        for _ in 0..ATTEMPTS {
            let revision = self.revision(id).await?;
            let issue = self.tracker().issue_by_id(id).await?.or(deleted.cloned());
            let Some(issue) = issue.filter(|it| it.repository_id == repository.key) else {
                return Ok(());
            };
            let mut batch = Batch::from(advance(&issue, revision, &IssueEdit::default()));
            let mut task = self.describe_task(repository, issue, revision + 1).await?;
            if deleted.is_some() {
                (task.state, task.title, task.body) =
                    ("deleted".to_owned(), String::new(), String::new());
            }
            let key = format!("task-{id}-{}", task.revision);
            let new = NewDelivery::new(Service::Hub, "tasks", key, json!({ "task": task }));
            self.enqueue(&mut batch, repository, new)?;
            if self.try_execute(batch).await? {
                return Ok(());
            }
        }
        Err(contended())
    }

    /// Applies Hub's change of a task whose revision is `revision`.
    pub(crate) async fn edit_task(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        (number, revision): (u64, u64),
        edit: &IssueEdit,
    ) -> Result<Task> {
        for _ in 0..ATTEMPTS {
            let issue = self.issue(viewer, repository, number).await?;
            // A change here may not have its revision yet, because that is the work of a job.
            let outdated = "SELECT id FROM devflow_tasks WHERE id = $1 AND digest <> $2";
            let outdated = sql!(outdated, issue.id, digest(&issue, &IssueEdit::default()));
            if self.db.fetch_optional::<i64>(outdated).await?.is_some() {
                Box::pin(self.send_task(repository, issue.id, None)).await?;
            }
            let present = self.revision(issue.id).await?;
            if present != revision {
                return Err(Error::Conflict(format!(
                    "the task is at revision {present}, not {revision}; read it again"
                )));
            }
            let mut batch = Batch::from(advance(&issue, revision, edit));
            let tracker = self.tracker();
            tracker
                .prepare_edit(&mut batch, viewer, repository, &issue, edit)
                .await?;
            let mark =
                "UPDATE devflow_tasks SET hub_account_id = $2, hub_changed = $3 WHERE id = $1";
            batch.push(sql!(mark, issue.id, viewer.account(), self.db.now()));
            if self.try_execute(batch).await? {
                return self.task(repository, issue.id).await;
            }
        }
        Err(contended())
    }

    /// Opens an issue for a task that began in Hub, once. Returns it, and whether it is new.
    pub(crate) async fn create_task(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        task_id: &str,
        new: NewIssue,
    ) -> Result<(IssueId, bool)> {
        let id = derive_id(&format!("task {} {task_id}", repository.key));
        let link = |issue: IssueId| {
            sql!(
                "UPDATE devflow_task_claims SET issue_id = $2 WHERE id = $1",
                id,
                issue
            )
        };
        if let Some(issue) = self.claimed_issue(repository, id).await? {
            self.db.execute(link(issue)).await?;
            return Ok((issue, false));
        }
        let now = self.db.now();
        let claim = sql!(
            "INSERT INTO devflow_task_claims (id, repository_id, account_id, title, created, expires) \
             VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (id) DO UPDATE SET \
             account_id = $3, title = $4, created = $5, expires = $6 \
             WHERE devflow_task_claims.issue_id IS NULL AND devflow_task_claims.expires <= $5",
            id,
            repository.key,
            viewer.account(),
            new.title.trim().replace('\0', ""),
            now,
            now.plus(CLAIM_TIME)
        );
        if !self
            .try_execute(claim.guarded(Guard::Rows(1)).into())
            .await?
        {
            let message = "another request is creating this task's issue; try again";
            return Err(Error::Unavailable(message.to_owned()));
        }
        match self.tracker().create_issue(viewer, repository, new).await {
            Ok(issue) => {
                let first = "INSERT INTO devflow_tasks (id, repository_id, revision, digest) \
                             VALUES ($1, $2, 0, $3) ON CONFLICT (id) DO NOTHING";
                let first = sql!(
                    first,
                    issue.id,
                    repository.key,
                    digest(&issue, &IssueEdit::default())
                );
                self.db.execute(vec![link(issue.id), first]).await?;
                Ok((issue.id, true))
            }
            Err(error) => {
                // After any other error the issue may exist, and the claim is needed to find it.
                if error.status().is_client_error() {
                    let release = sql!("DELETE FROM devflow_task_claims WHERE id = $1", id);
                    self.db.execute(release).await?;
                }
                Err(error.into())
            }
        }
    }

    /// Returns the issue of a claim, also if its request ended before it could link the two.
    async fn claimed_issue(
        &self,
        repository: &Repository,
        id: i64,
    ) -> Result<Option<IssueId>, DbError> {
        let query = "SELECT account_id, title, issue_id, created, expires FROM devflow_task_claims WHERE id = $1";
        let Some(claim) = self.db.fetch_optional::<Claim>(sql!(query, id)).await? else {
            return Ok(None);
        };
        if claim.issue_id.is_some() || claim.expires > self.db.now() {
            return Ok(claim.issue_id);
        }
        let unlinked = sql!(
            "SELECT i.id FROM issues i WHERE i.repository_id = $1 AND i.is_pull = 0 AND i.author_id = $2 \
             AND i.title = $3 AND i.created >= $4 AND i.created < $5 AND NOT EXISTS (SELECT 1 \
             FROM devflow_task_claims c WHERE c.repository_id = $1 AND c.issue_id = i.id) LIMIT 1",
            repository.key,
            claim.account_id,
            claim.title,
            claim.created,
            claim.expires
        );
        self.db.fetch_optional(unlinked).await
    }
}

//! Merges that happen later: the rows of auto-merge and of the merge queues.

use domain::repositories::MergeMethod;
use domain::{AccountId, Repository, RepositoryKey, Viewer};
use platform_db::{Batch, Db, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Event, Job};
use review_pulls::Pull;
use runtime::Timestamp;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tracker_core::{Change, IssueId};

use crate::after::JobRights;
use crate::auto::ResumeMerge;
use crate::credentials::{is_confined, may_change_workflows};
use crate::error::Result;
use crate::intent::{busy_if_guarded, still_open};
use crate::limits::{ATTEMPTS, QUEUE_LENGTH};
use crate::merge::authorize;
use crate::queue::AdvanceQueue;
use crate::queue_refs::group_branch;
use crate::{
    DestroyReason, MergeError, MergeGroup, MergeGroupAction, MergeGroupChanged, MergeOptions,
    Merger, PendingMerge, QueueEntry,
};

/// A row of `pending_merges`.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Pending {
    pub(crate) repository_id: RepositoryKey,
    pub(crate) number: u64,
    id: i64,
    pub(crate) actor_id: AccountId,
    pub(crate) branch: String,
    /// The head that may be merged, in hexadecimal.
    pub(crate) head: String,
    pub(crate) method: MergeMethod,
    options: String,
    /// The contexts of the statuses that earlier heads had, as a JSON list.
    pub(crate) contexts: String,
    sequence: u64,
    created: Timestamp,
    group_commit: Option<String>,
    group_parent: Option<String>,
    pub(crate) group_built: Option<Timestamp>,
}

/// The column `options`.
#[derive(Serialize, Deserialize)]
struct StoredOptions {
    #[serde(flatten)]
    options: MergeOptions,
    /// Whether a token for chosen repositories asked for the merge.
    #[serde(default)]
    is_confined: bool,
    #[serde(default)]
    may_change_workflows: bool,
    /// The rights of the CI job that asked for the merge.
    job_rights: Option<JobRights>,
    /// The pull request below, whose merge moves this one to the row's branch.
    parent: Option<u64>,
}

const SELECT: &str = "SELECT repository_id, number, id, actor_id, branch, head, method, options, \
    contexts, sequence, created, group_commit, group_parent, group_built FROM pending_merges";

const IN_QUEUE: &str = "WHERE repository_id = $1 AND branch = $2 AND sequence > 0";

pub(crate) fn to_json(value: &impl Serialize) -> Result<String, DbError> {
    serde_json::to_string(value).map_err(|error| DbError::Encode(error.to_string()))
}

pub(crate) fn from_json<T: DeserializeOwned>(json: &str) -> Result<T, DbError> {
    serde_json::from_str(json).map_err(|error| DbError::Decode(error.to_string()))
}

impl Pending {
    pub(crate) fn new(
        db: &Db,
        pull: &Pull,
        (viewer, actor): (&Viewer, &domain::User),
        method: MergeMethod,
        options: &MergeOptions,
        source: Option<&Self>,
    ) -> Result<Self, DbError> {
        let options = MergeOptions {
            method: Some(method),
            ..options.clone()
        };
        Ok(Self {
            repository_id: pull.issue.repository_id,
            number: pull.number(),
            id: db.new_id(),
            actor_id: actor.id,
            branch: pull.base_branch.clone(),
            head: pull.head().to_string(),
            method,
            options: to_json(&StoredOptions {
                options,
                job_rights: JobRights::of(actor),
                parent: None,
                is_confined: is_confined(actor, source)?,
                may_change_workflows: may_change_workflows(viewer, source)?,
            })?,
            contexts: "[]".to_owned(),
            sequence: 0,
            created: db.now(),
            group_commit: None,
            group_parent: None,
            group_built: None,
        })
    }

    /// Makes it wait for `parent`, and then merge into `branch`.
    pub(crate) fn after(self, parent: Option<u64>, branch: &str) -> Result<Self, DbError> {
        let options = to_json(&StoredOptions {
            parent,
            ..from_json(&self.options)?
        })?;
        Ok(Self {
            options,
            branch: branch.to_owned(),
            ..self
        })
    }

    pub(crate) fn parent(&self) -> Result<Option<u64>, DbError> {
        Ok(from_json::<StoredOptions>(&self.options)?.parent)
    }

    pub(crate) fn is_queued(&self) -> bool {
        self.sequence > 0
    }

    pub(crate) fn options(&self) -> Result<MergeOptions, DbError> {
        from_json(&self.options)
    }

    pub(crate) fn job_rights(&self) -> Result<Option<JobRights>, DbError> {
        Ok(from_json::<StoredOptions>(&self.options)?.job_rights)
    }

    pub(crate) fn is_confined(&self) -> Result<bool, DbError> {
        Ok(from_json::<StoredOptions>(&self.options)?.is_confined)
    }

    pub(crate) fn may_change_workflows(&self) -> Result<bool, DbError> {
        Ok(from_json::<StoredOptions>(&self.options)?.may_change_workflows)
    }

    pub(crate) fn group(&self) -> Option<MergeGroup> {
        let parent = self.group_parent.as_ref()?.parse().ok()?;
        Some(MergeGroup {
            branch: group_branch(&self.branch, self.number, parent),
            commit: self.group_commit.as_ref()?.parse().ok()?,
            parent,
        })
    }

    /// Limits a statement to this row, and guards that nobody has changed the row.
    pub(crate) fn only(&self, statement: Statement) -> Statement {
        let condition = "WHERE repository_id = $1 AND number = $2 AND id = $3";
        let condition = sql!(condition, self.repository_id, self.number, self.id);
        let statement = SqlBuilder::new(statement).push(condition).build();
        statement.guarded(Guard::Rows(1))
    }

    pub(crate) fn unchanged(&self) -> Statement {
        self.only(sql!("SELECT id FROM pending_merges"))
    }

    /// Returns the statements that delete the row, unless it changed or its merge has begun.
    fn delete(&self) -> [Statement; 2] {
        let intent = "SELECT id FROM merge_intents WHERE repository_id = $1 AND number = $2";
        [
            self.only(sql!("DELETE FROM pending_merges")),
            sql!(intent, self.repository_id, self.number).guarded(Guard::Rows(0)),
        ]
    }

    /// Publishes what happened to a merge group of this entry.
    pub(crate) fn announce(
        &self,
        db: &Db,
        batch: &mut Batch,
        group: &MergeGroup,
        action: MergeGroupAction,
    ) -> Result<(), DbError> {
        let event = MergeGroupChanged {
            repository: self.repository_id,
            number: self.number,
            actor: self.actor_id,
            action,
            head_ref: format!("refs/heads/{}", group.branch),
            head_sha: group.commit.to_string(),
            base_ref: format!("refs/heads/{}", self.branch),
            base_sha: group.parent.to_string(),
        };
        event.publish(db, batch)
    }

    /// Enqueues the job that acts on this row next.
    pub(crate) fn wake(&self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        let (repository, number) = (self.repository_id, self.number);
        ResumeMerge { repository, number }.enqueue(db, batch)
    }

    pub(crate) fn wake_queue(&self, db: &Db, batch: &mut Batch) -> Result<(), DbError> {
        let (repository, branch) = (self.repository_id, self.branch.clone());
        AdvanceQueue { repository, branch }.enqueue(db, batch)
    }

    fn insert(&self, issue: IssueId, is_queued: bool) -> Statement {
        let sequence = match is_queued {
            true => {
                format!("(SELECT coalesce(max(sequence), 0) + 1 FROM pending_merges {IN_QUEUE})")
            }
            false => "0".to_owned(),
        };
        let insert = format!(
            "INSERT INTO pending_merges (repository_id, branch, number, id, issue_id, actor_id, \
             head, method, options, created, sequence) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, {sequence}) ON CONFLICT DO NOTHING"
        );
        let insert = sql!(
            insert,
            self.repository_id,
            self.branch,
            self.number,
            self.id,
            issue,
            self.actor_id,
            self.head,
            self.method,
            self.options,
            self.created
        );
        insert.guarded(Guard::Rows(1))
    }
}

impl Merger {
    /// Loads the pending merges that meet a condition.
    pub(crate) async fn pending_rows(&self, condition: Statement) -> Result<Vec<Pending>> {
        let select = SqlBuilder::new(sql!(SELECT)).push(condition).build();
        Ok(self.db().fetch_all(select).await?)
    }

    pub(crate) async fn pending_row(
        &self,
        key: RepositoryKey,
        number: u64,
    ) -> Result<Option<Pending>> {
        let condition = sql!("WHERE repository_id = $1 AND number = $2", key, number);
        Ok(self.pending_rows(condition).await?.pop())
    }

    pub(crate) async fn queue_rows(
        &self,
        key: RepositoryKey,
        branch: &str,
        limit: usize,
    ) -> Result<Vec<Pending>> {
        let condition = format!("{IN_QUEUE} ORDER BY sequence, number LIMIT $3");
        self.pending_rows(sql!(condition, key, branch, limit)).await
    }

    /// Lists the merge queue of a branch, next to merge first.
    #[boxed::future]
    pub async fn queue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        branch: &str,
    ) -> Result<Vec<QueueEntry>> {
        tracker_core::authorize(
            viewer,
            repository,
            tracker_core::Kind::Pull,
            domain::Action::Read,
        )?;
        self.entries(repository, branch).await
    }

    async fn entries(&self, repository: &Repository, branch: &str) -> Result<Vec<QueueEntry>> {
        if git_id::RefName::branch(branch).is_err() {
            return Ok(Vec::new());
        }
        let rows = self
            .queue_rows(repository.key, branch, QUEUE_LENGTH)
            .await?;
        let open = "SELECT number, title FROM issues WHERE repository_id = $1 AND is_closed = 0";
        let mut open = SqlBuilder::new(sql!(open, repository.key));
        open.push_in("AND number", rows.iter().map(|row| row.number));
        let titles: Vec<(u64, String)> = self.db().fetch_all(open.build()).await?;
        let titled = rows.iter().filter_map(|row| {
            let found = titles.iter().find(|(number, _)| *number == row.number);
            Some((row, &found?.1))
        });
        let entries = titled.zip(1..).map(|((row, title), position)| QueueEntry {
            position,
            number: row.number,
            title: title.clone(),
            actor: row.actor_id,
            queued: row.created,
            method: row.method,
            group: row.group(),
        });
        Ok(entries.collect())
    }

    /// Returns the auto-merge or queue entry of a pull request that the caller loaded for a viewer.
    #[boxed::future]
    pub async fn pending(
        &self,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<Option<PendingMerge>> {
        let row = self.pending_row(repository.key, pull.number()).await?;
        let Some(row) = row.filter(|_| pull.is_open()) else {
            return Ok(None);
        };
        if !row.is_queued() {
            let (actor, method) = (row.actor_id, row.method);
            return Ok(Some(PendingMerge::Auto { actor, method }));
        }
        let mut entries = self.entries(repository, &row.branch).await?.into_iter();
        Ok(entries
            .find(|entry| entry.number == row.number)
            .map(PendingMerge::Queued))
    }

    /// Disables auto-merge, or takes the pull request out of the merge queue.
    #[boxed::future]
    pub async fn cancel(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<()> {
        let user = authorize(viewer, repository)?;
        for _ in 0..ATTEMPTS {
            self.settle_any(repository, number).await?;
            let pull = self.pulls().find(repository, number).await?;
            let pull = pull.ok_or(MergeError::NotFound)?;
            let row = self.pending_row(repository.key, number).await?;
            let row = row
                .filter(|_| pull.is_open())
                .ok_or(MergeError::NotPending)?;
            let mut batch = Batch::new();
            batch.push(still_open(&pull));
            match self
                .remove(batch, &row, &pull, (user.id, String::new()))
                .await
            {
                Err(MergeError::Busy) => {}
                result => return result,
            }
        }
        Err(MergeError::Busy)
    }

    pub(crate) async fn enable_auto_merge(
        &self,
        pull: &Pull,
        row: &Pending,
        replaces: bool,
    ) -> Result<()> {
        let mut batch = Batch::new();
        let insert = self.add_auto_merge(&mut batch, pull, row, replaces).await?;
        match self.db().execute(batch).await {
            Err(error) if error.failed_guard() == Some(insert) => Err(MergeError::AlreadyPending),
            result => result.map(drop).map_err(busy_if_guarded),
        }
    }

    /// Returns the index of the guard that fails if a merge is pending already.
    pub(crate) async fn add_auto_merge(
        &self,
        batch: &mut Batch,
        pull: &Pull,
        row: &Pending,
        replaces: bool,
    ) -> Result<usize> {
        batch.push(still_open(pull));
        if replaces
            && let Some(old) = self.pending_row(row.repository_id, row.number).await?
            && !old.is_queued()
        {
            batch.extend(old.delete());
            let change = Change::AutoMergeDisabled {
                reason: String::new(),
            };
            self.tracker()
                .record(batch, &pull.issue, row.actor_id, change)?;
        }
        let insert = batch.push(row.insert(pull.issue.id, false));
        let method = row.method.as_str().to_owned();
        let change = Change::AutoMergeEnabled { method };
        self.tracker()
            .record(batch, &pull.issue, row.actor_id, change)?;
        row.wake(self.db(), batch)?;
        Ok(insert)
    }

    /// Appends a pull request to the queue, which ends its auto-merge.
    pub(crate) async fn join_queue(
        &self,
        pull: &Pull,
        row: &Pending,
        source: Option<&Pending>,
    ) -> Result<()> {
        let mut batch = Batch::new();
        batch.push(still_open(pull));
        if let Some(source) = source {
            batch.push(source.unchanged());
        }
        let delete = "DELETE FROM pending_merges WHERE issue_id = $1 AND sequence = 0";
        batch.push(sql!(delete, pull.issue.id));
        let insert = batch.push(row.insert(pull.issue.id, true));
        let excess = format!("SELECT id FROM pending_merges {IN_QUEUE} LIMIT 1 OFFSET $3");
        let excess = sql!(excess, row.repository_id, row.branch, QUEUE_LENGTH);
        let excess = batch.push(excess.guarded(Guard::Rows(0)));
        self.tracker()
            .record(&mut batch, &pull.issue, row.actor_id, Change::Queued)?;
        row.wake_queue(self.db(), &mut batch)?;
        match self.db().execute(batch).await {
            Err(error) if error.failed_guard() == Some(insert) => Err(MergeError::AlreadyPending),
            Err(error) if error.failed_guard() == Some(excess) => Err(MergeError::QueueFull),
            result => result.map(drop).map_err(busy_if_guarded),
        }
    }

    /// Ends a pending merge for the reason that an error gives. Transient errors are returned.
    pub(crate) async fn end(
        &self,
        repository: &Repository,
        row: &Pending,
        error: MergeError,
    ) -> Result<()> {
        if !error.is_final() {
            return Err(error);
        }
        let Some(pull) = self.pulls().find(repository, row.number).await? else {
            // The pull request was deleted.
            let mut batch = Batch::from(Vec::from(row.delete()));
            if row.is_queued() {
                row.wake_queue(self.db(), &mut batch)?;
            }
            let result = self.db().execute(batch).await;
            return result.map(drop).map_err(busy_if_guarded);
        };
        let reason = match error {
            MergeError::Closed => "the pull request was closed".to_owned(),
            error => error.to_string(),
        };
        self.remove(Batch::new(), row, &pull, (row.actor_id, reason))
            .await
    }

    /// Deletes a pending merge. Unless the pull request is merged, its timeline gets the reason.
    async fn remove(
        &self,
        mut batch: Batch,
        row: &Pending,
        pull: &Pull,
        (actor, reason): (AccountId, String),
    ) -> Result<()> {
        batch.extend(row.delete());
        let merged = pull.merge.as_ref().map(|merge| merge.commit);
        if merged.is_none() {
            let change = match row.is_queued() {
                true => Change::Dequeued { reason },
                false => Change::AutoMergeDisabled { reason },
            };
            self.tracker()
                .record(&mut batch, &pull.issue, actor, change)?;
        }
        if let Some(group) = row.group() {
            let reason = match merged == Some(group.commit) {
                true => DestroyReason::Merged,
                false => DestroyReason::Dequeued,
            };
            row.announce(
                self.db(),
                &mut batch,
                &group,
                MergeGroupAction::Destroyed(reason),
            )?;
        }
        if row.is_queued() {
            row.wake_queue(self.db(), &mut batch)?;
        }
        self.db()
            .execute(batch)
            .await
            .map(drop)
            .map_err(busy_if_guarded)
    }
}

use git_id::ObjectId;
use platform_db::{Batch, DbError, Failure, Guard, Statement, sql};
use platform_jobs::Event;

use crate::limits::{
    STATUS_CONTEXT, STATUS_CONTEXTS_PER_COMMIT, STATUS_DESCRIPTION, STATUSES_PER_COMMIT, WEBSITE,
};
use crate::repositories::is_website;
use crate::statuses::read::COLUMNS;
use crate::statuses::{Status, StatusId, StatusSet, StatusState, Statuses};
use crate::{AccountId, RepositoryKey};

/// A status to set.
#[derive(Clone, Copy, Debug)]
pub struct NewStatus<'a> {
    /// The name of the check. Empty text stands for `default`.
    pub context: &'a str,
    /// The outcome.
    pub state: StatusState,
    /// A short explanation; may be empty.
    pub description: &'a str,
    /// An `http` or `https` address with details; may be empty.
    pub target_url: &'a str,
    /// The account that sets it.
    pub creator: Option<AccountId>,
}

/// What a status stands for.
#[derive(Clone, Copy, Debug)]
pub enum StatusSource<'a> {
    /// Only itself.
    Plain,
    /// The CI jobs with this name.
    Job(&'a str),
    /// The check run with this id.
    CheckRun(i64),
}

/// The reason why a status was not set.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SetStatusError {
    /// The context is not acceptable.
    #[error("context must be one line of at most {STATUS_CONTEXT} characters")]
    Context,
    /// The description is not acceptable.
    #[error("description must have at most {STATUS_DESCRIPTION} characters and no NUL")]
    Description,
    /// The address is not acceptable.
    #[error("target_url must be an http:// or https:// address of at most {WEBSITE} bytes")]
    TargetUrl,
    /// The commit has too many statuses.
    #[error(
        "a commit has at most {STATUSES_PER_COMMIT} statuses in {STATUS_CONTEXTS_PER_COMMIT} contexts"
    )]
    TooMany,
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl SetStatusError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }
}

impl NewStatus<'_> {
    fn check(&self) -> Result<(), SetStatusError> {
        let context = self.context.trim();
        if context.chars().count() > STATUS_CONTEXT || context.contains(char::is_control) {
            return Err(SetStatusError::Context);
        }
        if self.description.chars().count() > STATUS_DESCRIPTION || self.description.contains('\0')
        {
            return Err(SetStatusError::Description);
        }
        match is_website(self.target_url.trim()) {
            true => Ok(()),
            false => Err(SetStatusError::TargetUrl),
        }
    }
}

impl Statuses {
    /// Adds a status to a commit and publishes [`StatusSet`]. It needs the job tables.
    #[boxed::future]
    pub async fn set(
        &self,
        repository: RepositoryKey,
        commit: &ObjectId,
        new: NewStatus<'_>,
    ) -> Result<Status, SetStatusError> {
        self.set_for(repository, commit, new, StatusSource::Plain)
            .await
    }

    /// Like [`set`](Self::set), for a status that may mirror something else.
    #[boxed::future]
    pub async fn set_for(
        &self,
        repository: RepositoryKey,
        commit: &ObjectId,
        new: NewStatus<'_>,
        source: StatusSource<'_>,
    ) -> Result<Status, SetStatusError> {
        let mut batch = Batch::new();
        let read = self.add_to_batch(&mut batch, repository, &commit.to_string(), new, source)?;
        match self.db.execute(batch).await {
            Ok(results) => Ok(results.one(read)?),
            Err(error) if error.failed_guard() == Some(read) => Err(SetStatusError::TooMany),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the statement after which a check run's status no longer counts.
    pub fn retire_check_run(repository: RepositoryKey, commit: &str, id: i64) -> Statement {
        sql!(
            "UPDATE commit_statuses SET is_latest = 0 \
             WHERE repository_id = $1 AND commit_id = $2 AND is_latest = 1 AND check_run_id = $3",
            repository,
            commit,
            id
        )
    }

    /// Adds the statements that set a status. Returns the index of the one that selects it, whose
    /// guard fails if the commit has [too many](SetStatusError::TooMany).
    pub fn add_to_batch(
        &self,
        batch: &mut Batch,
        repository: RepositoryKey,
        commit: &str,
        new: NewStatus<'_>,
        source: StatusSource<'_>,
    ) -> Result<usize, SetStatusError> {
        const OF_COMMIT: &str = "FROM commit_statuses WHERE repository_id = $1 AND commit_id = $2";
        new.check()?;
        let context = Some(new.context.trim()).filter(|context| !context.is_empty());
        let context = context.unwrap_or("default");
        let (id, commit) = (StatusId(self.db.new_id()), commit.to_owned());
        let (check_run, job_name) = match source {
            StatusSource::Plain => (None, None),
            StatusSource::Job(name) => (None, Some(name)),
            StatusSource::CheckRun(id) => (Some(id), None),
        };
        batch.push(sql!(
            "UPDATE commit_statuses SET is_latest = 0 \
             WHERE repository_id = $1 AND commit_id = $2 AND is_latest = 1 AND lower(context) = lower($3) \
             AND CASE WHEN check_run_id IS NULL THEN 0 ELSE 1 END = CAST($4 AS BIGINT)",
            repository,
            commit,
            context,
            check_run.is_some()
        ));
        let insert = format!(
            "INSERT INTO commit_statuses (repository_id, commit_id, id, number, is_latest, \
             context, state, description, target_url, creator_id, created, check_run_id, job_name) \
             VALUES ($1, $2, $3, (SELECT coalesce(max(number), 0) + 1 {OF_COMMIT}), 1, \
             $4, $5, $6, $7, $8, $9, $10, $11)"
        );
        batch.push(sql!(
            insert,
            repository,
            commit,
            id,
            context,
            new.state,
            new.description,
            new.target_url.trim(),
            new.creator,
            self.db.now(),
            check_run,
            job_name
        ));
        let within_limits = format!(
            "SELECT {COLUMNS} FROM commit_statuses WHERE id = $3 AND number <= $4 \
             AND (SELECT count(*) {OF_COMMIT} AND is_latest = 1) <= $5"
        );
        let limits = (STATUSES_PER_COMMIT, STATUS_CONTEXTS_PER_COMMIT);
        let read = sql!(within_limits, repository, commit, id, limits.0, limits.1);
        let read = batch.push(read.guarded(Guard::Rows(1)));
        let event = StatusSet {
            repository,
            commit,
            status: id,
            state: new.state,
        };
        event.publish(&self.db, batch)?;
        Ok(read)
    }
}

use git_id::ObjectId;
use platform_db::{Batch, DbError, Failure, Guard, sql};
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
        const OF_COMMIT: &str = "FROM commit_statuses WHERE repository_id = $1 AND commit_id = $2";
        new.check()?;
        let context = Some(new.context.trim()).filter(|context| !context.is_empty());
        let context = context.unwrap_or("default");
        let (id, commit) = (StatusId(self.db.new_id()), commit.to_string());
        let mut batch = Batch::new();
        batch.push(sql!(
            "UPDATE commit_statuses SET is_latest = 0 \
             WHERE repository_id = $1 AND commit_id = $2 AND is_latest = 1 AND context = $3",
            repository,
            commit,
            context
        ));
        let insert = format!(
            "INSERT INTO commit_statuses (repository_id, commit_id, id, number, is_latest, \
             context, state, description, target_url, creator_id, created) VALUES ($1, $2, $3, \
             (SELECT coalesce(max(number), 0) + 1 {OF_COMMIT}), 1, $4, $5, $6, $7, $8, $9)"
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
            self.db.now()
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
        event.publish(&self.db, &mut batch)?;
        match self.db.execute(batch).await {
            Ok(results) => Ok(results.one(read)?),
            Err(error) if error.failed_guard() == Some(read) => Err(SetStatusError::TooMany),
            Err(error) => Err(error.into()),
        }
    }
}

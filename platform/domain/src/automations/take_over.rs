//! Taking over an automation, which resumes it.

use platform_db::{Batch, Db, DbError, sql};

use crate::audit::Event;
use crate::automations::{Automation, Automations, Kind, Pause, pause_of};
use crate::organizations::Change;
use crate::{AccountId, Failure};

/// Adds a module's statements for an automation that a user takes over or resumes, such as waking its job.
pub type TakeOverStep = fn(i64, AccountId, &Db, &mut Batch) -> Result<(), DbError>;

/// An error from taking over an automation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TakeOverError {
    /// It would stay paused.
    #[error("its owner's account is disabled: enable the account or transfer the repository first")]
    OwnerDisabled,
    /// Its issuer would still know the secret.
    #[error(
        "a service token cannot be taken over: rotate it in the settings of its service account"
    )]
    NeedsRotation,
    /// It belongs to the site's configuration.
    #[error("a site task has no responsible user: resume it instead")]
    SiteTask,
    /// It is no longer what the user saw, or the user's rights have changed.
    #[error("the automation or your access to it has changed meanwhile; load it again")]
    Changed,
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl TakeOverError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::OwnerDisabled | Self::NeedsRotation | Self::SiteTask | Self::Changed => {
                Failure::Conflict
            }
            Self::Db(error) => error.failure(),
        }
    }
}

impl Automations {
    /// Makes a user responsible for an automation under its present owner. Nothing changes unless it
    /// works afterwards.
    #[boxed::future]
    pub async fn take_over(
        &self,
        automation: &Automation,
        user: AccountId,
    ) -> Result<(), TakeOverError> {
        if automation.pause == Some(Pause::OwnerDisabled) {
            return Err(TakeOverError::OwnerDisabled);
        }
        if automation.kind == Kind::ServiceToken {
            return Err(TakeOverError::NeedsRotation);
        }
        if automation.kind == Kind::SiteTask {
            return Err(TakeOverError::SiteTask);
        }
        let (id, mut change) = (automation.id, Change::new());
        let update = sql!(
            "UPDATE automations SET responsible_id = $2, owner_id = $3, is_restored = 0 \
             WHERE id = $1 AND name = $4",
            id,
            user,
            automation.owner_id.map_or(0, |owner| owner.0),
            automation.name,
        );
        change.require(update, TakeOverError::Changed);
        let works = format!("SELECT 1 WHERE {} IS NULL", pause_of("$1"));
        change.require(sql!(works, id), TakeOverError::Changed);
        self.wake(automation, user, &mut change.batch)?;
        let from = automation.responsible.as_deref().unwrap_or_default();
        let event = event("automation.take_over", automation).detail("from", from);
        change.execute(&self.db, [event]).await
    }

    /// Adds the module's step for an automation that works again.
    pub(super) fn wake(
        &self,
        automation: &Automation,
        user: AccountId,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        let mut sources = self.sources().into_iter();
        let source = sources.find(|it| it.kind == automation.kind);
        match source.and_then(|it| it.on_take_over) {
            Some(step) => step(automation.id, user, &self.db, batch),
            None => Ok(()),
        }
    }
}

pub(super) fn event(action: &'static str, automation: &Automation) -> Event {
    let target = automation
        .repository
        .as_deref()
        .or(automation.owner.as_deref());
    let mut event = Event::new(action, target.unwrap_or("instance"))
        .detail("id", automation.id)
        .detail("kind", automation.kind.as_str())
        .detail("name", &automation.name);
    if let Some(owner) = automation.owner_id {
        event = event.owner(owner);
    }
    if let Some(repository) = automation.repository_id {
        event = event.repository(repository);
    }
    event
}

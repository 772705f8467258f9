use std::time::Duration;

use domain::{Action, DbError, Forge, RepositoryKey, Unit, Viewer};
use runtime::Clock;
use storage_node_api::ReadPoint;

use super::confirmation::Confirmation;
use crate::limits::AUTHORIZATION_MAX_AGE;

/// The permission under which a push or a stateful fetch runs, with the means to recheck it.
#[derive(Clone, Debug)]
pub struct Authorization {
    /// The source of accounts and permissions.
    pub forge: Forge,
    /// The authenticated client.
    pub viewer: Viewer,
    /// The repository.
    pub repository: RepositoryKey,
    /// The unit on which the action was granted.
    pub unit: Unit,
    /// The action that was granted.
    pub action: Action,
    /// The monotonic time at which the linearizable permission check started.
    pub read_at: Duration,
    /// That check, if its result is still pending.
    pub confirmation: Option<Confirmation>,
}

impl Authorization {
    /// Rechecks the permission.
    ///
    /// If the last linearizable check is younger than [`AUTHORIZATION_MAX_AGE`], a stale read may
    /// confirm it: so short a push can be ordered before any change that the replica has not seen.
    /// Otherwise, and before any denial, reads linearizably.
    pub(crate) async fn is_still_granted(&self, clock: &dyn Clock) -> Result<bool, DbError> {
        let confirmed = match &self.confirmation {
            Some(confirmation) => confirmation.clone().wait().await?,
            None => true,
        };
        if !confirmed {
            return Ok(false);
        }
        let is_fresh = clock.monotonic().saturating_sub(self.read_at) < AUTHORIZATION_MAX_AGE;
        if is_fresh && matches!(self.is_granted_at(ReadPoint::Stale).await, Ok(true)) {
            return Ok(true);
        }
        self.is_granted_at(ReadPoint::Linearizable).await
    }

    pub(crate) async fn is_granted_at(&self, point: ReadPoint) -> Result<bool, DbError> {
        let current = self.forge.refresh(&self.viewer, self.repository, point);
        let (viewer, repository) = current.await?;
        Ok(repository.is_some_and(|it| it.allows(&viewer, self.action, self.unit)))
    }

    /// Returns the pusher's account id for the push event, or 0 if there is no account.
    pub(super) fn actor(&self) -> u64 {
        self.viewer
            .account()
            .map_or(0, |account| account.0.unsigned_abs())
    }
}

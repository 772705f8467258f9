use std::time::Duration;

use domain::{Access, Action, DbError, Forge, RepositoryKey, Viewer, authorize};
use runtime::Clock;
use storage_node_api::ReadPoint;

use super::confirmation::Confirmation;
use crate::limits::AUTHORIZATION_MAX_AGE;

/// By what right a push is made, or a long conversation held.
#[derive(Clone, Debug)]
pub struct Authorization {
    pub forge: Forge,
    pub viewer: Viewer,
    pub repository: RepositoryKey,
    /// What it takes the right to.
    pub action: Action,
    /// When it was begun to be read, as new as everything acknowledged before.
    pub read_at: Duration,
    /// That reading, if it is not known yet what came of it.
    pub confirmation: Option<Confirmation>,
}

impl Authorization {
    /// Whether the right still stands.
    ///
    /// It is read anew: from the nearest replica where it was read as new as can be a moment ago, since a
    /// push that is over so soon may as well have come before whatever that replica has not heard of; as
    /// new as can be after longer, and before it is denied.
    pub(crate) async fn is_still_granted(&self, clock: &dyn Clock) -> Result<bool, DbError> {
        let confirmed = match &self.confirmation {
            Some(confirmation) => confirmation.clone().wait().await?,
            None => true,
        };
        if !confirmed {
            return Ok(false);
        }
        let is_fresh = clock.monotonic().saturating_sub(self.read_at) < AUTHORIZATION_MAX_AGE;
        if is_fresh && matches!(self.stands(ReadPoint::Stale).await, Ok(true)) {
            return Ok(true);
        }
        self.stands(ReadPoint::Linearizable).await
    }

    async fn stands(&self, point: ReadPoint) -> Result<bool, DbError> {
        let present = self.forge.refresh(&self.viewer, self.repository, point);
        let (viewer, repository) = present.await?;
        Ok(authorize(&viewer, self.action, repository.as_ref()) == Access::Granted)
    }

    /// Who pushes, as the event names them.
    pub(super) fn actor(&self) -> u64 {
        self.viewer
            .account()
            .map_or(0, |account| account.0.unsigned_abs())
    }
}

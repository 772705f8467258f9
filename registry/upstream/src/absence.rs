//! Stored "not found" responses, which are replayed while their upstream fails.
//!
//! The upstream may have the name by now. So after a replay, the later remotes of the request serve only what they have
//! served before, and files whose checksums such content states. An outage therefore gives no name a new source.

use std::sync::{Arc, Mutex, PoisonError};

use platform_db::{DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;

use crate::expiry::{CLEARED, EXPIRED};
use crate::fetch::Read;
use crate::limits::{EXPIRY_ROWS, MAX_ABSENCES};
use crate::{CacheScope, Remote, UpstreamError, Upstreams};

/// The position and the failure of the first remote whose absence a request has replayed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replay(Arc<Mutex<Option<(usize, UpstreamError)>>>);

impl Remote {
    /// Returns the failure of an earlier remote whose absence was replayed.
    pub(crate) fn earlier_failure(&self) -> Option<UpstreamError> {
        let replay = self.replay.0.lock().unwrap_or_else(PoisonError::into_inner);
        replay
            .as_ref()
            .filter(|it| it.0 < self.position)
            .map(|it| it.1.clone())
    }
}

impl CacheScope {
    /// Returns the statement that stores the absence of the entry with this id.
    pub(crate) fn absence_statement(&self, id: &str, now: Timestamp) -> Statement {
        let insert = "INSERT INTO registry_absences (id, scope, created, expires) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        sql!(insert, id, self.id, now, self.expiry(now))
    }
}

impl Upstreams {
    /// Restricts the later remotes of a request, unless this one may be skipped.
    pub(crate) fn note_replay(&self, remote: &Remote, failure: UpstreamError) {
        if remote.earlier_failure().is_none()
            && (!remote.settings.skip_when_down || self.is_private(remote))
        {
            *remote
                .replay
                .0
                .lock()
                .unwrap_or_else(PoisonError::into_inner) = Some((remote.position, failure));
        }
    }

    /// Removes some absences of a scope, or else some that have expired or exceed the limit. Returns whether it did.
    pub(crate) async fn expire_absences(&self, scope: Option<i64>) -> Result<bool, DbError> {
        let db = &self.registry.db;
        let filters = match scope {
            Some(scope) => vec![sql!(CLEARED, scope)],
            // The newest go first, so that a flood of invented names does not displace those of real builds.
            None => vec![
                sql!(EXPIRED, db.now()),
                sql!(
                    "scope = (SELECT scope FROM registry_absences GROUP BY scope HAVING count(*) > $1 LIMIT 1) \
                     ORDER BY created DESC",
                    MAX_ABSENCES
                ),
            ],
        };
        for filter in filters {
            let query = SqlBuilder::new(sql!("SELECT id FROM registry_absences WHERE"))
                .push(filter)
                .push(sql!("LIMIT $1", EXPIRY_ROWS))
                .build();
            let ids: Vec<String> = db.fetch_all(query).await?;
            if !ids.is_empty() {
                db.execute(
                    SqlBuilder::new(sql!("DELETE FROM registry_absences"))
                        .push_in("WHERE id", &ids)
                        .build(),
                )
                .await?;
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Read {
    /// Returns whether the upstream's last response was "not found", and keeps that record from expiring.
    pub(crate) async fn was_absent(&self) -> Result<bool, DbError> {
        let db = &self.upstreams.registry.db;
        let query = sql!(
            "SELECT expires FROM registry_absences WHERE id = $1",
            self.id()
        );
        let expires: Option<Timestamp> = db.fetch_optional(query).await?;
        if expires.is_some_and(|it| it < self.now().plus(self.remote.scope.keep)) {
            let renew = sql!(
                "UPDATE registry_absences SET expires = $2 WHERE id = $1",
                self.id(),
                self.remote.scope.expiry(self.now())
            );
            db.record_use(renew.into()).await?;
        }
        Ok(expires.is_some())
    }

    /// Stores that the upstream lacks the content. A failure is only logged, since the response is still right.
    pub(crate) async fn record_absence(&self) {
        let insert = self.remote.scope.absence_statement(&self.id(), self.now());
        if let Err(error) = self.upstreams.registry.db.execute(insert).await {
            tracing::warn!(%error, "the absence of an upstream's content was not recorded");
        }
    }

    pub(crate) async fn forget_absence(&self) -> Result<(), DbError> {
        let delete = sql!("DELETE FROM registry_absences WHERE id = $1", self.id());
        self.upstreams.registry.db.execute(delete).await.map(drop)
    }
}

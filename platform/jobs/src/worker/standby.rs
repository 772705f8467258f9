//! Keeps jobs in the home region while it has a worker for them, because each of their statements would
//! otherwise cross regions.

use std::time::Duration;

use platform_db::scope::Location;
use platform_db::{DbError, ReadPoint, sql};

use super::{Role, Worker};
use crate::events::changes;

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);
/// How long after the last heartbeat from home the other regions take over.
const HEARTBEAT_LIFE: Duration = Duration::from_secs(30);
/// The pause between two reads of the heartbeats.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(2);

impl Worker {
    /// Returns whether scans, or the other jobs, are left to the home region.
    pub(super) fn is_left_to_home(&self, is_scan: bool) -> bool {
        self.left_to_home.borrow().contains(&is_scan)
    }

    /// Writes this worker's heartbeat, or reads those from home. Returns the pause until the next call.
    pub(super) async fn update_standby(&self) -> Duration {
        let location = self
            .readers
            .as_ref()
            .map(|it| it.location())
            .unwrap_or_default();
        match self.exchange_heartbeats(location).await {
            Ok(kinds) => drop(self.left_to_home.send_replace(kinds)),
            Err(error) => tracing::debug!(%error, "cannot exchange the heartbeats of workers"),
        }
        match location {
            Location::Home => HEARTBEAT_INTERVAL,
            Location::Anywhere | Location::Remote => CHECK_INTERVAL,
        }
    }

    async fn exchange_heartbeats(&self, location: Location) -> Result<Vec<bool>, DbError> {
        let now = self.db.now();
        if location == Location::Remote {
            let alive = sql!("SELECT runs_scans FROM home_workers WHERE until > $1", now);
            return self.db.at(ReadPoint::Stale).fetch_all(alive).await;
        } else if location == Location::Home {
            let kinds: &[bool] = match self.role {
                Role::All => &[false, true],
                Role::Scans => &[true],
                Role::General => &[false],
            };
            let upsert = "INSERT INTO home_workers (runs_scans, until) VALUES ($1, $2) \
                          ON CONFLICT (runs_scans) DO UPDATE SET until = excluded.until";
            let heartbeats = Vec::from_iter(
                kinds
                    .iter()
                    .map(|kind| sql!(upsert, *kind, now.plus(HEARTBEAT_LIFE))),
            );
            self.db.execute(heartbeats).await?;
        }
        Ok(Vec::new())
    }

    pub(super) async fn follow_home(&self, mut pause: Duration) {
        while self.readers.is_some() {
            self.sleep(pause).await;
            pause = self.update_standby().await;
        }
    }

    /// Runs the router and the relay, except while they are left to the home region.
    pub(super) async fn route_unless_standby(&self) {
        let mut left = self.left_to_home.subscribe();
        while left.wait_for(Vec::is_empty).await.is_ok() {
            tokio::select! {
                biased;
                () = self.router().run() => return,
                () = self.relay.run(self.router()) => return,
                () = changes::keep_trimmed(&self.db) => return,
                _ = left.wait_for(|kinds| !kinds.is_empty()) => {}
            }
        }
    }
}

//! Removing applied entries from the log on request.

use openraft::async_runtime::WatchReceiver;

use super::Group;

impl Group {
    /// Syncs the machine and removes the entries up to an applied index from the log. A member that still lacks them
    /// will need a snapshot. No message is sent, so a hibernating group stays asleep.
    ///
    /// Returns `false` if it has to be repeated, for example because the entries are being sent to a member.
    pub async fn purge_log(&self, through: u64) -> bool {
        let (replica, wanted) = (&*self.replica, Some(through));
        replica.incoming.drop_outdated(self.applied_index()).await;
        let (snapshot, purged) = {
            let metrics = replica.core.metrics();
            let metrics = metrics.borrow_watched();
            (
                metrics.snapshot.map(|id| id.index()),
                metrics.purged.map(|id| id.index()),
            )
        };
        if purged >= wanted {
            return true;
        }
        let wait = || replica.core.wait(Some(replica.config.exchange_timeout));
        // openraft purges only what its last snapshot includes.
        if snapshot < wanted {
            let is_built = replica.core.trigger().snapshot().await.is_ok()
                && wait()
                    .metrics(|it| it.snapshot.map(|id| id.index()) >= wanted, "snapshot")
                    .await
                    .is_ok();
            if !is_built {
                return false;
            }
        }
        replica.core.trigger().purge_log(through).await.is_ok()
            && wait()
                .metrics(|it| it.purged.map(|id| id.index()) >= wanted, "purge")
                .await
                .is_ok()
    }

    /// Waits until the log store has every change that was queued for it, by any group. Returns whether it succeeded.
    pub async fn flush_log(&self) -> bool {
        self.replica.log.flush().await.is_ok()
    }
}

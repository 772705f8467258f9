//! The limits of notifications.

use std::time::Duration;

/// The most accounts that one run of a job notifies.
pub(crate) const RECIPIENTS: u32 = 100;
/// The most notifications that one statement marks or deletes.
pub(crate) const BATCH: u64 = 1000;
/// The time after its last update at which a notification is deleted, unless it is pinned.
pub(crate) const RETENTION: Duration = Duration::from_secs(180 * 24 * 3600);
/// The time between two runs of the job that deletes them.
pub(crate) const SWEEP_INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// The time for which the unsubscribe link of a mail works.
pub(crate) const LINK_LIFETIME: Duration = Duration::from_secs(365 * 24 * 3600);
/// The most repositories that the filter of the inbox offers.
pub(crate) const FILTER_REPOSITORIES: u32 = 100;
/// The most notifications that one form may select.
pub(crate) const SELECTED: usize = 100;
/// The time for which a mail about security findings waits for those of other repositories.
pub(crate) const DIGEST_DELAY: Duration = Duration::from_secs(5 * 60);
/// The shortest time between two such mails to an account.
pub(crate) const DIGEST_INTERVAL: Duration = Duration::from_secs(3600);
/// The most repositories that such a mail names.
pub(crate) const DIGEST_REPOSITORIES: u32 = 50;
/// The most notifications about findings that become unread for an account within [`DIGEST_INTERVAL`].
pub(crate) const UNREAD_ALERTS: u64 = 20;

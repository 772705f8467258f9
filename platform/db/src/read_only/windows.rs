//! The stored windows, and each process's copy of them.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use runtime::Timestamp;
use tokio::sync::watch;

use super::exempt;
use crate::{Batch, Db, DbError, ReadPoint, sql};

/// The owner of the window that covers the whole site.
pub const SITE: i64 = 0;

const TOPIC: &str = "read_only_windows";

/// The longest that a process keeps old windows if it misses the notification of a change.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// The shortest time for which the end of a window is kept. It exceeds the time limits that start again then.
const END_RETENTION: Duration = Duration::from_hours(48);

/// An open window. It is displayed as the reason for a refusal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// The id of the account, or [`SITE`].
    pub owner: i64,
    /// The account's name; empty for the site.
    pub name: String,
    /// The administrator's message.
    pub message: String,
    /// When it was opened.
    pub since: Timestamp,
}

impl fmt::Display for Window {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { name, message, .. } = self;
        match self.owner {
            SITE => write!(f, "this site is read-only: {message}"),
            _ => write!(f, "the account {name} is read-only: {message}"),
        }
    }
}

/// All open windows at one revision.
#[derive(Debug, Default)]
pub struct Windows {
    pub(super) revision: i64,
    by_owner: BTreeMap<i64, Arc<Window>>,
    /// When the recently closed windows ended, by owner.
    ended: BTreeMap<i64, Timestamp>,
}

impl Windows {
    /// Returns the site's window, or else the owner's.
    pub fn covering(&self, owner: i64) -> Option<&Arc<Window>> {
        let of = |owner| self.by_owner.get(&owner);
        of(SITE).or_else(|| of(owner))
    }

    /// Returns the last time at which a window covered an owner, if that is recent.
    pub fn last_covered(&self, owner: i64, now: Timestamp) -> Option<Timestamp> {
        match self.covering(owner) {
            Some(_) => Some(now),
            None => self.ended.get(&SITE).max(self.ended.get(&owner)).copied(),
        }
    }

    /// Returns the window of the account with this name, or the site's for the empty name.
    pub fn named(&self, name: &str) -> Option<&Arc<Window>> {
        self.all().find(|it| it.name.eq_ignore_ascii_case(name))
    }

    /// Returns all windows, the site's first.
    pub fn all(&self) -> impl Iterator<Item = &Arc<Window>> {
        self.by_owner.values()
    }
}

/// Returns the SQL condition that no window covers the account whose id is the expression `owner`.
pub fn writable_condition(owner: &str) -> String {
    format!(
        "NOT EXISTS (SELECT 1 FROM read_only_windows rw WHERE rw.owner_id IN ({SITE}, {owner}) AND rw.is_open = 1)"
    )
}

impl Db {
    /// Returns the windows that this process knows.
    pub fn windows(&self) -> Arc<Windows> {
        Arc::clone(&self.windows.borrow())
    }

    /// Returns a receiver that wakes when they change.
    pub fn watch_windows(&self) -> watch::Receiver<Arc<Windows>> {
        self.windows.subscribe()
    }

    /// Reads the stored windows, and adopts them unless this process knows newer ones.
    #[boxed::future]
    pub async fn load_windows(&self) -> Result<Arc<Windows>, DbError> {
        let select =
            sql!("SELECT owner_id, name, message, since, is_open, revision FROM read_only_windows");
        let rows: Vec<(i64, String, String, Timestamp, bool, i64)> = self.fetch_all(select).await?;
        let mut stored = Windows::default();
        for (owner, name, message, since, is_open, revision) in rows {
            stored.revision = stored.revision.max(revision);
            let window = Window {
                owner,
                name,
                message,
                since,
            };
            if is_open {
                stored.by_owner.insert(owner, Arc::new(window));
            } else {
                stored.ended.insert(owner, since);
            }
        }
        self.windows.send_if_modified(|known| {
            let is_newer = stored.revision > known.revision;
            if is_newer {
                *known = Arc::new(stored);
            }
            is_newer
        });
        Ok(self.windows())
    }

    /// Keeps this process's windows up to date, until the future is dropped.
    #[boxed::future]
    pub async fn follow_windows(&self) {
        // The notification comes from the nearest replica, so that one has the change.
        let (db, mut changes) = (self.at(ReadPoint::Stale), self.watch(TOPIC));
        loop {
            changes.wait(POLL_INTERVAL).await;
            if let Err(error) = db.load_windows().await {
                tracing::debug!(%error, "cannot read the read-only windows, retrying");
            }
        }
    }

    /// Opens, changes or closes a window, together with the statements of `batch`.
    #[boxed::future]
    pub async fn store_window(
        &self,
        window: &Window,
        is_open: bool,
        mut batch: Batch,
    ) -> Result<(), DbError> {
        let now = self.now();
        let since = if is_open { window.since } else { now };
        batch.push(sql!(
            "INSERT INTO read_only_windows (owner_id, name, message, since, is_open, revision) \
             VALUES ($1, $2, $3, $4, $5, (SELECT coalesce(max(rw.revision), 0) + 1 FROM read_only_windows rw)) \
             ON CONFLICT (owner_id) DO UPDATE SET name = excluded.name, message = excluded.message, \
             since = excluded.since, is_open = excluded.is_open, revision = excluded.revision",
            window.owner,
            window.name,
            window.message,
            since,
            is_open
        ));
        batch.push(sql!(
            "DELETE FROM read_only_windows WHERE is_open = 0 AND owner_id <> $1 AND since < $2",
            window.owner,
            now.millis().saturating_sub(END_RETENTION.as_secs() * 1000)
        ));
        batch.notify(TOPIC);
        exempt(self.execute(batch)).await?;
        self.load_windows().await.map(drop)
    }
}

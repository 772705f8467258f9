//! A mirror's row, and looking it up.

use domain::automations::{Pause, pause_of};
use domain::repositories::MirrorInterval;
use domain::{Repository, RepositoryKey};
use platform_db::{DbError, SqlBuilder, Statement, id_type, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;

use crate::{MirrorError, MirrorsModule};

/// The name of a repository's pull mirror. Names are unique, so there is at most one.
pub(crate) const PULL_NAME: &str = "origin";

const SELECT: &str = "SELECT m.id, m.repository_id, m.direction, m.name, m.address, m.has_password, \
    m.public_key, m.host_keys, m.has_lfs, m.lfs_endpoint, m.has_wiki, m.push_interval, \
    m.syncs_on_push, m.webhook_token, m.created, m.revision, m.due, m.requests, m.fence, \
    m.busy_until, m.attempted, m.succeeded, m.failures, m.last_error, m.last_warning, \
    m.is_lfs_complete, m.held_updates";

id_type! {
    pub(crate) struct MirrorId;
}

text_enum! {
    pub(crate) enum Direction {
        Pull = "pull",
        Push = "push",
    }
}

#[derive(Clone, Deserialize)]
pub(crate) struct Mirror {
    pub(crate) id: MirrorId,
    pub(crate) repository_id: RepositoryKey,
    pub(crate) direction: Direction,
    pub(crate) name: String,
    /// The remote's address, without credentials.
    pub(crate) address: String,
    /// Whether a user name or a password is stored.
    pub(crate) has_password: bool,
    /// The public half of the key that signs in over SSH; empty for HTTP.
    pub(crate) public_key: String,
    pub(crate) host_keys: String,
    pub(crate) has_lfs: bool,
    /// The address of another LFS server, without credentials; may be empty.
    pub(crate) lfs_endpoint: String,
    pub(crate) has_wiki: bool,
    pub(crate) push_interval: MirrorInterval,
    pub(crate) syncs_on_push: bool,
    /// The secret in the URL that requests a pull mirror's sync.
    pub(crate) webhook_token: String,
    pub(crate) created: Timestamp,
    pub(crate) revision: i64,
    pub(crate) due: Option<Timestamp>,
    pub(crate) requests: i64,
    pub(crate) fence: i64,
    pub(crate) busy_until: Timestamp,
    /// When the last sync ended.
    pub(crate) attempted: Option<Timestamp>,
    pub(crate) succeeded: Option<Timestamp>,
    /// The number of syncs that failed since the last success.
    pub(crate) failures: u32,
    pub(crate) last_error: String,
    /// The warning of the last successful sync.
    pub(crate) last_warning: String,
    /// Whether a pull mirror has the LFS objects of all its commits.
    pub(crate) is_lfs_complete: bool,
    /// The JSON of [`Self::held`].
    pub(crate) held_updates: Option<String>,
    pub(crate) pause: Option<Pause>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Paused,
    Queued,
    Running,
    Succeeded,
    Failed,
}

impl Status {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Paused => "paused",
            Self::Queued => "queued",
            Self::Running => "running",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
        }
    }
}

impl Mirror {
    pub(crate) fn is_pull(&self) -> bool {
        self.direction == Direction::Pull
    }

    /// Refuses a request for a sync that would not start.
    pub(crate) fn require_unpaused(&self) -> Result<(), MirrorError> {
        self.pause
            .map_or(Ok(()), |pause| Err(MirrorError::Paused(pause)))
    }

    pub(crate) fn status(&self, now: Timestamp) -> Status {
        match self.due {
            _ if self.pause.is_some() => Status::Paused,
            _ if self.busy_until > now => Status::Running,
            Some(due) if due <= now => Status::Queued,
            _ if self.failures > 0 => Status::Failed,
            _ if self.succeeded.is_none() => Status::Queued,
            _ => Status::Succeeded,
        }
    }

    pub(crate) fn interval(&self, repository: &Repository) -> MirrorInterval {
        let settings = repository.mirror.filter(|_| self.is_pull());
        settings.map_or(self.push_interval, |settings| settings.interval)
    }

    /// Returns the time of the next retry or scheduled sync.
    pub(crate) fn next_sync(&self, repository: &Repository) -> Option<Timestamp> {
        let interval = Some(self.interval(repository).duration()).filter(|it| !it.is_zero());
        let scheduled = self.attempted.zip(interval);
        self.due
            .or(scheduled.map(|(last, interval)| last.plus(interval)))
    }
}

/// Returns the query for mirrors `m`, completed by joins and conditions.
pub(crate) fn select(rest: Statement) -> Statement {
    let select = format!("{SELECT}, {} AS pause FROM mirrors m", pause_of("m.id"));
    SqlBuilder::new(sql!(select)).push(rest).build()
}

/// Returns the query for a repository's mirrors of one direction, the oldest first.
pub(crate) fn select_of(repository: &Repository, direction: Direction) -> Statement {
    let rest = "WHERE m.repository_id = $1 AND m.direction = $2 ORDER BY m.created, m.id";
    select(sql!(rest, repository.key, direction))
}

impl MirrorsModule {
    pub(crate) async fn by_id(&self, id: MirrorId) -> Result<Option<Mirror>, DbError> {
        let query = select(sql!("WHERE m.id = $1", id));
        self.db.fetch_optional(query).await
    }

    pub(crate) async fn pull_mirror(&self, of: &Repository) -> Result<Option<Mirror>, DbError> {
        self.db.fetch_optional(select_of(of, Direction::Pull)).await
    }

    pub(crate) async fn by_name(&self, of: &Repository, name: &str) -> Result<Mirror, MirrorError> {
        // Text columns cannot hold a zero byte.
        if name.contains('\0') {
            return Err(MirrorError::NotFound);
        }
        let rest = sql!("WHERE m.repository_id = $1 AND m.name = $2", of.key, name);
        let mirror = self.db.fetch_optional(select(rest)).await?;
        mirror.ok_or(MirrorError::NotFound)
    }
}

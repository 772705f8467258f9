//! The settings of a pull mirror that belong to the repository. The mirrors module keeps the
//! credentials and the status, and does the work.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use platform_db::{Columns, DbError, Statement, ToValue, Value, sql};
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::{Repositories, RepositoryKey};

const MIN_INTERVAL_SECONDS: u32 = 10 * 60;
const MAX_INTERVAL_SECONDS: u32 = 365 * 24 * 3600;

/// The settings of a repository that is a read-only copy of a remote one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MirrorSettings {
    /// The time between scheduled syncs.
    pub interval: MirrorInterval,
    /// Whether branches and tags that the remote no longer has are deleted.
    pub prunes: bool,
    /// The time of the last successful sync.
    pub updated: Option<Timestamp>,
}

impl MirrorSettings {
    /// Reads the three `mirror_` columns. The interval is `NULL` unless the repository is a mirror.
    pub(super) fn read(row: &mut Columns) -> Result<Option<Self>, DbError> {
        let seconds = row.optional_integer()?;
        let (prunes, updated) = (row.boolean()?, row.optional_time()?);
        Ok(seconds.map(|seconds| Self {
            interval: MirrorInterval(u32::try_from(seconds).unwrap_or_default()),
            prunes,
            updated,
        }))
    }
}

/// The time between two syncs of a mirror, stored in seconds. Its text form is Go's, as in `8h0m0s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct MirrorInterval(u32);

/// An interval that is malformed or out of range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("use a time from 10m to 8760h, such as 8h or 1h30m, or 0 for no schedule")]
pub struct InvalidInterval;

impl MirrorInterval {
    /// No scheduled syncs.
    pub const NEVER: Self = Self(0);
    /// Eight hours.
    pub const DEFAULT: Self = Self(8 * 3600);

    /// Returns the interval; zero for [`Self::NEVER`].
    pub fn duration(self) -> Duration {
        Duration::from_secs(self.0.into())
    }
}

impl TryFrom<Duration> for MirrorInterval {
    type Error = InvalidInterval;

    fn try_from(duration: Duration) -> Result<Self, InvalidInterval> {
        let seconds = u32::try_from(duration.as_secs()).map_err(|_| InvalidInterval)?;
        let is_in_range = (MIN_INTERVAL_SECONDS..=MAX_INTERVAL_SECONDS).contains(&seconds);
        let is_valid = is_in_range || duration.is_zero();
        is_valid.then_some(Self(seconds)).ok_or(InvalidInterval)
    }
}

impl FromStr for MirrorInterval {
    type Err = InvalidInterval;

    fn from_str(text: &str) -> Result<Self, InvalidInterval> {
        // In lower case, so that `10M` is ten minutes and not ten months.
        let text = text.trim().to_ascii_lowercase();
        let duration = humantime_serde::re::humantime::parse_duration(&text);
        duration.map_err(|_| InvalidInterval)?.try_into()
    }
}

impl fmt::Display for MirrorInterval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.0 / 3600, self.0 / 60 % 60, self.0 % 60) {
            (0, 0, seconds) => write!(f, "{seconds}s"),
            (0, minutes, seconds) => write!(f, "{minutes}m{seconds}s"),
            (hours, minutes, seconds) => write!(f, "{hours}h{minutes}m{seconds}s"),
        }
    }
}

impl ToValue for MirrorInterval {
    fn to_value(&self) -> Value {
        Value::Integer(self.0.into())
    }
}

impl Repositories {
    /// Returns the statement that makes a repository a pull mirror, or changes its settings.
    pub fn set_mirror(
        key: RepositoryKey,
        url: &str,
        interval: MirrorInterval,
        prunes: bool,
    ) -> Statement {
        let update = "UPDATE repositories SET original_url = $2, mirror_interval = $3, \
                      mirror_prunes = $4 WHERE id = $1";
        sql!(update, key, url, interval, prunes)
    }

    /// Returns the statement that records a successful sync of a pull mirror.
    pub fn record_mirror_sync(key: RepositoryKey, time: Timestamp) -> Statement {
        let update = "UPDATE repositories SET mirror_updated = $2 WHERE id = $1";
        sql!(update, key, time)
    }

    /// Returns the statement that turns a pull mirror into an ordinary repository.
    pub fn clear_mirror(key: RepositoryKey) -> Statement {
        let update =
            "UPDATE repositories SET mirror_interval = NULL, mirror_updated = NULL WHERE id = $1";
        sql!(update, key)
    }
}

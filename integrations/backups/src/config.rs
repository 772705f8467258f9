use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use backup::{Keep, Location};
use platform_jobs::Schedule;
use platform_outbound::Password;
use serde::Deserialize;

use crate::KeyChoice;

/// The `[backup]` settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// A directory or an object store. Without one, no backup is scheduled.
    pub destination: String,
    /// The options of the object store, which may be credentials.
    pub options: BTreeMap<String, Password>,
    /// When backups are taken, in UTC.
    pub schedule: Schedule,
    /// The passphrase that encrypts them.
    pub passphrase: Option<Password>,
    /// A file with the passphrase.
    pub passphrase_file: Option<PathBuf>,
    /// Whether the backups contain the site's encryption key.
    pub encryption_key: Option<KeyChoice>,
    /// How many of the newest backups stay. Without any of the four rules, all stay.
    pub keep: u32,
    /// For how many days the last backup of each stays.
    pub keep_daily: u32,
    /// For how many weeks the last backup of each stays.
    pub keep_weekly: u32,
    /// For how many months the last backup of each stays.
    pub keep_monthly: u32,
    /// The time after which a new backup is read back whole.
    #[serde(with = "humantime_serde")]
    pub verify_interval: Duration,
    /// The most that is written to or read from the destination.
    pub bytes_per_second: Option<u64>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            destination: String::new(),
            options: BTreeMap::new(),
            schedule: "0 2 * * *".parse().expect("the expression is valid"),
            passphrase: None,
            passphrase_file: None,
            encryption_key: None,
            keep: 0,
            keep_daily: 0,
            keep_weekly: 0,
            keep_monthly: 0,
            verify_interval: Duration::from_secs(7 * 86_400),
            bytes_per_second: None,
        }
    }
}

impl Config {
    pub(crate) fn location(&self) -> Result<Option<Location>, String> {
        match self.destination.trim() {
            "" if self.retention().is_nothing() && self.schedule == Self::default().schedule => {
                Ok(None)
            }
            "" => Err("set backup.destination, or remove the other backup settings".to_owned()),
            text => text
                .parse()
                .map(Some)
                .map_err(|error| format!("backup.destination: {error}")),
        }
    }

    /// Returns whether backups are scheduled with neither a passphrase nor a choice about the key.
    pub fn lacks_key_choice(&self) -> bool {
        !self.destination.trim().is_empty() && self.key_choice().is_none()
    }

    pub(crate) fn key_choice(&self) -> Option<KeyChoice> {
        let is_encrypted = self.passphrase.is_some() || self.passphrase_file.is_some();
        KeyChoice::resolve(self.encryption_key, is_encrypted)
    }

    pub(crate) fn retention(&self) -> Keep {
        Keep {
            last: self.keep,
            daily: self.keep_daily,
            weekly: self.keep_weekly,
            monthly: self.keep_monthly,
        }
    }
}

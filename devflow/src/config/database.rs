//! The `[database]` settings.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use platform_postgres::{Connections, DatabaseUrl};
use serde::Deserialize;

use super::{Config, read_text};
use crate::cli::{ForgeArguments, ListenArguments};

/// A URL that may contain a password. It is parsed only when used, because the errors of clap and
/// figment quote the value.
#[derive(Clone, Deserialize)]
#[serde(transparent)]
pub(crate) struct SecretUrl(String);

/// The PostgreSQL database. Without a URL, the metadata is in the built-in SQLite.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct DatabaseConfig {
    url: Option<SecretUrl>,
    /// A file with the URL.
    url_file: Option<PathBuf>,
    /// A streaming standby in this frontend's region.
    standby_url: Option<SecretUrl>,
    standby_url_file: Option<PathBuf>,
    /// The most queries that run at a time.
    pub(crate) read_connections: u32,
    /// The most batches that run at a time.
    write_connections: u32,
}

impl SecretUrl {
    pub(crate) fn reveal(&self) -> &str {
        &self.0
    }
}

impl From<String> for SecretUrl {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl fmt::Debug for SecretUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretUrl(..)")
    }
}

impl Default for DatabaseConfig {
    fn default() -> Self {
        let Connections { reads, writes } = Connections::default();
        Self {
            url: None,
            url_file: None,
            standby_url: None,
            standby_url_file: None,
            read_connections: reads,
            write_connections: writes,
        }
    }
}

impl DatabaseConfig {
    pub(crate) fn connections(&self) -> Connections {
        Connections {
            reads: self.read_connections,
            writes: self.write_connections,
        }
    }

    /// Returns the URL, if one is configured. An empty one is an error, not SQLite.
    pub(crate) fn read_url(&self) -> anyhow::Result<Option<DatabaseUrl>> {
        ensure!(
            self.read_connections > 0,
            "database.read_connections must be at least 1"
        );
        ensure!(
            self.write_connections > 0,
            "database.write_connections must be at least 1"
        );
        read_setting("database.url", self.url.as_ref(), self.url_file.as_deref())
    }

    /// Returns the standby's URL, if one is configured.
    pub(crate) fn read_standby_url(&self) -> anyhow::Result<Option<DatabaseUrl>> {
        let url = read_setting(
            "database.standby_url",
            self.standby_url.as_ref(),
            self.standby_url_file.as_deref(),
        );
        let url = url.context("read the URL of the standby")?;
        ensure!(
            url.is_none() || self.read_url()?.is_some(),
            "database.standby_url needs database.url, which names the primary"
        );
        Ok(url)
    }

    /// Replaces the configured URL by that of a flag.
    pub(crate) fn set_url(&mut self, url: &SecretUrl) {
        (self.url, self.url_file) = (Some(url.clone()), None);
    }
}

fn read_setting(
    name: &str,
    url: Option<&SecretUrl>,
    file: Option<&Path>,
) -> anyhow::Result<Option<DatabaseUrl>> {
    Ok(Some(match (url, file) {
        (None, None) => return Ok(None),
        (Some(url), None) => url.reveal().parse()?,
        (None, Some(file)) => read_text(file)
            .with_context(|| format!("{name}_file"))?
            .parse()?,
        (Some(_), Some(_)) => bail!("set {name} or {name}_file, not both"),
    }))
}

impl Config {
    /// Like [`load`](Self::load), for a command that takes `--database`.
    pub(crate) fn load_forge(
        arguments: &ForgeArguments,
        listen: Option<&ListenArguments>,
    ) -> anyhow::Result<Self> {
        let mut config = Self::load(&arguments.common, listen)?;
        if let Some(url) = &arguments.database {
            config.database.set_url(url);
        }
        Ok(config)
    }
}

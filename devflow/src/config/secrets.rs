//! The sources of the keys that encrypt secrets at rest.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use platform_secrets::{Key, Keyring};
use serde::Deserialize;

/// Keys in addition to those in the data directory.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct SecretsConfig {
    /// Keys in Base64, separated by commas, the newest last.
    pub(crate) key: Option<String>,
    /// A file with keys, the newest last.
    pub(crate) key_file: Option<PathBuf>,
}

impl SecretsConfig {
    /// Reads the keys of the data directory and the configured ones, which count as newer.
    pub(crate) fn open(&self, data: &Path) -> anyhow::Result<Keyring> {
        let given = Key::parse_list(self.key.as_deref().unwrap_or_default());
        let given = given.context("secrets.key")?;
        ensure!(
            self.key.is_none() || !given.is_empty(),
            "secrets.key is empty"
        );
        let mut files = vec![default_key_file(data)];
        if let Some(file) = &self.key_file {
            ensure!(
                file.exists(),
                "secrets.key_file {} does not exist: restore it, or create it with `devflow admin secrets new-key`",
                file.display()
            );
            files.push(file.clone());
        }
        Ok(Keyring::open(files, given)?)
    }

    /// Returns the file to which new keys are added.
    pub(crate) fn file(&self, data: &Path) -> PathBuf {
        let configured = self.key_file.clone();
        configured.unwrap_or_else(|| default_key_file(data))
    }
}

/// Returns the key file of a data directory. A cluster member keeps it with its certificate.
pub(crate) fn default_key_file(data: &Path) -> PathBuf {
    let identity = data.join("identity");
    let directory = if identity.exists() { &identity } else { data };
    directory.join("secrets.key")
}

impl std::fmt::Debug for SecretsConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SecretsConfig")
            .field("key_file", &self.key_file)
            .finish_non_exhaustive()
    }
}

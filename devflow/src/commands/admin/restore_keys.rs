//! The encryption keys of a restore.

use std::sync::Arc;

use anyhow::{Context, bail};
use backup::{Destination, Extractor, Rate};
use domain::Forge;
use platform_secrets::{Key, Keyring, append_keys, read_keys};

use crate::cli::RestoreArguments;
use crate::commands::identity::has_join_secret;
use crate::config::{Config, default_key_file};

/// The keys that a restore can use.
pub(super) struct RestoreKeys {
    /// The id of the key that encrypts the backup's secrets.
    required: Option<String>,
    /// The keys of the data directory and its settings, the newest last.
    own: Vec<Key>,
    /// The keys that only the destination has, the required one last.
    backed_up: Vec<Key>,
}

impl RestoreKeys {
    /// Collects the keys. Fails if the required one is not among them, unless the operator accepts that.
    pub(super) async fn find(
        arguments: &RestoreArguments,
        config: &Config,
        source: &Destination,
        rate: Arc<Rate>,
    ) -> anyhow::Result<Self> {
        let mut backup = Extractor::open(source, rate, arguments.backup).await?;
        let required = integrations_backups::required_key(&mut backup).await?;
        let own = match &config.secrets.key_file {
            Some(file) if !file.exists() => read_keys(&default_key_file(&config.data))?,
            _ => config.secrets.open(&config.data)?.keys(),
        };
        let mut backed_up = Key::parse_list(&source.secrets().await?.join(","))?;
        backed_up.retain(|key| !own.contains(key));
        backed_up.sort_by_key(|key| Some(key.id()) == required);
        let keys = Self {
            required,
            own,
            backed_up,
        };
        if let Some(id) = &keys.required
            && !(arguments.without_key || keys.is_in(&keys.own) || keys.is_in(&keys.backed_up))
        {
            bail!(
                "nothing is restored, because this backup lacks the encryption key {id}, which its SSH host keys, CI secrets and other secrets need: add the original secrets.key to {}, or set secrets.key_file; if the key is lost, pass --without-key",
                default_key_file(&config.data).display()
            );
        }
        Ok(keys)
    }

    fn is_in(&self, keys: &[Key]) -> bool {
        keys.iter().any(|key| Some(key.id()) == self.required)
    }

    /// Writes the backed-up keys into the data directory, or into a configured key file that does not exist.
    pub(super) fn save(&self, config: &Config) -> anyhow::Result<()> {
        let missing = config.secrets.key_file.clone().filter(|it| !it.exists());
        let file = missing.unwrap_or_else(|| default_key_file(&config.data));
        append_keys(&file, &self.backed_up).context("restore the encryption key")?;
        if self.is_in(&self.own) {
            println!("this directory and its settings already have the encryption key");
        } else if self.is_in(&self.backed_up) {
            println!("the encryption key is restored to {}", file.display());
        } else if let Some(id) = &self.required {
            println!(
                "WARNING: the secrets need the encryption key {id}; add it to {}, or give them up with `devflow admin secrets new-key` and `devflow admin secrets rotate --accept-loss`",
                file.display()
            );
        }
        Ok(())
    }

    /// Re-encrypts the secrets of a restored cluster with that cluster's own key, which all its frontends have.
    pub(super) async fn share(self, forge: &Forge, config: &Config) -> anyhow::Result<()> {
        if !config.data.join("identity").exists() || !self.is_in(&self.backed_up) {
            return Ok(());
        }
        let remedy = match has_join_secret(&config.data)? {
            true => "give every frontend a copy of the key file, and set secrets.key_file to it",
            false => {
                "copy the key file to every frontend, and to each directory that issues invitations"
            }
        };
        if self.own.is_empty() {
            println!("{remedy}");
            return Ok(());
        }
        let keyring = Keyring::new([self.backed_up, self.own].concat());
        let forge = forge.clone().with_keyring(keyring);
        let rotation = forge.secrets.rotate(false).await.with_context(|| {
            format!("the backup is restored, but its secrets are not encrypted with this cluster's key; {remedy}")
        })?;
        println!(
            "the secrets are now encrypted with this cluster's key {}",
            rotation.key_id
        );
        Ok(())
    }
}

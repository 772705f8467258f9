//! `devflow admin backup DESTINATION`.

use std::io::IsTerminal;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use backup::{Destination, Location, Progress, Rate};
use integrations_backups::{KeyChoice, incompleteness, store_keys};
use platform_secrets::Key;
use serde::{Deserialize, Serialize};
use storage_node_api::Storage;

use super::request::{self, Tier};
use super::secrets::current_key;
use super::store::{bytes, configured_passphrase, open, options, read_passphrase, totals};
use crate::cli::{DestinationArguments, TakeArguments};
use crate::config::Config;

/// The error of a backup that cannot restore the site's secrets.
const CHOOSE: &str = "a restore needs the encryption key of SSH host keys, CI secrets and other secrets; choose one:
  --passphrase-file FILE     encrypt the backup, which then contains the key; use a new destination
  --encryption-key include   store the key in plain text in the backup
  --encryption-key omit      keep a copy of the file that `devflow admin secrets status` names yourself";

/// A request for a backup, in the form that the admin socket carries.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    target: Target,
    passphrase: Option<String>,
    /// The forge's encryption keys, unless the backup omits them.
    keys: Option<Vec<String>>,
}

/// The place to which a backup is written.
#[derive(Serialize, Deserialize)]
pub(super) struct Target {
    destination: String,
    options: Vec<(String, String)>,
    rate: Option<u64>,
}

/// Takes a backup of the forge that a data directory belongs to. A running standalone server takes
/// it itself; a stopped one is started for it.
pub(super) async fn take(arguments: &TakeArguments) -> anyhow::Result<()> {
    let config = Config::load_forge(&arguments.common, None)?;
    let (request, is_decided) = Request::new(arguments, &config)?;
    // A person can choose before the first backup, which decides whether the destination is encrypted. A script gets its backup.
    let is_attended = std::io::stderr().is_terminal();
    ensure!(
        is_decided || !is_attended || has_backups(&arguments.store).await,
        CHOOSE
    );
    ensure!(
        config.data.exists(),
        "there is nothing to back up in {}",
        config.data.display()
    );
    let summary = request::run(&config, request::Request::Backup(request)).await?;
    println!("{summary}");
    ensure!(is_decided, "the backup was taken, but {CHOOSE}");
    Ok(())
}

async fn has_backups(store: &DestinationArguments) -> bool {
    match open(store).await {
        Ok(destination) => backup::list(&destination)
            .await
            .is_ok_and(|it| !it.is_empty()),
        Err(_) => false,
    }
}

impl Request {
    /// Returns the request, and whether the operator has made a choice about the key.
    fn new(arguments: &TakeArguments, config: &Config) -> anyhow::Result<(Self, bool)> {
        let store = &arguments.store;
        let target = Target {
            destination: match store.location()? {
                Location::Directory(path) => path.to_string_lossy().into_owned(),
                Location::Bucket { .. } => store.text().to_owned(),
            },
            options: options(store),
            rate: store.rate,
        };
        // The settings apply only if the command line says nothing about the key.
        let (passphrase, chosen) = match (read_passphrase(store)?, arguments.encryption_key) {
            (None, None) => (configured_passphrase(config)?, config.backup.encryption_key),
            given => given,
        };
        let choice = KeyChoice::resolve(chosen, passphrase.is_some());
        let keys = match choice {
            Some(KeyChoice::Include) => Some(config.secrets.open(&config.data)?.keys()),
            Some(KeyChoice::Omit) | None => None,
        };
        let request = Self {
            target,
            passphrase,
            keys: keys.map(|keys| keys.iter().map(Key::reveal).collect()),
        };
        Ok((request, choice.is_some()))
    }

    /// Takes the backup and returns the text to print.
    pub(super) async fn execute(
        &self,
        tier: &Tier,
        progress: &dyn Progress,
    ) -> anyhow::Result<String> {
        let (storage, runtime) = (Arc::clone(&tier.storage), tier.runtime.clone());
        let (target, passphrase) = (&self.target, self.passphrase.as_deref());
        let destination = Destination::open(&target.destination.parse()?, &target.options, true)
            .with_context(|| format!("open the destination {}", target.destination))?;
        let destination = destination.unlock(passphrase, true).await?;
        // The keys come first, so that no backup exists without them.
        self.store_keys(&destination, &*storage).await?;
        let rate = Arc::new(Rate::new(target.rate, runtime.clone()));
        let taken = backup::take(
            storage.clone(),
            runtime,
            destination.clone(),
            rate,
            progress,
        )
        .await?;
        // The key may have been rotated during the backup.
        self.store_keys(&destination, &*storage).await?;
        let key = match (destination.is_encrypted(), self.keys.is_some()) {
            (true, true) => "it is encrypted, and contains the encryption key",
            (false, true) => "it is not encrypted, and contains the encryption key in plain text",
            (_, false) => "it does not contain the encryption key, which a restore needs",
        };
        let summary = format!(
            "backup {} is there: {}; {} were new to the destination\n{key}",
            taken.id,
            totals(&taken.totals),
            bytes(taken.written)
        );
        if let Some(error) = incompleteness(&tier.forge(), &taken).await? {
            progress.say(&summary);
            bail!(error);
        }
        Ok(summary)
    }

    async fn store_keys(
        &self,
        destination: &Destination,
        storage: &dyn Storage,
    ) -> anyhow::Result<()> {
        if let Some(keys) = &self.keys {
            let keys = Key::parse_list(&keys.join(","))?;
            store_keys(destination, &keys, current_key(storage).await?).await?;
        }
        Ok(())
    }
}

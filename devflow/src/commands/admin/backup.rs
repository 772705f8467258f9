//! `devflow admin backup DESTINATION`.

use std::sync::Arc;

use anyhow::Context;
use backup::{Destination, Location, Progress, Rate};
use domain::{Forge, PasswordCost};
use platform_secrets::Key;
use prometheus_client::registry::Registry;
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use storage_node_api::Storage;
use storage_node_client::tier::Client;
use storage_node_server::directory::DataDirectory;

use super::socket;
use super::store::{Printed, bytes, options, read_passphrase, totals};
use crate::cli::TakeArguments;
use crate::commands::alone::Alone;
use crate::commands::cluster::links;
use crate::commands::database;
use crate::config::Config;

/// The reminder after an unencrypted backup.
const KEY_NOTE: &str = "an unencrypted backup does not contain the encryption key, which SSH host keys, two-factor codes and webhook secrets need after a restore: keep a copy of the file that `devflow admin secrets status` names, or take encrypted backups with --passphrase-file";

/// A request for a backup, in the form that the admin socket carries.
#[derive(Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Request {
    /// The target is nested so that an older server refuses the request, and writes no plain text.
    Encrypted {
        target: Target,
        passphrase: String,
        /// The forge's encryption keys.
        keys: Vec<String>,
    },
    Plain(Target),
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
    let request = Request::new(arguments, &config)?;
    let runtime = Runtime::real();
    if config.data.join("identity").exists() {
        let client_config = config.storage.clone().validate()?;
        let links = links(&config.data, &runtime)?;
        let tier = Arc::new(Client::new(links, runtime.clone(), client_config));
        let storage = database::open(&config, tier, &runtime).await?;
        println!("{}", request.execute(storage, runtime, &Printed).await?);
    } else if let Some(server) = socket::connect(&config.data).await? {
        socket::ask(server, &request).await?;
    } else {
        anyhow::ensure!(
            config.data.exists(),
            "there is nothing to back up in {}",
            config.data.display()
        );
        let directory = DataDirectory::open(&config.data)?;
        let mut registry = Registry::default();
        let alone = Alone::start(&config, &directory, runtime.clone(), &mut registry).await?;
        let summary = request
            .execute(alone.storage.clone(), runtime, &Printed)
            .await;
        alone.node.shutdown().await;
        println!("{}", summary?);
    }
    if matches!(request, Request::Plain(_)) {
        println!("{KEY_NOTE}");
    }
    Ok(())
}

impl Request {
    fn new(arguments: &TakeArguments, config: &Config) -> anyhow::Result<Self> {
        let store = &arguments.store;
        let target = Target {
            destination: match store.location()? {
                Location::Directory(path) => path.to_string_lossy().into_owned(),
                Location::Bucket { .. } => store.text().to_owned(),
            },
            options: options(store),
            rate: store.rate,
        };
        let Some(passphrase) = read_passphrase(store)? else {
            return Ok(Self::Plain(target));
        };
        let keys = config.secrets.open(&config.data)?.keys();
        Ok(Self::Encrypted {
            target,
            passphrase,
            keys: keys.iter().map(Key::reveal).collect(),
        })
    }

    /// Takes the backup and returns the text to print.
    pub(super) async fn execute(
        &self,
        storage: Arc<dyn Storage>,
        runtime: Runtime,
        progress: &dyn Progress,
    ) -> anyhow::Result<String> {
        let (target, passphrase, keys) = match self {
            Self::Plain(target) => (target, None, Vec::new()),
            Self::Encrypted {
                target,
                passphrase,
                keys,
            } => (
                target,
                Some(&**passphrase),
                Key::parse_list(&keys.join(","))?,
            ),
        };
        let destination = Destination::open(&target.destination.parse()?, &target.options, true)
            .with_context(|| format!("open the destination {}", target.destination))?;
        let destination = destination.unlock(passphrase, true).await?;
        // The keys come first, so that no backup exists without them.
        for key in &keys {
            destination.put_secret(&key.id(), &key.reveal()).await?;
        }
        let forge = Forge::new(storage.clone(), runtime.clone(), PasswordCost::default());
        let rate = Arc::new(Rate::new(target.rate, runtime.clone()));
        let taken = backup::take(storage, runtime, destination.clone(), rate, progress).await?;
        let mut text = format!(
            "backup {} is there: {}; {} were new to the destination",
            taken.id,
            totals(&taken.totals),
            bytes(taken.written)
        );
        if destination.is_encrypted() {
            text += "\n";
            text += &super::secrets::describe_backed_up_key(&forge, &destination).await?;
        }
        Ok(text)
    }
}

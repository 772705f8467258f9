//! `devflow admin secrets`, and what other commands do with the encryption key.

use std::fmt::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use domain::Forge;
use domain::secrets::{RotateError, SecretError};
use platform_secrets::{Key, Keyring, append_keys};
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use storage_node_api::metadata::{QueryError, Statement};
use storage_node_api::migrations::APPLIED;
use storage_node_api::{Metadata, ReadPoint};

use super::user;
use crate::cli::SecretsCommand;
use crate::commands::identity::has_join_secret;
use crate::config::Config;

/// An operation with the caller's keys, in the form that the admin socket carries.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    file: PathBuf,
    keys: String,
    operation: Operation,
}

#[derive(Serialize, Deserialize)]
enum Operation {
    Status,
    Rotate { accept_loss: bool },
}

/// Runs a command on the forge that the data directory belongs to.
pub(super) async fn run(command: &SecretsCommand) -> anyhow::Result<()> {
    let (common, operation) = match command {
        SecretsCommand::NewKey(common) => return new_key(&Config::load(common, None)?),
        SecretsCommand::Status(common) => (common, Operation::Status),
        SecretsCommand::Rotate(arguments) => {
            let accept_loss = arguments.accept_loss;
            (&arguments.common, Operation::Rotate { accept_loss })
        }
    };
    let config = Config::load_forge(common, None)?;
    let keys = config.secrets.open(&config.data)?.keys();
    let request = Request {
        file: config.secrets.file(&config.data),
        keys: Vec::from_iter(keys.iter().map(Key::reveal)).join(","),
        operation,
    };
    Box::pin(user::send(common, user::Request::Secrets(request))).await
}

fn new_key(config: &Config) -> anyhow::Result<()> {
    ensure!(
        config.secrets.key.is_none(),
        "secrets.key is set: append a comma and the output of `openssl rand -base64 32` to it instead"
    );
    ensure!(
        config.secrets.key_file.is_some() || !has_join_secret(&config.data)?,
        "frontends that join with a secret may lose their directories: set secrets.key_file to a file that all of them read"
    );
    let is_member = config.data.join("identity").exists();
    ensure!(
        config.secrets.key_file.is_some() || is_member || config.data.join("state").exists(),
        "there is no forge in {}; name its directory with --data",
        config.data.display()
    );
    let file = config.secrets.file(&config.data);
    let id = generate_key(&file)?;
    println!("added key {id} to {}", file.display());
    if is_member {
        println!("copy this file to every frontend, and to the directory that issues invitations");
    }
    println!("keep a copy in a safe place, then run `devflow admin secrets rotate`");
    Ok(())
}

/// Appends a new key to a file, and returns its id.
pub(crate) fn generate_key(file: &Path) -> anyhow::Result<String> {
    let key = Key::generate(&*Runtime::real().random);
    append_keys(file, std::slice::from_ref(&key))?;
    Ok(key.id())
}

/// Gives a standalone forge that has no key its first one, and encrypts its host keys. A cluster
/// gets its key from `cluster init` or from the operator, so that all frontends have the same.
pub(crate) async fn encrypt_standalone(forge: &Forge, config: &Config) -> anyhow::Result<()> {
    if config.data.join("identity").exists() || forge.secrets.current_key_id().await?.is_some() {
        return Ok(());
    }
    let open = || config.secrets.open(&config.data);
    if open()?.keys().is_empty() {
        let file = config.secrets.file(&config.data);
        let key = generate_key(&file)?;
        let file = file.display();
        tracing::info!(key, %file, "created the encryption key");
    }
    let forge = forge.clone().with_keyring(open()?);
    forge.secrets.rotate(false).await?;
    Ok(())
}

/// Returns whether a frontend has applied the migration that creates one of the domain's tables.
pub(crate) async fn has_table(database: &dyn Metadata, table: &str) -> Result<bool, QueryError> {
    let applied = Statement::new(APPLIED, []);
    let count = database
        .query(ReadPoint::Linearizable, applied)
        .await?
        .rows
        .len();
    let mut applied = domain::migrations().into_iter().take(count);
    Ok(applied.any(|it| it.sql.contains(table)))
}

/// Returns the id of the current key, also from a database that has yet to be migrated.
pub(crate) async fn current_key(database: &dyn Metadata) -> anyhow::Result<Option<String>> {
    let select = Statement::new("SELECT key_id FROM current_encryption_key", []);
    let rows = match database.query(ReadPoint::Linearizable, select).await {
        Err(QueryError::BadStatement { .. })
            if !has_table(database, "current_encryption_key").await? =>
        {
            return Ok(None);
        }
        result => result.context("read the current key's id")?.rows,
    };
    let id = rows.first().and_then(|row| row.first()?.as_text());
    Ok(id.map(str::to_owned))
}

impl Request {
    /// Carries out the request and returns the text to print.
    pub(super) async fn execute(self, forge: Forge) -> anyhow::Result<String> {
        let keys = Key::parse_list(&self.keys)?;
        let ids: Vec<String> = keys.iter().map(Key::id).collect();
        let forge = forge.with_keyring(Keyring::new(keys));
        match self.operation {
            Operation::Status => status(&forge, &self.file, &ids).await,
            Operation::Rotate { accept_loss } => rotate(&forge, &self.file, accept_loss).await,
        }
    }
}

async fn status(forge: &Forge, file: &Path, held: &[String]) -> anyhow::Result<String> {
    let mut text = format!("key file: {}", file.display());
    let current = forge.secrets.current_key_id().await?;
    let mut counts = forge.secrets.count_by_key().await?;
    for id in held.iter().chain(&current) {
        counts.entry(Some(id.clone())).or_default();
    }
    for (id, count) in counts {
        let Some(id) = id else {
            write!(text, "\nnot encrypted: {count} secrets")?;
            continue;
        };
        let is_current = current.as_ref() == Some(&id);
        let role = if is_current { ", current" } else { "" };
        let place = if held.contains(&id) { "" } else { ", MISSING" };
        write!(text, "\nkey {id}: {count} secrets{role}{place}")?;
    }
    match forge.secrets.check().await {
        Ok(()) => {}
        Err(SecretError::Db(error)) => return Err(error.into()),
        Err(error) => write!(text, "\n{error}: {}", error.remedy())?,
    }
    Ok(text)
}

async fn rotate(forge: &Forge, file: &Path, accept_loss: bool) -> anyhow::Result<String> {
    let file = file.display();
    let rotation = match forge.secrets.rotate(accept_loss).await {
        Err(RotateError::NoKey) => {
            bail!("{file} has no key: run `devflow admin secrets new-key` first")
        }
        Err(RotateError::Decrypt(error)) => bail!(
            "{error}, so nothing was changed: put the key at the top of {file}, or give up what it encrypts with --accept-loss"
        ),
        result => result?,
    };
    let mut text = format!("secrets are encrypted with key {}", rotation.key_id);
    match &rotation.previous_key_id {
        Some(id) if *id == rotation.key_id => {
            text += ", as before; to replace it, run `devflow admin secrets new-key` first";
        }
        Some(id) => write!(text, "; older backups still need key {id}")?,
        None => {}
    }
    if rotation.replaced_host_keys > 0 {
        text += "\nthe host keys were replaced: restart the frontends, and publish the SSH fingerprints that they log";
    }
    if rotation.unreadable_seeds > 0 {
        write!(
            text,
            "\n{} two-factor seeds cannot be decrypted: their users need a recovery code or `devflow admin user reset-two-factor`",
            rotation.unreadable_seeds
        )?;
    }
    if rotation.unreadable_module_secrets > 0 {
        write!(
            text,
            "\n{} secrets of webhooks, mirrors and other features cannot be decrypted: their owners must enter them again",
            rotation.unreadable_module_secrets
        )?;
    }
    Ok(text)
}

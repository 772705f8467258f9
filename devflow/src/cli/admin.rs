use std::path::PathBuf;

use backup::{BackupId, Location};
use clap::{Args, Subcommand};
use integrations_backups::KeyChoice;

use super::{Common, ForgeArguments, MigrateDatabaseArguments, SecretsCommand, UserCommand};
use crate::config::parse_rate;

#[derive(Debug, Subcommand)]
pub(crate) enum AdminCommand {
    /// Write an incremental backup of a running forge, or list and prune backups
    Backup(BackupArguments),
    /// Restore a backup into an empty forge or cluster of any size
    ///
    /// --data is the directory of a node or frontend of the empty cluster, or an empty directory
    /// for `devflow serve`, which must not be running.
    Restore(RestoreArguments),
    /// Read a whole backup and verify its integrity
    Verify(VerifyBackupArguments),
    /// Move the metadata from SQLite to PostgreSQL or back, and compare all rows
    ///
    /// --data is the directory of a stopped `devflow serve`, or of a node or frontend of a running
    /// cluster, whose frontends then stop. An interrupted move can be run again.
    MigrateDatabase(MigrateDatabaseArguments),
    /// List or delete the objects that a removed node left in a cold store
    Cold(ColdArguments),
    /// Rebuild a cluster from one surviving node after its quorum is permanently lost
    Recover(RecoverArguments),
    /// List the repositories, packages and files with lost content, and what a recovery discarded
    Lost(LostArguments),
    /// Take the lost content, and nothing else, from backups
    ///
    /// The site may be running. Without a destination, the command uses backup.destination.
    Repair(RepairArguments),
    /// Create and list accounts, and reset passwords and two-factor authentication
    ///
    /// No account's password is needed. --data is the directory of `devflow serve`, running or
    /// stopped, or of a node or frontend of a running cluster.
    #[command(subcommand)]
    User(UserCommand),
    /// Show and rotate the key that encrypts SSH host keys and two-factor seeds
    ///
    /// --data is the directory of `devflow serve`, running or stopped, or of a frontend or the
    /// first node of a running cluster.
    #[command(subcommand)]
    Secrets(SecretsCommand),
}

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub(crate) struct BackupArguments {
    #[command(subcommand)]
    pub(crate) command: Option<BackupCommand>,
    #[command(flatten)]
    pub(crate) take: TakeArguments,
}

#[derive(Debug, Subcommand)]
pub(crate) enum BackupCommand {
    /// List the backups in a destination, oldest first
    List(DestinationArguments),
    /// Delete the backups that no --keep rule retains, and the data that only they use
    ///
    /// The rules apply to each cluster's backups separately.
    Prune(PruneArguments),
}

#[derive(Debug, Args)]
pub(crate) struct PruneArguments {
    #[command(flatten)]
    pub(crate) store: DestinationArguments,
    /// Keep the N newest backups
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) keep: u32,
    /// Keep the newest backup of each of N days (UTC)
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) keep_daily: u32,
    /// Keep the newest backup of each of N weeks
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) keep_weekly: u32,
    /// Keep the newest backup of each of N months
    #[arg(long, value_name = "N", default_value_t = 0)]
    pub(crate) keep_monthly: u32,
    /// Also delete unreadable backups
    #[arg(long)]
    pub(crate) damaged: bool,
    /// Id of a backup or prune run that was killed and is no longer running (repeatable)
    #[arg(long, value_name = "ID")]
    pub(crate) abandoned: Vec<BackupId>,
    /// Only show what would be deleted
    #[arg(long)]
    pub(crate) dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct TakeArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    #[command(flatten)]
    pub(crate) store: DestinationArguments,
    /// Whether the backup contains the key of the site's secrets; without a passphrase, this is
    /// required, and `include` stores the key in plain text
    #[arg(long, value_name = "include|omit", value_parser = key_choice)]
    pub(crate) encryption_key: Option<KeyChoice>,
}

fn key_choice(text: &str) -> Result<KeyChoice, &'static str> {
    match text {
        "include" => Ok(KeyChoice::Include),
        "omit" => Ok(KeyChoice::Omit),
        _ => Err("write include or omit"),
    }
}

/// A destination of backups.
#[derive(Debug, Args)]
pub(crate) struct DestinationArguments {
    #[command(flatten)]
    store: StoreArguments,
    /// File with the passphrase of encrypted backups, or - for standard input; the first backup
    /// decides whether a destination is encrypted
    #[arg(long, value_name = "FILE")]
    pub(crate) passphrase_file: Option<PathBuf>,
}

impl std::ops::Deref for DestinationArguments {
    type Target = StoreArguments;

    fn deref(&self) -> &StoreArguments {
        &self.store
    }
}

/// The location and options of an object store.
#[derive(Debug, Args)]
pub(crate) struct StoreArguments {
    /// A directory, file:///path, s3://bucket/prefix, gs://bucket/prefix or az://container/prefix
    #[arg(value_name = "DESTINATION", required = true)]
    pub(crate) destination: Option<String>,
    /// Object store option, such as `endpoint=http://host:9000`, `region=eu-1` or `allow_http=true`
    /// (repeatable); overrides the AWS_*, GOOGLE_* and AZURE_* variables
    #[arg(long = "option", value_name = "KEY=VALUE", value_parser = option)]
    pub(crate) options: Vec<(String, String)>,
    /// Limit on the bytes read or written per second, such as 20MiB
    #[arg(long, value_name = "SIZE", value_parser = parse_rate)]
    pub(crate) rate: Option<u64>,
}

#[derive(Debug, Args)]
#[command(mut_arg("destination", |it| it.required(false).required_unless_present("repository")))]
pub(crate) struct RestoreArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    #[command(flatten)]
    pub(crate) store: DestinationArguments,
    /// Backup id [default: the newest]
    #[arg(long, value_name = "ID")]
    pub(crate) backup: Option<BackupId>,
    /// Also restore the replication policies; their regions must exist in this cluster
    #[arg(long)]
    pub(crate) policies: bool,
    /// Restore even if the key of the backup's secrets is neither in the backup nor here
    #[arg(long, conflicts_with = "repository")]
    pub(crate) without_key: bool,
    /// Restore only this repository, into a site that may be running.
    #[arg(long, value_name = "OWNER/NAME", conflicts_with = "policies")]
    pub(crate) repository: Option<String>,
    /// The restored repository's NAME or OWNER/NAME.
    #[arg(long = "as", value_name = "NAME", requires = "repository")]
    pub(crate) new_name: Option<String>,
    /// Accept that a confined repository reaches other regions under its new owner.
    #[arg(long, requires = "repository")]
    pub(crate) change_regions: bool,
}

#[derive(Debug, Args)]
pub(crate) struct VerifyBackupArguments {
    #[command(flatten)]
    pub(crate) store: DestinationArguments,
    /// Backup id [default: the newest]
    #[arg(long, value_name = "ID")]
    pub(crate) backup: Option<BackupId>,
}

impl StoreArguments {
    /// The destination as it was written.
    pub(crate) fn text(&self) -> &str {
        self.destination.as_deref().unwrap_or_default()
    }

    /// The destination, with a relative path made absolute, so that another
    /// process can be told.
    pub(crate) fn location(&self) -> anyhow::Result<Location> {
        Ok(match self.text().parse()? {
            Location::Directory(path) => Location::Directory(std::path::absolute::<PathBuf>(path)?),
            other => other,
        })
    }
}

fn option(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

#[derive(Debug, Args)]
pub(crate) struct ColdArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(flatten)]
    pub(crate) store: StoreArguments,
    /// Id of the removed node
    #[arg(long, value_name = "ID")]
    pub(crate) node: u64,
    /// Delete the objects
    #[arg(long)]
    pub(crate) delete: bool,
}

#[derive(Debug, Args)]
pub(crate) struct RecoverArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    /// Confirm that writes this node never received are lost, and that the other nodes can never
    /// rejoin
    #[arg(long, required_unless_present = "dry_run")]
    pub(crate) accept_loss: bool,
    /// Only print this node's last entry of each group, to find the survivor with the newest data
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Skip the search for missing content, which checks every chunk
    #[arg(long)]
    pub(crate) skip_content: bool,
    /// Print the missing content as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct LostArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
#[command(mut_arg("destination", |it| it.required(false)))]
pub(crate) struct RepairArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    #[command(flatten)]
    pub(crate) store: DestinationArguments,
}

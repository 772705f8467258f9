//! `devflow admin …`: accounts, backups, and recovery from a lost quorum.

mod backup;
mod cold;
mod list;
pub(super) mod lost;
mod migrate_database;
mod prune;
mod recover;
mod recovery;
mod repair;
pub(super) mod request;
pub(super) mod restore;
mod restore_keys;
mod restore_pause;
mod restore_placement;
mod restore_repository;
pub(super) mod secrets;
pub(super) mod socket;
mod source;
pub(super) mod store;
mod user;
mod verify;

use super::block_on;
use crate::cli::{AdminCommand, BackupCommand};

/// Runs one of the commands.
pub(crate) fn run(command: &AdminCommand) -> anyhow::Result<()> {
    match command {
        AdminCommand::Backup(arguments) => match &arguments.command {
            Some(BackupCommand::List(store)) => block_on(list::show(store)),
            Some(BackupCommand::Prune(arguments)) => block_on(prune::prune(arguments)),
            None => block_on(backup::take(&arguments.take)),
        },
        AdminCommand::Cold(arguments) => block_on(cold::leftovers(arguments)),
        AdminCommand::Recover(arguments) => block_on(recover::recover(arguments)),
        AdminCommand::Lost(arguments) => block_on(lost::show(arguments)),
        AdminCommand::Repair(arguments) => block_on(repair::run(arguments)),
        AdminCommand::MigrateDatabase(arguments) => block_on(migrate_database::run(arguments)),
        AdminCommand::Restore(arguments) if arguments.repository.is_some() => {
            block_on(restore_repository::run(arguments))
        }
        AdminCommand::Restore(arguments) => block_on(restore::restore(arguments)),
        AdminCommand::Secrets(command) => block_on(secrets::run(command)),
        AdminCommand::User(command) => block_on(user::run(command)),
        AdminCommand::Verify(arguments) => block_on(verify::verify(arguments)),
    }
}

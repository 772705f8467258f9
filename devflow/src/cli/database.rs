//! Arguments that name the metadata database.

use clap::Args;

use super::Common;
use crate::config::SecretUrl;

/// Options of every command that reads or writes the metadata.
#[derive(Clone, Debug, Args)]
pub(crate) struct ForgeArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// PostgreSQL database for the metadata, as `postgres://USER:PASSWORD@HOST/NAME` [default: the
    /// built-in SQLite]
    #[arg(long, value_name = "URL")]
    pub(crate) database: Option<SecretUrl>,
}

#[derive(Debug, Args)]
pub(crate) struct MigrateDatabaseArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    /// `sqlite`, `postgres` for the database named by --database, or a PostgreSQL URL
    #[arg(long, value_name = "TARGET", required_unless_present = "cancel")]
    pub(crate) to: Option<SecretUrl>,
    /// Delete the rows of a target that is not empty
    #[arg(long)]
    pub(crate) replace: bool,
    /// Give up an interrupted move, and keep using its source
    #[arg(long, conflicts_with_all = ["to", "replace"])]
    pub(crate) cancel: bool,
}

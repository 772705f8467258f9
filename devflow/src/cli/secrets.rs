//! Arguments of `devflow admin secrets`.

use clap::{Args, Subcommand};

use super::{Common, ForgeArguments};

#[derive(Debug, Subcommand)]
pub(crate) enum SecretsCommand {
    /// Show the key file, the current key and what each key encrypts
    Status(ForgeArguments),
    /// Add a new key to the key file; nothing uses it before `rotate`
    NewKey(Common),
    /// Encrypt all secrets with the newest key, which every frontend must have
    Rotate(RotateArguments),
}

#[derive(Debug, Args)]
pub(crate) struct RotateArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    /// Continue without the old key: the SSH host keys change, and users with two-factor
    /// authentication need a recovery code or a reset
    #[arg(long)]
    pub(crate) accept_loss: bool,
}

//! Arguments of `devflow admin user`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::ForgeArguments;

#[derive(Debug, Subcommand)]
pub(crate) enum UserCommand {
    /// Create an account
    Create(CreateUserArguments),
    /// List all accounts
    List(ForgeArguments),
    /// Replace an account's password and end its sessions
    SetPassword(CredentialArguments),
    /// Turn off an account's two-factor authentication, after its device and recovery codes are lost
    ResetTwoFactor(NamedUserArguments),
}

#[derive(Debug, Args)]
pub(crate) struct NamedUserArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    /// User name
    pub(crate) name: String,
}

#[derive(Debug, Args)]
pub(crate) struct CreateUserArguments {
    #[command(flatten)]
    pub(crate) credentials: CredentialArguments,
    /// Email address of the account
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) email: String,
    /// Make the account a site administrator
    #[arg(long)]
    pub(crate) admin: bool,
}

#[derive(Debug, Args)]
pub(crate) struct CredentialArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    /// User name
    pub(crate) name: String,
    /// Read the password from a file, or from standard input with `-` [default: generate one]
    #[arg(long, value_name = "FILE")]
    pub(crate) password_file: Option<PathBuf>,
    /// Require the user to change the password before using the account
    #[arg(long)]
    pub(crate) must_change_password: bool,
}

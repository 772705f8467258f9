//! The arguments of `devflow cluster certificate`, `authority` and `residency`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use super::Common;

/// A command with the options that name its cluster.
#[derive(Debug, Args)]
#[command(mut_args(|it| it.global(true)))]
pub(crate) struct OnCluster<C: Subcommand> {
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    pub(crate) command: C,
}

#[derive(Debug, Subcommand)]
pub(crate) enum CertificateCommand {
    /// List the certificates that the nodes have met, and those that this directory has issued.
    List {
        /// Print JSON.
        #[arg(long)]
        json: bool,
    },
    /// Shut out the holder of a certificate for good. Its open connections end too.
    Revoke {
        /// The certificate's name, as `list` shows it.
        name: String,
        /// Also revoke a running node's certificate, or a name that is not listed.
        #[arg(long)]
        force: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum AuthorityCommand {
    /// Trust a new join secret or authority key beside the present one.
    Add {
        /// The new join secret, in a cluster that has one.
        #[arg(long, value_name = "FILE")]
        join_secret_file: Option<PathBuf>,
    },
    /// Stop trusting all authorities but the newest.
    Retire {
        /// Also shut out frontends that are still connected with an old certificate, and nodes that are down.
        #[arg(long)]
        force: bool,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ResidencyCommand {
    /// Show the confined domains, their owners and routes, and whom the nodes refuse.
    Show,
    /// Put an owner's new content into a domain. Domain 0 removes the assignment.
    Assign {
        /// The user or organisation, which need not exist yet.
        owner: String,
        /// The domain, whose policy decides the regions.
        domain: u64,
        /// Accept that the owner's existing content stays where it is.
        #[arg(long)]
        new_content_only: bool,
    },
    /// Set the address to which other regions relay requests for a region's confined content.
    Route {
        /// The region.
        region: String,
        /// Its frontends' own address. Without one, the route is removed.
        url: Option<String>,
    },
    /// Refuse confined content to every process whose certificate does not name its region.
    Enforce {
        /// Refuse nobody.
        #[arg(long, conflicts_with = "allow_unnamed")]
        off: bool,
        /// Still serve certificates that name no region.
        #[arg(long)]
        allow_unnamed: bool,
    },
}

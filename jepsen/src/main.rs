//! The black-box tests as commands: `./dev clients`, `./dev chaos`, `./dev failover`,
//! `./dev upgrade`, `./dev backups`, `./dev git-suite`.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use jepsen::{backups, chaos, clients, git_suite};

#[derive(Debug, Parser)]
#[command(name = "jepsen", about = "Black-box tests of devflow")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Real git on one node, and on three nodes with a frontend.
    #[command(args_conflicts_with_subcommands = true)]
    Clients {
        /// A repository to push, as a path or bundle; a made one unless given.
        #[arg(long, value_name = "PATH")]
        repository: Option<PathBuf>,
        #[command(subcommand)]
        protocol: Option<Protocol>,
    },
    /// Faults against a cluster in use, and the verdict.
    Chaos(Box<chaos::Options>),
    /// How long writes stand still when a leader is lost.
    Failover(chaos::failover::Options),
    /// An upgrade from an earlier release, under load.
    Upgrade(chaos::upgrade::Options),
    /// A backup and a restore that are killed in the middle.
    Backups,
    /// git's own scripts over the bare-directory mode.
    GitSuite(git_suite::Options),
}

#[derive(Debug, Subcommand)]
enum Protocol {
    /// The OCI conformance suite, skopeo, crane, oras and cosign against the container registry.
    Oci(clients::oci::Options),
}

fn main() -> ExitCode {
    let outcome = match Cli::parse().command {
        Command::Clients {
            repository,
            protocol,
        } => match protocol {
            Some(Protocol::Oci(options)) => clients::oci::run(&options),
            None => clients::run(repository.as_deref()),
        },
        Command::Chaos(options) => chaos::run(&options),
        Command::Failover(options) => chaos::failover::run(&options),
        Command::Upgrade(options) => chaos::upgrade::run(&options),
        Command::Backups => backups::run(),
        Command::GitSuite(options) => git_suite::run(&options),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("failed: {error:#}");
            ExitCode::FAILURE
        }
    }
}

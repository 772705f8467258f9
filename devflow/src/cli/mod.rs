//! The command line. Doc comments on commands and fields are the `--help` texts.

mod access;
mod admin;
mod cluster;
mod database;
mod order;
mod parse;
mod runner;
mod secrets;
mod slots;
mod user;

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};

pub(crate) use access::{AuthorityCommand, CertificateCommand, OnCluster, ResidencyCommand};
pub(crate) use admin::{
    AdminCommand, BackupCommand, ColdArguments, DestinationArguments, LostArguments,
    PruneArguments, RecoverArguments, RepairArguments, RestoreArguments, StoreArguments,
    TakeArguments, VerifyBackupArguments,
};
use cluster::share;
pub(crate) use cluster::{
    ChangeMap, ClusterCommand, DemoArguments, InitArguments, InviteArguments, JoinArguments,
    LinkState, NodeAddresses, NodeCommand, PolicyCommand, RebuildArguments, Role,
    ShowPolicyArguments, Survive, TransferArguments,
};
pub(crate) use database::{ForgeArguments, MigrateDatabaseArguments};
pub(crate) use order::OrderCommand;
pub(crate) use runner::{AttachedExecutor, RunnerArguments};
pub(crate) use secrets::SecretsCommand;
pub(crate) use slots::SlotsCommand;
pub(crate) use user::{CredentialArguments, UserCommand};

use crate::config::Address;

/// DevFlow Code: a self-hosted git forge and package registry
#[derive(Debug, Parser)]
#[command(name = "devflow", version, about, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run the whole forge in one process: storage, git, registry and web pages
    Serve(ServeArguments),
    /// Start a trial site with a sample project, and print how to sign in
    ///
    /// The sample has commits, issues, a reviewed pull request, workflow runs, a board, a release and a
    /// package. The site has its own data directory, reads no configuration and needs no network. Run
    /// the command again to return to it.
    Demo(Box<crate::commands::demo::TrialArguments>),
    /// Run one storage node of a cluster
    StorageNode(NodeArguments),
    /// Run a stateless frontend of a cluster
    Frontend(FrontendArguments),
    /// Run CI jobs for a forge
    Runner(Box<RunnerArguments>),
    /// Create, join, inspect and change a cluster
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Back up, restore and administer a forge
    #[command(subcommand)]
    Admin(AdminCommand),
    /// Check the configuration, disk, clocks, certificates, peers, database and encryption key
    ///
    /// Run it as the server's user, with the server's --data, --config and environment. The server may
    /// be running or stopped, and nothing is changed. The exit code is 1 if a check fails.
    Doctor(crate::commands::doctor::DoctorArguments),
    /// Import repositories from GitHub, GitLab, Bitbucket, Gitea or a git address into a forge, or packages
    /// from Nexus, Artifactory, Harbor, Verdaccio or an OCI registry
    ///
    /// The imports run on the forge, and continue if this command is interrupted. Run it again to
    /// follow them, or to continue those that failed. With --update, and from a registry, another run
    /// copies what is new.
    Import(Box<crate::commands::import::ImportArguments>),
    /// Create caching proxies of npm, PyPI, Maven Central, Go, crates.io and Docker Hub on a forge
    ///
    /// Prints the configuration of each client. Existing registries are not changed, so it can be repeated.
    Proxy(crate::commands::proxy::ProxyArguments),
    /// Remove leaked commits or files from a repository and its forks for good
    ///
    /// Prints everything that holds the content. With --yes, it also starts the purge and follows it. The
    /// exit code is 1 if a branch or tag must be rewritten first, in the repository or in a fork.
    Purge(Box<crate::commands::purge::PurgeArguments>),
    /// Benchmark a running forge or cluster
    ///
    /// Prints throughput, latency percentiles, errors and a chart. Test data is named
    /// `devflow-bench-…` and is deleted at the end, also after an interrupt.
    ///
    /// Without --rate, each worker waits for a response before its next request, which hides stalls
    /// (coordinated omission). With --rate, latency counts from each operation's scheduled start.
    #[command(subcommand)]
    Bench(crate::commands::bench::BenchCommand),
    /// Scan a local repository for secrets and weaknesses, without a server
    ///
    /// The exit code is 1 if there are findings, and 2 after an error.
    Scan(crate::commands::scan::ScanArguments),
    /// Evaluate the automated review
    #[command(subcommand)]
    Review(crate::commands::review::ReviewCommand),
    /// Convert .gitlab-ci.yml and bitbucket-pipelines.yml to workflows, without a server
    ///
    /// The workflows are written to .devflow/workflows. The report lists the parts that were not converted,
    /// need setup or behave differently.
    Convert(crate::commands::convert::ConvertArguments),
    /// Run git's server programs on a plain bare repository
    #[command(subcommand)]
    Git(GitCommand),
    /// Print a shell completion script
    Completions {
        /// Shell to complete for
        shell: clap_complete::Shell,
    },
    /// Write the man pages of all commands to a directory
    Manpages {
        /// Output directory; created if it does not exist
        #[arg(value_name = "DIR")]
        directory: PathBuf,
    },
    /// Print the licences of the embedded syntax definitions
    #[command(hide = true)]
    SyntaxLicenses,
    /// Convert a document on standard input; a frontend runs this for each diagram, AsciiDoc file and PDF page
    #[command(hide = true)]
    RenderDocument {
        /// diagram, asciidoc, pdf-sizes or pdf-page-NUMBER
        task: frontend_documents::Task,
    },
}

/// Options of every command that uses a data directory.
#[derive(Clone, Debug, Args)]
pub(crate) struct Common {
    /// Data directory [default: ./devflow-data]
    #[arg(long, value_name = "DIR")]
    pub(crate) data: Option<PathBuf>,
    /// Configuration file (TOML); DEVFLOW_SECTION__KEY variables and flags override it [default:
    /// $DEVFLOW_CONFIG]
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

/// The listeners of a frontend.
#[derive(Clone, Debug, Args)]
pub(crate) struct ListenArguments {
    /// HTTP address, as HOST:PORT or :PORT for all interfaces; port 0 picks a free port [default:
    /// 127.0.0.1:3000]
    #[arg(long, value_name = "ADDR")]
    pub(crate) http: Option<Address>,
    /// SSH address, as HOST:PORT or :PORT [default: 127.0.0.1:2222]
    #[arg(long, value_name = "ADDR")]
    pub(crate) ssh: Option<Address>,
    /// Serve /metrics on this address instead of the HTTP address
    #[arg(long, value_name = "ADDR")]
    pub(crate) metrics: Option<Address>,
}

#[derive(Debug, Args)]
pub(crate) struct ServeArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    #[command(flatten)]
    pub(crate) listen: ListenArguments,
    /// Also start a CI runner, for a trial; it runs jobs on this machine, by default in a sandbox
    #[arg(long, value_enum, value_name = "EXECUTOR", num_args = 0..=1, default_missing_value = "sandbox")]
    pub(crate) runner: Option<AttachedExecutor>,
    /// Shut down when standard input ends, as the server of `demo` does
    #[arg(long, hide = true)]
    pub(crate) attached: bool,
}

#[derive(Debug, Args)]
pub(crate) struct FrontendArguments {
    #[command(flatten)]
    pub(crate) common: ForgeArguments,
    #[command(flatten)]
    pub(crate) listen: ListenArguments,
    /// Control address of a running node, in addition to the known nodes (repeatable)
    #[arg(long, value_name = "ADDR", value_parser = Address::parse_peer)]
    pub(crate) seed: Vec<Address>,
    /// Shut down when standard input ends, as the processes of `cluster demo` do
    #[arg(long, hide = true)]
    pub(crate) attached: bool,
}

#[derive(Debug, Args)]
pub(crate) struct NodeArguments {
    #[command(flatten)]
    pub(crate) common: Common,
    /// Serve /healthz, /readyz and /metrics on this address [default: not served]
    #[arg(long, value_name = "ADDR")]
    pub(crate) http: Option<Address>,
    /// Serve /metrics on this address instead of the HTTP address
    #[arg(long, value_name = "ADDR")]
    pub(crate) metrics: Option<Address>,
    /// Move damaged replica state and metadata aside and rebuild them from the other nodes; the
    /// Raft log, votes and chunks are kept
    #[arg(long)]
    pub(crate) rebuild: bool,
    /// Control address of a running node, in addition to the known nodes (repeatable)
    #[arg(long, value_name = "ADDR", value_parser = Address::parse_peer)]
    pub(crate) seed: Vec<Address>,
    /// This node's entry in the setting cluster.nodes, as HOST or HOST:PORT [default: the entry
    /// with this machine's name or IP address]
    #[arg(long, value_name = "HOST")]
    pub(crate) advertise: Option<String>,
    /// Shut down when standard input ends, as the processes of `cluster demo` do
    #[arg(long, hide = true)]
    pub(crate) attached: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GitCommand {
    /// Serve a fetch, like git-upload-pack(1)
    #[command(disable_help_flag = true)]
    UploadPack(Passed),
    /// Serve a push, like git-receive-pack(1)
    #[command(disable_help_flag = true)]
    ReceivePack(Passed),
    /// Serve a directory of bare repositories over CGI, like git-http-backend(1)
    HttpBackend,
    /// Repack a bare repository and write its commit-graph, bitmaps and multi-pack-index
    Maintain(MaintainArguments),
}

#[derive(Debug, Args)]
pub(crate) struct MaintainArguments {
    /// Path of the bare repository
    pub(crate) directory: PathBuf,
    /// Repack everything into one pack, and unreachable objects into a cruft pack
    #[arg(long)]
    pub(crate) all: bool,
    /// Delete unreachable objects last used before this Unix time; no running push may need them
    /// [default: keep all]
    #[arg(long, requires = "all", value_name = "SECONDS")]
    pub(crate) expire_before: Option<u32>,
    /// Keep each pack at least this many times as large, in objects, as all smaller packs
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(2..), value_name = "FACTOR")]
    pub(crate) geometric: u32,
    /// Number of objects tried as a delta base for each object
    #[arg(long, default_value_t = 10, value_name = "OBJECTS")]
    pub(crate) window: usize,
    /// Maximum length of a delta chain
    #[arg(long, default_value_t = 50, value_name = "DELTAS")]
    pub(crate) depth: u32,
    /// Number of threads [default: one per CPU]
    #[arg(long, value_name = "N")]
    pub(crate) threads: Option<usize>,
}

#[derive(Debug, Args)]
pub(crate) struct Passed {
    /// Options of the git program, then the repository's path
    #[arg(
        trailing_var_arg = true,
        allow_hyphen_values = true,
        value_name = "ARGUMENTS"
    )]
    pub(crate) arguments: Vec<std::ffi::OsString>,
}

#[cfg(test)]
mod tests {
    use clap::{Command, CommandFactory};

    use super::Cli;

    fn assert_documented(command: &Command) {
        let name = command.get_name();
        assert!(command.get_about().is_some(), "{name} has no description");
        for argument in command.get_arguments() {
            let id = argument.get_id();
            assert!(argument.get_help().is_some(), "{name} {id} has no help");
        }
        command.get_subcommands().for_each(assert_documented);
    }

    #[test]
    fn every_command_and_flag_has_help() {
        Cli::command().debug_assert();
        assert_documented(&Cli::command());
    }
}

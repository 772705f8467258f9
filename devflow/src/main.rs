//! The one binary: reads the configuration, wires the parts together, runs.
//!
//! Nothing is decided here that a library could decide. Only this crate reads
//! the environment, sets up logging, and knows both the storage tier and what
//! stands on it.

#[macro_use]
mod output;

mod cli;
mod commands;
mod config;
mod exit;
#[cfg(test)]
mod lifecycle_tests;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod memory;
mod modules;
mod required_checks;
mod site_settings;
mod telemetry;

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{self, ExitCode};
use std::{env, io};

use crate::cli::{Cli, Command};

/// Lets the process have as many files and connections open as the system allows it, which by default is far
/// more than it begins with: without one left, nothing can be written any more.
fn raise_open_files() {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    // It then goes on with what it has.
    let _ = setrlimit(Resource::Nofile, limit);
}

/// Restarts the program in this process so that the allocator reserves memory in small steps.
///
/// By default it reserves 1 GiB before `main` begins. That alone exceeds a renderer's limit on memory, so every
/// later mapping would fail.
fn use_small_arenas() -> io::Result<()> {
    const VARIABLE: &str = "MIMALLOC_ARENA_RESERVE";
    if env::var_os(VARIABLE).is_some() {
        return Ok(());
    }
    // Unlike the program's path, this link still works after an upgrade has replaced the file.
    let mut program = match Path::new("/proc/self/exe") {
        link if link.exists() => process::Command::new(link),
        _ => process::Command::new(env::current_exe()?),
    };
    program.args(env::args_os().skip(1)).env(VARIABLE, "32MiB");
    Err(program.exec())
}

fn main() -> ExitCode {
    let cli = Cli::from_arguments(env::args_os().collect()).unwrap_or_else(|error| error.exit());
    if matches!(cli.command, Command::RenderDocument { .. })
        && let Err(error) = use_small_arenas()
    {
        eprintln!("devflow: restart the renderer: {error}");
        return ExitCode::FAILURE;
    }
    if !matches!(
        cli.command,
        Command::Convert(_) | Command::Git(_) | Command::Scan(_) | Command::Manpages { .. }
    ) {
        // Data, backups and invitations are private. Bare repositories, hooks and man pages are not.
        rustix::process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
    }
    raise_open_files();
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        memory::limit_retention();
        memory::release_when_idle();
    }
    let outcome = match cli.command {
        Command::Serve(arguments) => commands::serve::run(&arguments),
        Command::Demo(arguments) => commands::demo::run(&arguments),
        Command::StorageNode(arguments) => commands::storage_node::run(&arguments),
        Command::Frontend(arguments) => commands::frontend::run(&arguments),
        Command::Runner(arguments) => commands::runner::run(&arguments),
        Command::Cluster(command) => commands::cluster::run(&command),
        Command::Admin(command) => commands::admin::run(&command),
        Command::Doctor(arguments) => commands::doctor::run(&arguments),
        Command::Import(arguments) => commands::import::run(&arguments),
        Command::Proxy(arguments) => commands::proxy::run(&arguments),
        Command::Purge(arguments) => commands::purge::run(&arguments),
        Command::Bench(command) => commands::bench::run(&command),
        Command::Completions { shell } => commands::manuals::print_completions(shell),
        Command::Manpages { directory } => commands::manuals::write_man_pages(&directory),
        Command::SyntaxLicenses => commands::manuals::print_syntax_licenses(),
        Command::Convert(arguments) => commands::convert::run(&arguments),
        Command::Review(command) => commands::review::run(&command),
        Command::RenderDocument { task } => return frontend_renderers::run_as_child(task),
        Command::Scan(arguments) => return commands::scan::run(&arguments),
        Command::Git(command) => return commands::git::run(command),
    };
    telemetry::flush();
    if let Err(error) = &outcome {
        eprintln!("devflow: {error:#}");
    }
    exit::immediately(outcome.is_err().into())
}

//! `devflow completions`, `devflow manpages` and `devflow syntax-licenses`.

use std::io::Write as _;
use std::path::Path;

use anyhow::Context;
use clap::CommandFactory;
use clap_complete::Shell;

use crate::cli::Cli;

/// Prints the completion script for a shell.
pub(crate) fn print_completions(shell: Shell) -> anyhow::Result<()> {
    // The generator panics on write errors, such as a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "devflow", &mut script);
    println!("{}", String::from_utf8(script)?.trim_end());
    Ok(())
}

/// Writes `devflow.1` and one page for each subcommand.
pub(crate) fn write_man_pages(directory: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(Cli::command(), directory))
        .with_context(|| format!("write the man pages to {}", directory.display()))
}

/// Prints the licences of the syntax definitions, which are compressed inside a dependency.
pub(crate) fn print_syntax_licenses() -> anyhow::Result<()> {
    let notices = frontend_markup::highlight::acknowledgements();
    Ok(std::io::stdout().write_all(notices.as_bytes())?)
}

//! Pages and REST: request rates beside Gitea, and the latency of lists on a large instance.

mod client;
mod rates;
mod scale;

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// The figures to measure, and their sizes.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Measure only this figure.
    #[arg(long)]
    only: Option<Figure>,
    /// Rounds of the rates. Each round measures both servers.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// The repository whose HEAD is pushed to both servers.
    #[arg(long, default_value = ".")]
    repository: PathBuf,
    /// A source file in it.
    #[arg(long, default_value = "raft/src/raft.rs")]
    file: String,
    /// The Gitea binary, which the rates need.
    #[arg(long, value_name = "PATH")]
    gitea: Option<PathBuf>,
    /// The users of the large instance. Each owns ten repositories.
    #[arg(long, default_value_t = 10_000)]
    users: usize,
    /// An empty PostgreSQL database for the large instance, instead of SQLite.
    #[arg(long, value_name = "URL")]
    database: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Figure {
    /// Requests per second beside Gitea.
    Rates,
    /// Lists and search with many users and repositories.
    Scale,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    if options.only != Some(Figure::Scale) {
        rates::measure(options)?;
    }
    if options.only != Some(Figure::Rates) {
        scale::measure(options)?;
    }
    Ok(())
}

//! Pages and REST: request rates and pull requests beside Gitea, and the latency of lists on a large instance.

mod boards;
mod browser;
pub(crate) mod client;
mod cpu;
mod gh;
mod issues;
pub(crate) mod latency;
mod live;
mod pulls;
mod rates;
mod scale;
pub(crate) mod session;
mod site;

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// The figures to measure, and their sizes.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Measure only this figure.
    #[arg(long)]
    only: Option<Figure>,
    /// Rounds beside Gitea. Each round measures both servers.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// The repository whose HEAD is pushed to both servers.
    #[arg(long, default_value = ".")]
    repository: PathBuf,
    /// A source file in it.
    #[arg(long, default_value = "raft/src/raft.rs")]
    file: String,
    /// The Gitea binary, which `rates`, `cpu`, `pulls` and `browser` need.
    #[arg(long, value_name = "PATH")]
    gitea: Option<PathBuf>,
    /// The `gh` binary, which `gh` needs.
    #[arg(long, value_name = "PATH")]
    gh: Option<PathBuf>,
    /// The pull requests that `gh` lists.
    #[arg(long, default_value_t = 10_000)]
    pulls: usize,
    /// The users of the large instance. Each owns ten repositories.
    #[arg(long, default_value_t = 10_000)]
    users: usize,
    /// The issues of the large repository.
    #[arg(long, default_value_t = 100_000)]
    issues: usize,
    /// The cards of the large board.
    #[arg(long, default_value_t = 2000)]
    cards: usize,
    /// An empty PostgreSQL database for `scale`, `issues` or `boards`, instead of SQLite.
    #[arg(long, value_name = "URL", requires = "only")]
    database: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Figure {
    /// Requests per second beside Gitea.
    Rates,
    /// Server CPU per page and per new issue, and memory, beside Gitea.
    Cpu,
    /// Lists and search with many users and repositories.
    Scale,
    /// Opening, viewing and merging a pull request beside Gitea.
    Pulls,
    /// Lists and search with many issues.
    Issues,
    /// The views of a board with many cards.
    Boards,
    /// A review in Chromium beside Gitea.
    Browser,
    /// The server's CPU time for `gh pr list` and `gh pr view`.
    Gh,
    /// The cost of 2,000 open live pages.
    Live,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let is_chosen = |figure: &&Figure| options.only.is_none_or(|only| only == **figure);
    let mut figures = Figure::value_variants().iter().filter(is_chosen);
    figures.try_for_each(|figure| match figure {
        Figure::Rates => rates::measure(options),
        Figure::Cpu => cpu::measure(options),
        Figure::Scale => scale::measure(options),
        Figure::Pulls => pulls::measure(options),
        Figure::Issues => issues::measure(options),
        Figure::Boards => boards::measure(options),
        Figure::Browser => browser::measure(options),
        Figure::Gh => gh::measure(options),
        Figure::Live => live::measure(),
    })
}

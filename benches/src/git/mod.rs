//! Serving git, beside git's own http-backend behind Apache: each figure that was promised,
//! by its name, measured in turns in one run, by one client that speaks the protocol itself.
//!
//! Processor time is that of all of a server's processes. git's side is a repository as a
//! careful operator keeps it: one pack, bitmaps, a multi-pack-index and a commit-graph.

pub(crate) mod apache;
mod certificate;
pub(crate) mod child;
pub(crate) mod commits;
mod figures;
mod forge;
mod ground;
pub(crate) mod http;
pub(crate) mod installed;
pub(crate) mod nginx;
pub(crate) mod protocol;
pub(crate) mod server;
mod ssh;

use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::ensure;
use clap::{Args, ValueEnum};

use crate::git::figures::Figure;
use crate::git::ground::Ground;
use crate::report::Report;

/// What is measured, and beside what.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// Real bare repositories, such as mirrors of well-known projects. What needs none is
    /// measured once.
    #[arg(value_name = "REPOSITORY")]
    sources: Vec<PathBuf>,
    /// Which figures; all of them unless some are named.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Figure>,
    /// The prefix under which the git to measure beside was installed; the system's if none.
    #[arg(long, value_name = "PREFIX")]
    git: Option<PathBuf>,
    /// Where both sides keep their data: a new directory on the disk that is measured.
    #[arg(long, value_name = "DIR")]
    place: Option<PathBuf>,
    /// Where the raw figures and a chart of each table are written.
    #[arg(long, value_name = "DIR")]
    results: Option<PathBuf>,
    /// Rounds in which both sides take turns.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// For lazy: how many blobs.
    #[arg(long, default_value_t = 150)]
    blobs: usize,
    /// For maintenance: how many small packs.
    #[arg(long, default_value_t = 1_000)]
    packs: usize,
    /// For size: how many refs; a million take minutes.
    #[arg(long, default_value_t = 100_000)]
    refs: usize,
    /// For size: how many repositories; 100,000 take minutes.
    #[arg(long, default_value_t = 2_000)]
    repositories: usize,
}

/// Measures and prints what was asked for. Fails at the end if a figure could not be measured.
pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let which = match options.only.as_slice() {
        [] => Figure::value_variants(),
        some => some,
    };
    let (of_repositories, others): (Vec<Figure>, Vec<Figure>) = which
        .iter()
        .copied()
        .partition(|figure| figure.is_of_repository());
    let mut failed = 0;
    ensure!(options.rounds > 0, "measure at least one round");
    if !of_repositories.is_empty() {
        ensure!(
            !options.sources.is_empty(),
            "name a bare repository to measure with"
        );
    }
    for source in &options.sources {
        failed += measure(Some(source), &of_repositories, options)?;
    }
    failed += measure(None, &others, options)?;
    ensure!(failed == 0, "{failed} figures could not be measured");
    Ok(())
}

/// One table; returns how many figures failed.
fn measure(source: Option<&Path>, which: &[Figure], options: &Options) -> anyhow::Result<usize> {
    if which.is_empty() {
        return Ok(0);
    }
    let ground = Ground::prepare(source, options)?;
    let mut report = Report::new(&ground.title()?, "devflow", &ground.git.version);
    report.print_head();
    let mut failed = 0;
    for figure in which {
        let began = Instant::now();
        ground.settle()?;
        let name = figure.to_possible_value();
        let name = name.as_ref().map_or("", |name| name.get_name());
        if let Err(error) = figure.measure(&ground, &mut report) {
            report.failure(&format!("`{name}`"), &error);
            failed += 1;
        }
        report.print_rows();
        eprintln!("{name}: {:.0} s", began.elapsed().as_secs_f64());
    }
    if let Some(directory) = &options.results {
        report.write(directory)?;
    }
    Ok(failed)
}

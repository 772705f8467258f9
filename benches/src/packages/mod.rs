//! The package registry, with npm packages: beside Gitea and Verdaccio, under load, and with a large index.

mod install;
mod latency;
pub(crate) mod layers;
mod rates;
pub(crate) mod site;

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// The figures to measure, and their sizes.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Measure only these figures.
    #[arg(long, value_delimiter = ',')]
    only: Vec<Figure>,
    /// Rounds beside another server. Each round measures both.
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// The packages of the installed tree, and those that `downloads` chooses from.
    #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u16).range(1..))]
    packages: u16,
    /// The versions of the large index.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u16).range(1..))]
    versions: u16,
    /// Downloads per second.
    #[arg(long, default_value_t = 500, value_parser = clap::value_parser!(u16).range(1..))]
    rate: u16,
    /// The seconds for which that rate is held.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u16).range(1..))]
    seconds: u16,
    /// The size of the layer of `first-byte`.
    #[arg(long, default_value_t = 1024, value_parser = clap::value_parser!(u16).range(1..))]
    layer_mib: u16,
    /// The size of the layer of `concurrent`.
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u16).range(1..))]
    shared_mib: u16,
    /// The clients of `concurrent`.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(1..))]
    clients: u16,
    /// The Gitea binary, which `rates` needs.
    #[arg(long, value_name = "PATH")]
    gitea: Option<PathBuf>,
    /// The Verdaccio program, which `install` needs.
    #[arg(long, value_name = "PATH")]
    verdaccio: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Figure {
    /// Requests per second for an index and a small file, beside Gitea.
    Rates,
    /// `npm install` through a cold and a warm remote, beside Verdaccio.
    Install,
    /// The latency of small downloads at a fixed rate.
    Downloads,
    /// The latency of a cached index with many versions.
    Index,
    /// The delay that a remote adds before the first byte of an uncached layer.
    FirstByte,
    /// Upstream requests and memory while many clients pull one uncached layer.
    Concurrent,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let is_chosen = |figure: &&Figure| options.only.is_empty() || options.only.contains(figure);
    for figure in Figure::value_variants().iter().filter(is_chosen) {
        let measure = match figure {
            Figure::Rates => rates::measure,
            Figure::Install => install::measure,
            Figure::Downloads => latency::downloads,
            Figure::Index => latency::index,
            Figure::FirstByte => layers::first_byte,
            Figure::Concurrent => layers::concurrent,
        };
        measure(options, tempfile::tempdir()?.path())?.print();
    }
    Ok(())
}

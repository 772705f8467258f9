//! What the storage tier promises in figures, each beside what a user would
//! otherwise use, in turns in one run.
//!
//! A figure is a ratio: of one round, in which both sides work at short
//! intervals, and then the median of the rounds. Where a goal is a number of
//! milliseconds or megabytes it is measured alone.

mod arithmetic;
mod blobs;
mod collection;
mod content;
mod deduplication;
mod etcd;
mod foreground;
mod idle;
mod long_ways;
mod peer;
mod rebuild;
mod regions;
mod settings;
mod small_writes;
pub(crate) mod tier;
mod tls;
mod transfer;

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use crate::report;

pub(crate) use peer::{SyncArguments, synchronise};
pub(crate) use tls::{SendArguments, send};

/// Which figures, and how long.
#[derive(Clone, Debug, Args)]
pub(crate) struct Options {
    /// Which; all of them unless some are named.
    #[arg(value_enum)]
    which: Vec<Figure>,
    /// Rounds in which both sides take turns.
    #[arg(long, default_value_t = 7)]
    rounds: usize,
    /// Where both sides keep their data: a new directory on the disk that is
    /// measured.
    #[arg(long, value_name = "DIR")]
    place: Option<PathBuf>,
    /// Where the raw figures and a chart of each table are written.
    #[arg(long, value_name = "DIR")]
    results: Option<PathBuf>,
    /// For idle groups: how many.
    #[arg(long, default_value_t = 1000)]
    groups: u16,
    /// For collection: how many there are to begin with.
    #[arg(long, default_value_t = 1_000_000)]
    chunks: usize,
    /// For blobs: the largest, in MiB.
    #[arg(long, default_value_t = 1024)]
    largest: usize,
    /// For rebuild: how much each node holds, in GiB.
    #[arg(long, default_value_t = 4)]
    held: usize,
    /// For deduplication: directories whose files, in the order of their names,
    /// are versions of one thing. `benches/samples` makes real ones.
    #[arg(long, value_name = "DIR", num_args = 1..)]
    versions: Vec<PathBuf>,
    /// For deduplication: a git repository that is pushed and forked.
    #[arg(long, value_name = "REPOSITORY")]
    forks: Option<PathBuf>,
    /// For settings: an environment variable of one side's nodes. May be given several times.
    #[arg(long = "with", value_name = "NAME=VALUE", value_parser = variable)]
    variables: Vec<(String, String)>,
}

fn variable(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("not NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// One figure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Figure {
    /// Small committed writes on three nodes beside etcd and beside three
    /// processes that only synchronise.
    SmallWrites,
    /// Blobs of one client beside a raw writer and a raw reader.
    Blobs,
    /// Regions that are far apart, beside one.
    Regions,
    /// Bulk over ways that are long and lose packets, by QUIC and by TCP.
    LongWays,
    /// Many groups that nobody writes to.
    IdleGroups,
    /// Successive versions beside restic and borg. Among all if --versions or --forks is given.
    Deduplication,
    /// A node whose disk was lost, beside a raw copy.
    Rebuild,
    /// A million chunks, half of them dead.
    Collection,
    /// A planned change of leader.
    Transfer,
    /// Small writes with the variables given by --with beside none. Not among all.
    Settings,
}

/// Measures and prints what was asked for.
pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let all = Figure::value_variants().iter().copied();
    let has_versions = !options.versions.is_empty() || options.forks.is_some();
    let which = match options.which.as_slice() {
        [] => all
            .filter(|figure| match figure {
                Figure::Settings => false,
                Figure::Deduplication => has_versions,
                _ => true,
            })
            .collect(),
        some => some.to_vec(),
    };
    for figure in which {
        let place = match &options.place {
            Some(directory) => tempfile::tempdir_in(directory)?,
            None => tempfile::tempdir()?,
        };
        let report = match figure {
            Figure::SmallWrites => small_writes::measure(place.path(), options.rounds)?,
            Figure::Blobs => blobs::measure(place.path(), options.rounds, options.largest)?,
            Figure::Regions => regions::measure(place.path(), options.rounds)?,
            Figure::LongWays => long_ways::measure(place.path(), options.rounds)?,
            Figure::IdleGroups => idle::measure(place.path(), options.rounds, options.groups)?,
            Figure::Deduplication => {
                deduplication::measure(place.path(), &options.versions, options.forks.as_deref())?
            }
            Figure::Rebuild => rebuild::measure(place.path(), options.rounds, options.held)?,
            Figure::Collection => collection::measure(place.path(), options.chunks)?,
            Figure::Transfer => transfer::measure(place.path(), options.rounds)?,
            Figure::Settings => {
                settings::measure(place.path(), options.rounds, &options.variables)?
            }
        };
        if let Some(directory) = &options.results {
            report.write(directory)?;
        }
        report.print();
    }
    Ok(())
}

/// A runtime for the clients of one figure.
fn clients() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
}

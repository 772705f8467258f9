//! A large site: how costs grow with its size, and latency under mixed load.

mod growth;
pub(crate) mod mixed;
pub(crate) mod retention;
mod seed;
mod site;
pub(crate) mod users;

use anyhow::Result;
use clap::{Args, ValueEnum};

use self::growth::{Cost, Costs};
use self::site::Site;
use crate::report::{Goal, Report};

/// The two sizes: the issues and the package versions of a site, which has a tenth as many runs.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The size to compare with.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(100..))]
    small: u64,
    /// The large size. A million needs about 15 GB in the temporary directory.
    #[arg(long, default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(100..))]
    large: u64,
    /// Measure only these parts, and build no search index.
    #[arg(long, value_enum, value_delimiter = ',')]
    only: Vec<Part>,
}

/// A part of the benchmark that can run alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Usage, registry statistics and their jobs, publishing under a quota, and lists by label.
    Reports,
    /// A scrub.
    Scrub,
    /// The SQL snapshot for a new node.
    Snapshot,
}

fn measure(size: u64, only: &[Part]) -> Result<Costs> {
    let directory = tempfile::tempdir()?;
    let mut site = Site::start(directory.path(), 1, size, only.is_empty())?;
    if only.is_empty() {
        return growth::measure(&mut site);
    }
    let mut costs = Vec::new();
    if only.contains(&Part::Reports) {
        costs.extend(growth::reports(&site)?);
    }
    if only.contains(&Part::Scrub) {
        costs.push(growth::scrub(&site));
    }
    if only.contains(&Part::Snapshot) {
        costs.push(growth::snapshot(&mut site));
    }
    Ok(costs)
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let small = measure(options.small, &options.only)?;
    let large = measure(options.large, &options.only)?;
    let print = |title: &str, figure: fn(&Cost) -> f64| {
        let mut report = Report::new(
            title,
            &options.large.to_string(),
            &options.small.to_string(),
        );
        for ((name, large), (_, small)) in large.iter().zip(&small) {
            match (large, small) {
                (Ok(large), Ok(small)) => {
                    report.against(name, "ms", &[(figure(large), figure(small))], Goal::None);
                }
                (Err(error), _) | (_, Err(error)) => report.failure(name, error),
            }
        }
        report.print();
    };
    print("CPU time by size", |cost| cost.processor);
    print("Elapsed time by size", |cost| cost.elapsed);
    Ok(())
}

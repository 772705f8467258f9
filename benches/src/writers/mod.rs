//! One writer against several in different repositories, on a PostgreSQL server that is a round trip away.

mod load;

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use jepsen::harness::{Postgres, free_address};

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The writers to compare with one.
    #[arg(long, default_value_t = 8)]
    writers: u32,
    /// The issues of each writer's repository. The fewer there are, the more index pages the writers share.
    #[arg(long, default_value_t = 1000)]
    issues: u32,
    /// The round trip to the server, in microseconds.
    #[arg(long, default_value_t = 1000)]
    round_trip: u64,
    /// The duration of each measurement.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let (logs, address) = (tempfile::tempdir()?, free_address()?);
    let server = Postgres::start(address, logs.path())?;
    let near = load::relay(address, Duration::from_micros(options.round_trip))?;
    let url = server
        .url()
        .replace(&address.to_string(), &near.to_string());
    let duration = Duration::from_secs(options.seconds);
    let compare = load::compare(&url, options.writers, options.issues, duration);
    let (one, all) = tokio::runtime::Runtime::new()?.block_on(Box::pin(compare))?;
    println!(
        "batches a second: {one:.0} with one writer, {all:.0} with {}; ratio {:.1}",
        options.writers,
        all / one
    );
    Ok(())
}

//! The latency of lists and search on a large instance.

use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use anyhow::Context;
use jepsen::harness::Process;

use super::{Options, client};
use crate::clients::{CLIENTS, concurrently};
use crate::git::http::{Connection, Target};
use crate::report::{Goal, Report, at, millis};

const SAMPLES: usize = 40;
const TARGET_MILLIS: f64 = 100.0;
/// Words for names and texts.
pub(super) const WORDS: [&str; 7] = [
    "billing", "parser", "gateway", "mobile", "deploy", "search", "docs",
];

/// Starts DevFlow on the chosen database.
pub(super) fn start(options: &Options, directory: &Path) -> anyhow::Result<Process> {
    let data = directory.join("data");
    let data = data.to_str().context("the path is not UTF-8")?;
    let mut arguments = vec![
        "serve",
        "--data",
        data,
        "--http",
        "127.0.0.1:0",
        "--ssh",
        "127.0.0.1:0",
    ];
    arguments.extend(options.database.iter().flat_map(|url| ["--database", url]));
    Process::start("devflow", &arguments, 2, directory)
}

/// Calls `create` with each number below `count`, on several connections at once.
pub(crate) fn fill(
    target: &Target,
    count: usize,
    create: impl Fn(&mut Connection, usize) -> anyhow::Result<()> + Sync,
) -> anyhow::Result<()> {
    let (next, started) = (AtomicUsize::new(0), Instant::now());
    concurrently(CLIENTS, || {
        let mut connection = Connection::open(target)?;
        let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        numbers
            .take_while(|number| *number < count)
            .try_for_each(|number| create(&mut connection, number))
    })?;
    println!("filled in {:.0?}", started.elapsed());
    Ok(())
}

/// Prints the p95 of each path. Pages are requested anonymously, REST routes as `member`.
pub(super) fn report(title: &str, member: &Target, paths: &[&str]) -> anyhow::Result<()> {
    let anonymous = client::anonymous(&member.address);
    let mut report = Report::new(&format!("p95 of one client with {title}"), "DevFlow", "");
    for path in paths {
        let target = if path.starts_with("/api/") {
            member
        } else {
            &anonymous
        };
        let mut connection = Connection::open(target)?;
        let sample = |_| {
            let started = Instant::now();
            client::get(&mut connection, path).map(|()| millis(started.elapsed()))
        };
        match (0..SAMPLES).map(sample).collect::<anyhow::Result<Vec<_>>>() {
            Ok(samples) => report.alone(path, "ms", at(&samples, 95), Goal::Most(TARGET_MILLIS)),
            Err(error) => report.failure(path, &error),
        }
    }
    report.print();
    Ok(())
}

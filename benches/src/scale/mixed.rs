//! Pushes, clones, packages, images and CI jobs at the same time, each at a fixed rate.

use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use clap::Args;
use jepsen::harness::{PASSWORD, devflow};
use serde_json::Value;

use super::site::{MEMBER, Site, wait};
use crate::report::{Goal, Report};

/// The size of the site and the intensity of the load.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The issues and package versions that the site holds. It has a tenth as many runs.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(100..))]
    size: u64,
    /// The number of storage nodes.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    nodes: u8,
    /// The duration of each of the two phases: publishing, then downloading.
    #[arg(long, default_value_t = 60)]
    seconds: u32,
    /// A factor for all rates.
    #[arg(long, default_value_t = 1.0)]
    load: f64,
}

/// The arguments of `devflow bench`, the operations per second, and the target of each phase's p95 in ms.
const LOADS: [(&str, f64, &[Goal]); 5] = [
    ("refs", 2.0, &[Goal::Most(500.0)]),
    ("clones --files=20", 2.0, &[Goal::Most(500.0)]),
    ("packages", 5.0, &[Goal::None, Goal::Most(100.0)]),
    ("images", 1.0, &[Goal::None, Goal::None]),
    (
        "ci --runs-on=bench",
        0.25,
        &[Goal::Most(30_000.0), Goal::None],
    ),
];

pub(crate) fn run(options: &Options) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let site = Site::start(directory.path(), options.nodes.into(), options.size, true)?;
    wait(|| site.get("/api/v1/repos/issues/search?q=case1"))?;
    let _runner = site.start_runner("runner")?;
    let (password, url) = (directory.path().join("password"), site.cluster.base(0)?);
    std::fs::write(&password, PASSWORD)?;
    let start = |(arguments, rate, phases): (&str, f64, &[Goal])| -> Result<Child> {
        let mut bench = Command::new(devflow()?);
        bench.arg("bench").args(arguments.split(' '));
        bench.args(["--json", "--url", &url, "--user", MEMBER]);
        bench.arg("--password-file").arg(&password);
        bench.arg(format!("--rate={}", rate * options.load));
        bench.arg(format!(
            "--seconds={}",
            2 * options.seconds as usize / phases.len()
        ));
        Ok(bench.stdout(Stdio::piped()).spawn()?)
    };
    let children = LOADS.map(start);
    let (size, nodes) = (options.size, options.nodes);
    let title = format!("p95 under mixed load, with {size} issues on {nodes} nodes");
    let mut report = Report::new(&title, "DevFlow", "");
    for (child, (arguments, _, goals)) in children.into_iter().zip(LOADS) {
        if let Err(error) = child.and_then(|child| add_rows(&mut report, child, goals)) {
            report.failure(arguments, &error);
        }
    }
    report.print();
    Ok(())
}

/// Waits for a load, and adds a row for each of its phases.
fn add_rows(report: &mut Report, child: Child, goals: &[Goal]) -> Result<()> {
    let output = child.wait_with_output()?;
    let result: Value = serde_json::from_slice(&output.stdout).context("it printed no figures")?;
    for (index, goal) in goals.iter().enumerate() {
        let run = &result["runs"][index];
        let name = run["name"].as_str().context("a phase is missing")?;
        let (done, failed) = (&run["operations"], &run["failed"]);
        let p95 = run["latency"]["p95_us"].as_f64().context("no latency")?;
        // Only successes have a latency, so a phase with failures meets no target.
        let figure = if *failed == 0 { p95 / 1000.0 } else { f64::NAN };
        let name = format!("{name}: {done} done, {failed} failed");
        report.alone(&name, "ms", figure, *goal);
    }
    Ok(())
}

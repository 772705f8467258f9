//! `./dev test`: the tests, in two tiers.
//!
//! A test marked `#[ignore]` is long and runs only with `--all`. A test that prints `SKIPPED: reason` could not run.

pub(crate) mod binaries;
mod cache;
mod options;
mod runner;
mod times;

use self::options::Options;
use self::runner::Tier;
use crate::outcome::Outcome;
use crate::phases::Phases;
use crate::{build, setup, skips};

/// The crates in which only long tests start the `devflow` binary.
const LONG_TESTS_START_SERVER: [&str; 2] = ["integrations-import", "integrations-forge-tests"];

/// Runs everything that the arguments select, and ends with one line of totals.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let options = Options::parse(arguments)?;
    let mut phases = Phases::default();
    let mut total = Outcome::default();
    phases.time("setup", setup::for_testing)?;
    let mut binaries = phases.time("build", || {
        if options.packages.is_empty() {
            build::limit_incremental_state()?;
            return binaries::build_workspace();
        }
        let built = options
            .packages
            .iter()
            .map(|it| binaries::build_package(it));
        Ok(built
            .collect::<Result<Vec<_>, _>>()?
            .into_iter()
            .flatten()
            .collect())
    })?;
    total.add(phases.time("tests", || runner::run(&binaries, Tier::Default, &options))?);
    if options.all {
        total.long = 0;
        if options
            .packages
            .iter()
            .any(|it| LONG_TESTS_START_SERVER.contains(&it.as_str()))
        {
            phases.time("server build", || build::quick(&[]))?;
        }
        phases.time("optimised build", || binaries::optimise(&mut binaries))?;
        let run = || runner::run(&binaries, Tier::Long, &options);
        total.add(phases.time("long tests", run)?);
    }
    if total.passed + total.cached + total.failed.len() + total.skipped.len() == 0 {
        let hint = format!(", except {} that run with --all", total.long);
        let hint = if total.long > 0 { &hint } else { "" };
        return Err(format!("no test matches{hint}"));
    }
    if options.strict {
        skips::enforce(&mut total)?;
    }
    phases.finish(&total);
    Ok(())
}

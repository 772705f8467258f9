//! `./dev suites` and `./dev release-check`: every check of the product, and whether it has passed on this code.

pub(crate) mod ci;
mod output;
mod postgres;
mod runner;
mod snapshot;
mod suite;
mod table;
#[cfg(test)]
mod tests;

use self::output::Counts;
use self::runner::Runner;
use self::snapshot::Snapshot;
pub(crate) use self::suite::Client;
use self::suite::Suite;
pub(crate) use self::table::SUITES;

/// The latest release. CI compares with it where it has no recorded result, and `./dev upgrade` starts from it.
pub(crate) const LATEST_RELEASE: &str = "73f38917";

/// `./dev suites [NAME…]`: lists the suites, and the details of named ones.
pub(crate) fn list(names: &[String]) -> Result<(), String> {
    let (suites, runner) = (select(names)?, Runner::current()?);
    let code = Snapshot::read(&runner.root)?;
    println!(
        "{:18} {:>3}  {:36}  state on this code",
        "suite", "min", "command"
    );
    for suite in suites {
        let state = runner.state(suite, &code);
        println!(
            "{:18} {:3}  {:36}  {}",
            suite.name, suite.minutes, suite.command, state.0
        );
        if !names.is_empty() {
            suite
                .prerequisites()
                .for_each(|it| println!("  needs {it}"));
            println!("  watches {}", suite.watched);
        }
    }
    Ok(())
}

/// `./dev release-check [NAME…]`: fails unless all selected suites have passed on this code.
pub(crate) fn release_check(names: &[String]) -> Result<(), String> {
    let suites = select(names)?;
    let counts = run_remaining(&Runner::current()?, &suites)?;
    counts.exit(counts.passed == suites.len())
}

/// Runs the suites that have not passed, lists those that still have not, and counts suites.
fn run_remaining(runner: &Runner, suites: &[&Suite]) -> Result<Counts, String> {
    let (code, mut remaining) = (Snapshot::read(&runner.root)?, suites.to_vec());
    remaining.retain(|it| !runner.state(it, &code).has_passed());
    let minutes: u32 = remaining.iter().map(|it| it.minutes).sum();
    println!(
        "dev: {} of {} suites remain, about {minutes} min on two cores",
        remaining.len(),
        suites.len()
    );
    for suite in remaining {
        let (state, _) = runner.run(suite)?;
        println!("dev: suite {}: {}", suite.name, state.0);
        if suite.name == postgres::SUITE && state.has_passed() {
            postgres::record_all(runner)?;
        }
    }
    let (code, mut counts) = (Snapshot::read(&runner.root)?, Counts::default());
    println!();
    for suite in suites {
        let state = runner.state(suite, &code);
        if state.has_passed() {
            counts.passed += 1;
            continue;
        }
        println!("not passed: {}: {}", suite.name, state.0);
        counts.failed += usize::from(state.has_failed());
        counts.skipped += usize::from(!state.has_failed());
    }
    Ok(counts)
}

fn select(names: &[String]) -> Result<Vec<&'static Suite>, String> {
    match names {
        [] => Ok(SUITES.iter().collect()),
        _ => names.iter().map(|name| find(name)).collect(),
    }
}

fn find(name: &str) -> Result<&'static Suite, String> {
    let suite = SUITES.iter().find(|suite| suite.name == name);
    suite.ok_or(format!(
        "there is no suite {name:?}; `./dev suites` lists them"
    ))
}

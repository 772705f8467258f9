//! `./dev ci`: the part of `.ci/run` that follows the default tests.

use std::fs;
use std::path::Path;

use super::output::Counts;
use super::runner::{Runner, State};
use super::snapshot::{self, Snapshot};
use super::suite::Suite;
use super::{LATEST_RELEASE, SUITES, find, postgres};
use crate::files::failed;

/// The suites that `.ci/run` has run before this command.
pub(super) const EARLIER: [&str; 2] = ["lint", "test"];
/// The suites that always run in Chromium.
pub(super) const BROWSER: [&str; 2] = ["forms", "review"];

/// Runs the browser and the changed SQL. The totals include those in a given log of `./dev test`.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let (runner, mut results) = (Runner::current()?, Vec::new());
    match arguments {
        [] => {}
        [log] => results.push(("test", read_tests(Path::new(log))?)),
        _ => return Err("usage: ./dev ci [LOG OF ./dev test]".to_owned()),
    }
    for name in BROWSER {
        results.push((name, runner.run(find(name)?)?));
    }
    let sql = postgres::run_changed(&runner, postgres::LAST_FULL_PASS)?;
    results.extend(sql.map(|result| ("changed SQL on PostgreSQL", result)));
    println!();
    let mut total = Counts::default();
    for (name, (state, mut counts)) in results {
        println!("{name}: {}", state.0);
        counts.failed = counts.failed.max(usize::from(!state.has_passed()));
        total = total.plus(counts);
    }
    match due(&runner, SUITES, LATEST_RELEASE)?.join(" ").as_str() {
        "" => println!("no other suite is due"),
        names => println!(
            "suites whose watched paths changed and have not passed: ./dev release-check {names}"
        ),
    }
    total.exit(total.failed == 0)
}

/// Reads the totals with which `./dev test` ends. Without them, it has failed.
pub(super) fn read_tests(log: &Path) -> Result<(State, Counts), String> {
    let output = fs::read(log).map_err(failed("read", log))?;
    let counts = String::from_utf8_lossy(&output)
        .lines()
        .last()
        .and_then(Counts::read);
    let counts = counts.ok_or("./dev test ended without a result")?;
    let state = if counts.failed == 0 {
        "passed"
    } else {
        "FAILED"
    };
    Ok((State(state.to_owned()), counts))
}

/// Returns the suites whose watched paths have not passed, or have no result and differ from `base`.
pub(super) fn due(
    runner: &Runner,
    suites: &[Suite],
    base: &str,
) -> Result<Vec<&'static str>, String> {
    let code = Snapshot::read(&runner.root)?;
    let changed = snapshot::git_paths(
        &runner.root,
        &format!("diff -z --name-only --no-renames {base} --"),
    )
    .ok();
    let is_due = |suite: &&Suite| match runner.watched_state(suite, &code) {
        Some(state) => !state.has_passed(),
        None => changed
            .as_ref()
            .is_none_or(|files| files.iter().any(|it| suite.watches(it))),
    };
    let names = suites.iter().filter(is_due).map(|suite| suite.name);
    Ok(names.filter(|name| !EARLIER.contains(name)).collect())
}

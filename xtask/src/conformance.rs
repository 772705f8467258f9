//! `./dev conformance`: test suites of other projects, run against this one.

use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::{cargo, setup};

const USAGE: &str = "usage: ./dev conformance actions PATH [WORKFLOWS]
  PATH       a checkout of github.com/actions/languageservices
  WORKFLOWS  a directory with the workflow files of real repositories, one directory each";

/// Runs the ignored tests of `ci-workflow` that read these directories.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let directories = match arguments {
        [suite, rest @ ..] if suite == "actions" && matches!(rest.len(), 1 | 2) => rest,
        _ => return Err(USAGE.to_owned()),
    };
    let mut command = Command::new("cargo");
    for (name, directory) in ["ACTIONS_TEST_DATA", "ACTIONS_REAL_WORKFLOWS"]
        .iter()
        .zip(directories)
    {
        // Tests run in the directory of their crate, so the path must be absolute.
        let path = std::fs::canonicalize(directory);
        command.env(name, path.map_err(|error| format!("{directory}: {error}"))?);
    }
    setup::for_building()?;
    let error = command
        .args(["test", "--frozen", "--package=ci-workflow", "--test=it"])
        .args(cargo::ALL_FEATURES)
        .args([
            "--",
            "--ignored",
            "--nocapture",
            "--test-threads=1",
            "conformance::",
        ])
        .exec();
    Err(format!("run cargo: {error}"))
}

//! Runs cargo in the checkout. Commands that compile the workspace go through `build` instead.

use std::path::PathBuf;
use std::process::Command;

/// The package that enables every dependency feature of the workspace. A build that selects it shares its compiled
/// dependencies with a build of the whole workspace; `features.rs` checks that.
pub(crate) const ALL_FEATURES: [&str; 2] = ["--package", "devflow"];

/// Selects the optimised build of the simulation and the model: both packages, so that they share their dependencies.
pub(crate) const SIMULATION: [&str; 3] = [
    "--profile=simulation",
    "--package=jepsen-simulation",
    "--package=jepsen-collection-model",
];

/// Runs cargo, which must succeed.
pub(crate) fn run(arguments: &[&str]) -> Result<(), String> {
    let command = format!("cargo {}", arguments.join(" "));
    println!("dev: {command}");
    match Command::new("cargo").args(arguments).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("`{command}` ended with {status}")),
        Err(error) => Err(format!("run cargo: {error}")),
    }
}

/// Runs cargo, which must succeed, and returns its standard output.
pub(crate) fn output(arguments: &[&str]) -> Result<String, String> {
    let output = Command::new("cargo")
        .args(arguments)
        .stderr(std::process::Stdio::inherit())
        .output()
        .map_err(|error| format!("run cargo: {error}"))?;
    if !output.status.success() {
        let command = arguments.join(" ");
        return Err(format!("`cargo {command}` ended with {}", output.status));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Returns the directory that cargo builds in.
pub(crate) fn target_directory() -> Result<PathBuf, String> {
    std::env::var_os("CARGO_TARGET_DIR")
        .map(PathBuf::from)
        .ok_or("CARGO_TARGET_DIR is not set: run this through ./dev".to_owned())
}

/// Returns whether a cargo subcommand, such as `clippy`, is installed.
pub(crate) fn has_subcommand(name: &str) -> bool {
    let output = Command::new("cargo").args([name, "--version"]).output();
    output.is_ok_and(|output| output.status.success())
}

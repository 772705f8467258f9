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

/// Copies a cargo command, optionally with another subcommand, and inserts flags before any `--`.
pub(crate) fn with_flags(command: &Command, subcommand: Option<&str>, flags: &[&str]) -> Command {
    let (mut copy, mut arguments) = (Command::new(command.get_program()), command.get_args());
    copy.args(subcommand.map(AsRef::as_ref).or(arguments.next()))
        .args(flags);
    // What follows `--` belongs to the original subcommand.
    copy.args(arguments.take_while(|it| subcommand.is_none() || *it != "--"));
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => copy.env(name, value),
            None => copy.env_remove(name),
        };
    }
    if let Some(directory) = command.get_current_dir() {
        copy.current_dir(directory);
    }
    copy
}

/// Returns the first string with this key in cargo's JSON, or an empty one.
pub(crate) fn json_string<'a>(json: &'a str, key: &str) -> &'a str {
    let value = json.split_once(&format!("\"{key}\":"));
    value
        .and_then(|(_, rest)| rest.split('"').nth(1))
        .unwrap_or_default()
}

//! Lints the shell scripts.

use std::process::Command;

const SCRIPTS: &str = "dev .ci/run benches/samples deploy/debian/* jepsen/tests/it/released/*.sh";

pub(super) fn is_installed() -> bool {
    Command::new("shellcheck").arg("--version").output().is_ok()
}

pub(super) fn run() -> Result<(), String> {
    let command = format!("shellcheck {SCRIPTS}");
    println!("dev: {command}");
    match Command::new("sh").args(["-c", &command]).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("shellcheck ended with {status}")),
        Err(error) => Err(format!("run sh: {error}")),
    }
}

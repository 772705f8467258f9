//! Keeps tests and the clients that they start off the network, while installers still reach it.

use std::ffi::OsStr;
use std::process::Command;

/// Returns a command that runs in a network namespace with only loopback if `TEST_LOOPBACK_ONLY` is set.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    if std::env::var_os("TEST_LOOPBACK_ONLY").is_none() {
        return Command::new(program);
    }
    let mut command = Command::new("unshare");
    command
        .args([
            "--net",
            "sh",
            "-c",
            r#"ip link set lo up && exec "$0" "$@""#,
        ])
        .arg(program);
    command
}

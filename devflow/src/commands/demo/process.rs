//! The server or runner that the demo starts.

use std::process::Stdio;
use std::time::Duration;

use anyhow::Context;
use tokio::process::{Child, ChildStdin, Command};

/// The time that a process gets to shut down before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// The starts of the only settings that a process inherits. Others may name a real site's database,
/// keys or mail server.
const INHERITED_SETTINGS: [&str; 2] = ["DEVFLOW_LOG__", "DEVFLOW_CI__ACTIONS_UPSTREAM"];

/// A child process. It shuts down when its standard input closes, so it never outlives the demo.
pub(super) struct Process {
    pub(super) child: Child,
    /// Kept apart, because waiting for a child closes its standard input.
    input: Option<ChildStdin>,
}

impl Process {
    /// Prepares a subcommand of this program, without the settings of the environment.
    pub(super) fn command(subcommand: &str) -> anyhow::Result<Command> {
        let mut command = Command::new(std::env::current_exe()?);
        for (name, _) in std::env::vars_os() {
            let key = name.to_string_lossy().trim().to_ascii_uppercase();
            let is_inherited = INHERITED_SETTINGS.iter().any(|it| key.starts_with(it));
            if key.starts_with("DEVFLOW_") && !is_inherited {
                command.env_remove(name);
            }
        }
        // Ctrl-C reaches only the demo, which then stops the process.
        command.process_group(0).stdin(Stdio::piped());
        command.args([subcommand, "--attached"]);
        Ok(command)
    }

    pub(super) fn spawn(command: &mut Command) -> anyhow::Result<Self> {
        let mut child = command.spawn().context("start a child process")?;
        let input = child.stdin.take();
        Ok(Self { child, input })
    }

    pub(super) async fn stop(mut self) {
        drop(self.input.take());
        let ended = tokio::time::timeout(STOP_TIMEOUT, self.child.wait()).await;
        if ended.is_err() {
            drop(self.child.kill().await);
        }
    }
}

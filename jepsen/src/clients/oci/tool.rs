//! Finds and runs client programs, isolated from the user's logins and proxies.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

/// Runs programs in one directory, which is also their home.
pub(super) struct Tools {
    directory: PathBuf,
    search_path: Vec<PathBuf>,
}

impl Tools {
    /// Creates `directory`. Programs are searched in `first`, then in `PATH`.
    pub(super) fn new(directory: &Path, first: &[PathBuf]) -> anyhow::Result<Self> {
        std::fs::create_dir_all(directory)?;
        let path = std::env::var_os("PATH").unwrap_or_default();
        let search_path = first.iter().cloned().chain(std::env::split_paths(&path));
        Ok(Self {
            directory: directory.to_owned(),
            search_path: search_path
                .filter_map(|path| path.canonicalize().ok())
                .collect(),
        })
    }

    pub(super) fn directory(&self) -> &Path {
        &self.directory
    }

    pub(super) fn find(&self, program: &str) -> anyhow::Result<PathBuf> {
        let mut candidates = self.search_path.iter().map(|path| path.join(program));
        candidates
            .find(|path| path.is_file())
            .with_context(|| format!("{program} is not installed"))
    }

    /// Prepares a command line, which is split at spaces.
    pub(super) fn command(&self, line: &str) -> anyhow::Result<Command> {
        let mut words = line.split_whitespace();
        let mut command = Command::new(self.find(words.next().unwrap_or_default())?);
        command
            .args(words)
            .current_dir(&self.directory)
            .env_clear()
            .env("PATH", std::env::join_paths(&self.search_path)?)
            .env("HOME", &self.directory)
            .env("REGISTRY_AUTH_FILE", self.directory.join("auth.json"))
            .env("COSIGN_PASSWORD", "test")
            .stdin(Stdio::null());
        Ok(command)
    }

    /// Runs a command that must succeed, and returns its trimmed output.
    pub(super) fn run(&self, line: &str) -> anyhow::Result<String> {
        let output = self.command(line)?.output()?;
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "`{line}`: {}", errors.trim());
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    /// Runs a command that must succeed, and parses its output as JSON.
    pub(super) fn json(&self, line: &str) -> anyhow::Result<serde_json::Value> {
        serde_json::from_str(&self.run(line)?)
            .with_context(|| format!("parse the output of `{line}`"))
    }

    /// Runs a command that must fail with a message that contains `reason`, in any case.
    pub(super) fn expect_failure(&self, line: &str, reason: &str) -> anyhow::Result<()> {
        let output = self.command(line)?.output()?;
        ensure!(!output.status.success(), "`{line}` should have failed");
        let errors = String::from_utf8_lossy(&output.stderr);
        ensure!(
            errors.to_lowercase().contains(reason),
            "`{line}` should have failed with {reason:?}: {}",
            errors.trim()
        );
        Ok(())
    }
}

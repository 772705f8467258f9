//! One row of the table of suites.

use std::env;
use std::path::Path;

use crate::{Chore, sudo};

/// A command that checks the product.
pub(crate) struct Suite {
    pub(super) name: &'static str,
    pub(super) minutes: u32,
    /// A shell command. Each `"$VARIABLE"` in it is a prerequisite.
    pub(super) command: &'static str,
    /// The files and directories whose change most likely breaks it, separated by spaces.
    pub(super) watched: &'static str,
    needs: &'static str,
    pub(super) expected_skips: &'static [&'static str],
    pub(crate) client: Option<Client>,
}

/// The function behind `./dev clients NAME`.
#[derive(Clone, Copy)]
pub(crate) enum Client {
    Plain(fn() -> Result<(), String>),
    WithArguments(Chore),
}

pub(super) const fn suite(
    name: &'static str,
    minutes: u32,
    command: &'static str,
    watched: &'static str,
) -> Suite {
    Suite {
        name,
        minutes,
        command,
        watched,
        needs: "",
        expected_skips: &[],
        client: None,
    }
}

impl Suite {
    /// Sets what the command does not install itself: `root`, programs, absolute paths and `$VARIABLES`.
    pub(super) const fn needs(mut self, needs: &'static str) -> Self {
        self.needs = needs;
        self
    }

    /// Sets the patterns of skipped tests that are not this suite's to check.
    pub(super) const fn may_skip(mut self, patterns: &'static [&'static str]) -> Self {
        self.expected_skips = patterns;
        self
    }

    pub(super) const fn runs(mut self, run: fn() -> Result<(), String>) -> Self {
        self.client = Some(Client::Plain(run));
        self
    }

    pub(super) const fn runs_with(mut self, run: Chore) -> Self {
        self.client = Some(Client::WithArguments(run));
        self
    }

    /// Returns the word that follows `./dev PREFIX` in the command.
    pub(crate) fn word_after(&self, prefix: &str) -> Option<&'static str> {
        self.command
            .split_once(&format!("./dev {prefix} "))?
            .1
            .split(' ')
            .next()
    }

    pub(super) fn watches(&self, file: &Path) -> bool {
        self.watched
            .split(' ')
            .any(|path| path == "." || file.starts_with(path))
    }

    pub(super) fn prerequisites(&self) -> impl Iterator<Item = &'static str> {
        let variables = self.command.split(' ').filter(|it| it.starts_with("\"$"));
        self.needs
            .split_whitespace()
            .chain(variables.map(|it| it.trim_matches('"')))
    }

    /// Returns the prerequisites that this machine lacks, if any.
    pub(super) fn missing(&self) -> Option<String> {
        let variable = |name| env::var_os(name).unwrap_or_default();
        let missing = self
            .prerequisites()
            .filter(|need| match need.strip_prefix('$') {
                Some(name) => variable(name).is_empty(),
                None if *need == "root" => !sudo::is_root(),
                None => !env::split_paths(&variable("PATH")).any(|it| it.join(need).exists()),
            });
        Some(Vec::from_iter(missing).join(", ")).filter(|it| !it.is_empty())
    }
}

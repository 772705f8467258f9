//! Inputs and programs of the actions that drive a client such as git or npm.

use std::io;
use std::path::{Path, PathBuf};

use crate::confined::Dir;
use crate::retry::{Backoff, patience_for_output};
use crate::{Error, Finished, Invocation, Program};

/// Returns an input without surrounding ASCII white space; empty if it is absent.
pub(crate) fn input<'a>(call: &'a Invocation<'_>, name: &str) -> &'a str {
    call.inputs.get(name).map_or("", |value| value.trim_ascii())
}

/// Returns a variable of the step; empty if it is absent.
pub(crate) fn variable<'a>(call: &'a Invocation<'_>, name: &str) -> &'a str {
    call.env.get(name).map_or("", String::as_str)
}

/// Opens the workspace, which the job may have replaced by a link.
pub(crate) fn workspace(call: &Invocation<'_>) -> io::Result<Dir> {
    call.files.subdirectory(&call.workspace)
}

/// Returns a function that turns an error about a file into the step's failure.
pub(crate) fn file_error(path: impl AsRef<Path>) -> impl Fn(io::Error) -> Error {
    move |error| Error(format!("cannot use {}: {error}", path.as_ref().display()))
}

/// A program in the job's executor, with its directory and additional variables.
pub(crate) struct Client<'a> {
    pub(crate) call: &'a Invocation<'a>,
    pub(crate) name: &'static str,
    pub(crate) directory: PathBuf,
    pub(crate) env: Vec<(String, String)>,
}

impl Client<'_> {
    async fn start(&self, args: &[&str], capture: bool) -> Result<Finished, Error> {
        let args = [&[self.name], args].concat().into_iter().map(str::to_owned);
        let (env, directory) = (self.env.clone(), self.directory.clone());
        self.call
            .step
            .run(Program {
                args: args.collect(),
                env,
                directory,
                capture,
            })
            .await
    }

    /// Like [`Self::start`], repeated while its output reports an unavailable server.
    async fn retry(&self, args: &[&str], capture: bool) -> Result<Finished, Error> {
        let mut backoff = Backoff::default();
        loop {
            let finished = self.start(args, capture).await?;
            let Err(Error(cause)) = self.check(args, finished.code) else {
                return Ok(finished);
            };
            let patience = patience_for_output(&finished.lines, &self.call.server_url);
            if !backoff
                .wait(patience, &cause, |line| self.call.step.log(line))
                .await
            {
                return Ok(finished);
            }
        }
    }

    fn check(&self, args: &[&str], code: i32) -> Result<(), Error> {
        match code {
            0 => Ok(()),
            _ => Err(Error(format!(
                "`{} {}` failed with exit code {code}",
                self.name, args[0]
            ))),
        }
    }

    /// Runs it with its output in the log.
    pub(crate) async fn run(&self, args: &[&str]) -> Result<(), Error> {
        self.call
            .step
            .log(&format!("{} {}", self.name, args.join(" ")));
        self.check(args, self.retry(args, false).await?.code)
    }

    /// Returns its output, which is logged only if it fails.
    pub(crate) async fn output(&self, args: &[&str]) -> Result<Vec<String>, Error> {
        let Finished { code, lines } = self.retry(args, true).await?;
        if code != 0 {
            lines.iter().for_each(|line| self.call.step.log(line));
        }
        self.check(args, code).map(|()| lines)
    }

    /// Returns its output if it succeeds, and logs nothing.
    pub(crate) async fn probe(&self, args: &[&str]) -> Option<Vec<String>> {
        let finished = self.start(args, true).await.ok()?;
        (finished.code == 0).then_some(finished.lines)
    }

    /// Checks that the program or one of its subcommands is installed.
    pub(crate) async fn require(&self, name: &str, version_args: &[&str]) -> Result<(), Error> {
        let missing = || {
            Error(format!(
                "This action needs {name}, but the job's PATH has none. \
                 Install {name} on the runner or in the job's image, or in an earlier step."
            ))
        };
        self.probe(version_args).await.map(drop).ok_or_else(missing)
    }
}

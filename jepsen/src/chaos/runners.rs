//! The runners of the CI workload, and the file in which their jobs record that they ran.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::Context;

use super::background::{lock, retry};
use super::workload::Door;
use crate::harness::Process;

/// One runner per frontend.
pub(super) struct Runners {
    processes: Mutex<Vec<Process>>,
    ledger: PathBuf,
    /// The times that a runner was killed or stopped.
    interruptions: AtomicUsize,
}

impl Runners {
    /// Starts and registers them in the calling thread's network. `program` is another binary than
    /// the one under test.
    pub(super) fn start(
        frontends: &[Door],
        token: &str,
        directory: &Path,
        program: Option<&Path>,
    ) -> anyhow::Result<Self> {
        let ledger = directory.join("executed-jobs");
        let variables = [
            ("DEVFLOW_RUNNER__TOKEN", token),
            ("DEVFLOW_RUNNER__PASS_ENV", "LEDGER"),
            ("LEDGER", ledger.to_str().context("the path is not UTF-8")?),
        ];
        let start = |door: &Door| {
            let (name, url) = (format!("runner-of-{}", door.name), &door.base);
            let data = directory.join(&name);
            let path = data.to_str().context("the path is not UTF-8")?;
            let words = [
                "runner",
                "--url",
                url,
                "--data",
                path,
                "--labels=chaos:host",
            ];
            let program = program.map(Path::to_owned);
            let runner = Process::start_on(None, program, &name, &words, &variables, 0, directory)?;
            let credentials = data.join("runner/credentials.json");
            retry(Duration::from_secs(240), || Ok(fs::metadata(&credentials)?))
                .context("register a runner")?;
            Ok(runner)
        };
        let processes = frontends.iter().map(start).collect::<anyhow::Result<_>>()?;
        Ok(Self {
            processes: Mutex::new(processes),
            ledger,
            interruptions: AtomicUsize::new(0),
        })
    }

    /// Returns a line for each job that has begun: its commit, its name and its run's attempt.
    pub(super) fn executed(&self) -> Vec<String> {
        let ledger = fs::read_to_string(&self.ledger).unwrap_or_default();
        ledger.lines().map(str::to_owned).collect()
    }

    pub(super) fn interruptions(&self) -> usize {
        self.interruptions.load(Ordering::SeqCst)
    }

    /// Sends SIGKILL to all of them.
    pub(super) fn kill(&self) -> anyhow::Result<()> {
        self.interrupt(Process::kill)
    }

    /// Starts them again after [`Runners::kill`].
    pub(super) fn restart(&self) -> anyhow::Result<()> {
        (lock(&self.processes).iter_mut()).try_for_each(Process::restart)
    }

    /// Replaces each with the binary under test.
    pub(super) fn upgrade(&self) -> anyhow::Result<()> {
        self.interrupt(|runner| {
            runner.stop()?;
            runner.set_program(None);
            runner.restart()
        })
    }

    fn interrupt(&self, action: fn(&mut Process) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let mut processes = lock(&self.processes);
        (self.interruptions).fetch_add(processes.len(), Ordering::SeqCst);
        processes.iter_mut().try_for_each(action)
    }
}

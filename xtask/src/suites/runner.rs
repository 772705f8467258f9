//! Runs suites, and records their results in the target directory by the hash of the code.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use super::output::{self, Counts};
use super::snapshot::Snapshot;
use super::suite::Suite;
use crate::files::{self, failed};
use crate::{build, cargo, process, skips};

/// A command counts as hung after this time, which allows for builds, plus four times its usual minutes.
const BASE_LIMIT_MINUTES: u32 = 120;

/// The state of a suite on some code: a line that starts with `passed`, `FAILED` or another word.
pub(super) struct State(pub(super) String);

impl State {
    pub(super) fn has_passed(&self) -> bool {
        self.0.starts_with("passed")
    }

    pub(super) fn has_failed(&self) -> bool {
        self.0.starts_with("FAILED")
    }
}

/// A checkout, and the directory with its logs and results.
pub(super) struct Runner {
    pub(super) root: PathBuf,
    pub(super) records: PathBuf,
}

impl Runner {
    pub(super) fn current() -> Result<Self, String> {
        Ok(Self {
            root: build::checkout()?,
            records: cargo::target_directory()?.join("suites"),
        })
    }

    pub(super) fn state(&self, suite: &Suite, code: &Snapshot) -> State {
        let recorded = self.load(suite.name, &code.code_hash(suite));
        recorded.unwrap_or_else(|| {
            State(match suite.missing() {
                Some(missing) => format!("needs {missing}"),
                None if self
                    .watched_state(suite, code)
                    .is_some_and(|it| it.has_passed()) =>
                {
                    "not run; its watched paths have passed".to_owned()
                }
                None => "not run".to_owned(),
            })
        })
    }

    /// Returns the latest result on any code with the same watched paths.
    pub(super) fn watched_state(&self, suite: &Suite, code: &Snapshot) -> Option<State> {
        self.load(suite.name, &code.watched_hash(suite))
    }

    pub(super) fn load(&self, name: &str, hash: &str) -> Option<State> {
        fs::read_to_string(self.records.join(name).join(hash))
            .ok()
            .map(State)
    }

    pub(super) fn store(&self, name: &str, hash: &str, state: &str) -> Result<(), String> {
        let path = self.records.join(name).join(hash);
        files::write(&path, state).map_err(failed("write", &path))
    }

    /// Runs a suite unless it lacks a prerequisite, and records the result.
    pub(super) fn run(&self, suite: &Suite) -> Result<(State, Counts), String> {
        if let Some(missing) = suite.missing() {
            return Ok((State(format!("needs {missing}")), Counts::default()));
        }
        let code = Snapshot::read(&self.root)?;
        let (mut state, counts) = self.run_command(suite, suite.command)?;
        if state.has_passed()
            && Snapshot::read(&self.root)?.code_hash(suite) != code.code_hash(suite)
        {
            state = State("incomplete: the code changed while it ran".to_owned());
        }
        for hash in [code.code_hash(suite), code.watched_hash(suite)] {
            self.store(suite.name, &hash, &state.0)?;
        }
        Ok((state, counts))
    }

    /// Runs a variant of a suite's command, and records nothing but its log.
    pub(super) fn run_command(
        &self,
        suite: &Suite,
        command: &str,
    ) -> Result<(State, Counts), String> {
        println!("\ndev: suite {}: {command}", suite.name);
        // The process id keeps the logs of two checkouts apart.
        let log = self
            .records
            .join(suite.name)
            .join(format!("{}.log", std::process::id()));
        let (start, limit) = (Instant::now(), BASE_LIMIT_MINUTES + 4 * suite.minutes);
        let execute = || {
            // A pipe would stay open for as long as any server that the command leaves behind.
            files::write(&log, "")?;
            let (writer, mut reader) =
                (File::options().append(true).open(&log)?, File::open(&log)?);
            let mut shell = Command::new("sh");
            shell
                .args(["-c", command])
                .current_dir(&self.root)
                .env_remove("FORCE_COLOR");
            let child = shell.stdout(writer.try_clone()?).stderr(writer).spawn()?;
            let waiter =
                std::thread::spawn(move || process::wait(child, Duration::from_secs(60) * limit));
            let (mut output, mut has_ended) = (Vec::new(), false);
            while !has_ended {
                std::thread::sleep(Duration::from_millis(50));
                has_ended = waiter.is_finished();
                let shown = output.len();
                io::copy(&mut reader, &mut output)?;
                print!("{}", String::from_utf8_lossy(&output[shown..]));
                io::stdout().flush()?;
            }
            let (status, _) = waiter
                .join()
                .map_err(|_| io::Error::other("the waiting thread panicked"))??;
            Ok((status, String::from_utf8_lossy(&output).into_owned()))
        };
        let (status, output) = execute().map_err(failed("run a suite with the log", &log))?;
        let allowed = fs::read_to_string(self.root.join(skips::LIST)).unwrap_or_default();
        let mut expected = suite.expected_skips.to_vec();
        if command.starts_with("./dev test ") {
            expected.extend(skips::patterns(&allowed));
        }
        let (minutes, log) = (start.elapsed().as_secs_f64() / 60.0, log.display());
        let state = match (
            status.map(|it| it.success()),
            output::check_skips(&output, &expected),
        ) {
            (None, _) => format!("FAILED: killed after {limit} min; see {log}"),
            (Some(false), _) => format!("FAILED: see {log}"),
            (_, Err(reason)) => format!("incomplete: {reason}; see {log}"),
            (_, Ok(0)) => format!("passed in {minutes:.1} min"),
            (_, Ok(skips)) => format!("passed in {minutes:.1} min (expected skips: {skips})"),
        };
        Ok((State(state), Counts::read(&output).unwrap_or_default()))
    }
}

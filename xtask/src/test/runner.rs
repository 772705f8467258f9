//! Runs test binaries side by side.

use std::cmp::Reverse;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use super::binaries::TestBinary;
use super::cache::Entry;
use super::options::Options;
use super::times;
use crate::files::failed;
use crate::outcome::Outcome;
use crate::phases::format_times;
use crate::{cargo, process, skips};

/// The time after which a binary counts as hung.
const TIME_LIMIT: Duration = Duration::from_secs(40 * 60);
/// The same for the long tests.
const LONG_TIME_LIMIT: Duration = Duration::from_secs(3 * 3600);
/// The most binaries at a time. Each also runs one test per core.
const MAX_JOBS: usize = 4;
/// The modules of `devflow/cli` that follow `TEST_DATABASE`. The others start servers with a database of their own choice.
const CLI_ON_POSTGRES: [&str; 3] = ["backups", "github", "site_settings"];

/// The tests to run in each binary.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Tier {
    Default,
    /// The tests marked `#[ignore]`.
    Long,
}

/// Runs one tier of all binaries, slowest first, and prints a line for each as it ends.
pub(super) fn run(
    binaries: &[TestBinary],
    tier: Tier,
    options: &Options,
) -> Result<Outcome, String> {
    let mut logs = cargo::target_directory()?.join("test-logs");
    logs.extend(options.postgres.then_some("postgres"));
    logs.extend((tier == Tier::Long).then_some("long"));
    fs::create_dir_all(&logs).map_err(|error| format!("create {}: {error}", logs.display()))?;
    let mut jobs: Vec<Job<'_>> = binaries
        .iter()
        .map(|binary| Job::new(binary, tier, options, &logs))
        .collect();
    jobs.sort_by_cached_key(|job| Reverse(job.expected_seconds()));
    let workers = match tier {
        Tier::Default => {
            thread::available_parallelism().map_or(1, |cores| cores.get().min(MAX_JOBS))
        }
        // Long tests fill every core by themselves, and some run clusters against real deadlines.
        Tier::Long => 1,
    };
    let next = AtomicUsize::new(0);
    let work = || -> Vec<Outcome> {
        let queue = std::iter::from_fn(|| jobs.get(next.fetch_add(1, Ordering::Relaxed)));
        queue.map(Job::run).collect()
    };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..workers).map(|_| scope.spawn(work)).collect();
        let mut total = Outcome::default();
        for worker in workers {
            for outcome in worker.join().map_err(|_| "a test runner panicked")? {
                total.add(outcome);
            }
        }
        let times = jobs.iter().filter_map(|job| job.times.get()).flatten();
        let file = logs.join("times.txt");
        times::report(times.cloned().collect(), &file).map_err(failed("write", &file))?;
        Ok(total)
    })
}

/// One run of one binary.
struct Job<'a> {
    binary: &'a TestBinary,
    tier: Tier,
    options: &'a Options,
    /// The file that takes its output.
    log: PathBuf,
    /// The seconds that each test took, once the binary has run.
    times: OnceLock<Vec<(f64, String)>>,
}

impl<'a> Job<'a> {
    fn new(binary: &'a TestBinary, tier: Tier, options: &'a Options, logs: &Path) -> Self {
        let log = logs.join(format!("{}.log", binary.name.replace('/', ".")));
        Self {
            binary,
            tier,
            options,
            log,
            times: OnceLock::new(),
        }
    }

    /// Returns how long the last unfiltered run took. Without one, integration tests are taken to be the slowest.
    fn expected_seconds(&self) -> u64 {
        let recorded = fs::read_to_string(self.log.with_extension("seconds")).ok();
        let guess = if self.binary.name.contains('/') {
            60
        } else {
            10
        };
        recorded.and_then(|text| text.parse().ok()).unwrap_or(guess)
    }

    fn run(&self) -> Outcome {
        self.run_unless_cached().unwrap_or_else(|error| Outcome {
            failed: vec![format!("{}: cannot run: {error}", self.binary.name)],
            ..Outcome::default()
        })
    }

    fn run_unless_cached(&self) -> io::Result<Outcome> {
        let name = &self.binary.name;
        // Another command of this checkout would write to the same log.
        let lock = File::create(self.log.with_extension("lock"))?;
        lock.lock()?;
        let entry = || Entry::new(self.binary, self.log.with_extension("passed"));
        let Some(entry) = self.options.is_cacheable().then(entry).flatten() else {
            return Ok(self.try_run()?.0);
        };
        if self.options.cached
            && let Some(mut outcome) = entry.load(name)
            // The prerequisite of an unlisted skip may have been installed since.
            && skips::enforce(&mut outcome).is_ok()
            && outcome.failed.is_empty()
        {
            println!("{:23}  {name}: {} cached", "", outcome.cached);
            return Ok(outcome);
        }
        let (outcome, output) = self.try_run()?;
        entry.store(&outcome, &output)?;
        Ok(outcome)
    }

    fn arguments(&self) -> io::Result<Vec<String>> {
        let (prefix, given) = (&self.binary.prefix, &self.options.test_arguments);
        if self.options.postgres && given.is_empty() && self.binary.name == "devflow/cli" {
            return Ok(CLI_ON_POSTGRES.map(|it| format!("{it}::")).into());
        }
        if prefix.is_empty() || given.is_empty() {
            return Ok(given.clone());
        }
        let list = self.binary.command().arg("--list").output()?.stdout;
        let list = String::from_utf8_lossy(&list);
        let names = Vec::from_iter(list.lines().filter_map(|it| it.strip_suffix(": test")));
        Ok(self.options.arguments_for(prefix, &names))
    }

    /// Runs the binary, and returns its outcome and output.
    fn try_run(&self) -> io::Result<(Outcome, String)> {
        let name = &self.binary.name;
        let log = File::create(&self.log)?;
        let mut command = self.binary.command();
        command.args(self.arguments()?);
        times::request(&mut command);
        if self.options.postgres {
            command.env("TEST_DATABASE", "postgres");
        }
        command
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log);
        if !self.options.has_flag("--show-output") {
            command.arg("--show-output");
        }
        let mut limit = TIME_LIMIT;
        if self.tier == Tier::Long {
            command.arg("--ignored");
            limit = LONG_TIME_LIMIT;
        }
        let start = Instant::now();
        let (status, cpu) = process::wait(command.spawn()?, limit)?;
        let elapsed = start.elapsed();
        if self.options.test_arguments.is_empty() {
            fs::write(
                self.log.with_extension("seconds"),
                elapsed.as_secs().to_string(),
            )?;
        }

        let output = String::from_utf8_lossy(&fs::read(&self.log)?).into_owned();
        let output = output.replace(&format!(" {}", self.binary.prefix), " ");
        self.times.get_or_init(|| times::parse(name, &output));
        let parsed = Outcome::parse(name, &output);
        let complete = parsed.is_some();
        let mut outcome = parsed.unwrap_or_default();
        match status {
            None => outcome
                .failed
                .push(format!("{name}: hung, killed after {} s", limit.as_secs())),
            Some(status) if outcome.failed.is_empty() && !(complete && status.success()) => {
                outcome.failed.push(format!(
                    "{name}: ended with {status} before it reported a result"
                ));
            }
            Some(_) => {}
        }
        if outcome != Outcome::default() {
            // One call, so that the lines of two binaries do not mix.
            let (times, counts) = (format_times(elapsed, cpu), outcome.counts());
            println!(
                "{}{times}  {name}: {counts}",
                self.excerpt(&output, &outcome)
            );
        }
        Ok((outcome, output))
    }

    /// Returns the part of the output to show: the failures, or all of it on request or after a crash.
    fn excerpt(&self, output: &str, outcome: &Outcome) -> String {
        let flags = ["--nocapture", "--no-capture", "--show-output"];
        if flags.iter().any(|flag| self.options.has_flag(flag)) {
            return output.to_owned();
        }
        if outcome.failed.is_empty() {
            return String::new();
        }
        let failures = &output[output.find("\nfailures:\n").unwrap_or(0)..];
        format!("{failures}\nfull output: {}\n", self.log.display())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_module_of_the_cli_tests_that_follows_the_database_runs_on_postgres() {
        let root = Path::new("../devflow/tests/cli");
        let mut modules = BTreeSet::new();
        for file in crate::files::list(root).unwrap() {
            let code = fs::read_to_string(&file).unwrap_or_default();
            if ["TEST_DATABASE", "TestForge", "storage()"]
                .iter()
                .any(|it| code.contains(it))
            {
                let module = file.strip_prefix(root).unwrap().iter().next().unwrap();
                modules.insert(module.to_string_lossy().replace(".rs", ""));
            }
        }
        assert_eq!(Vec::from_iter(modules), CLI_ON_POSTGRES);
    }
}

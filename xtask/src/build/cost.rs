//! The kinds of build: what each needs of the machine, and how it is run.

use std::io::{self, BufRead, BufReader, IsTerminal};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use super::{code_size, plan, progress, resources};
use crate::cargo;

const REPORT_INTERVAL: Duration = Duration::from_secs(60);
const MAX_QUEUED_MESSAGES: usize = 4096;

/// A kind of build.
pub(crate) struct Cost {
    name: &'static str,
    /// Its directory in the target directory.
    directory: &'static str,
    /// The size of that directory after a build from nothing.
    disk_gb: f64,
    /// The memory of its largest compiler or linker process.
    memory_gb: f64,
}

impl Cost {
    pub(crate) const QUICK: Self = Self::new("quick build", "debug", 5.0, 3.0);
    pub(crate) const TESTS: Self = Self::new("build of all tests", "debug", 10.0, 3.0);
    pub(crate) const CRATE_TESTS: Self = Self::new("build of one crate's tests", "debug", 5.0, 3.0);
    pub(crate) const CLIPPY: Self = Self::new("run of clippy", "debug", 5.0, 2.0);
    pub(crate) const RELEASE: Self = Self::new("release build", "release", 5.0, 3.5);
    pub(crate) const BUNDLED_RELEASE: Self =
        Self::new("release build with RocksDB", "package", 7.0, 3.5);
    pub(crate) const SIMULATION: Self =
        Self::new("build of the simulation", "simulation", 3.0, 2.0);

    const fn new(
        name: &'static str,
        directory: &'static str,
        disk_gb: f64,
        memory_gb: f64,
    ) -> Self {
        Self {
            name,
            directory,
            disk_gb,
            memory_gb,
        }
    }

    /// Runs a build, which must succeed, and returns cargo's JSON messages.
    pub(crate) fn run(&self, build: &mut Command) -> Result<String, String> {
        let name = self.name;
        if std::env::var_os("DEV_SKIP_CHECKS").is_none() {
            self.check_resources(build, &cargo::target_directory()?)
                .map_err(|error| {
                    format!("the {name} {error}. To try anyway, set DEV_SKIP_CHECKS=1")
                })?;
        }
        println!("dev: {name}: compiling what is not built yet, with an estimate every minute");
        // In a terminal, the line replaces cargo's progress bar, which is then drawn again.
        let erase = if io::stderr().is_terminal() {
            "\r\x1b[K"
        } else {
            ""
        };
        let messages = watch(build, REPORT_INTERVAL, |line| {
            eprintln!("{erase}dev: {name}: {line}")
        })
        .map_err(|error| format!("the {name} failed: {error}"))?;
        let quick = cargo::target_directory()?.join("debug/devflow");
        if messages.contains(&format!("\"executable\":{quick:?}")) {
            code_size::report(&quick);
        }
        Ok(messages)
    }

    fn check_resources(&self, build: &mut Command, target: &Path) -> Result<(), String> {
        resources::check_disk(target, self.directory, self.disk_gb)?;
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let jobs = resources::Memory::read().jobs(self.memory_gb)?;
        if jobs < cores && std::env::var_os("CARGO_BUILD_JOBS").is_none() {
            println!(
                "dev: memory is short, so the build uses {jobs} of {cores} cores; CARGO_BUILD_JOBS overrides that"
            );
            build.env("CARGO_BUILD_JOBS", jobs.to_string());
        }
        Ok(())
    }
}

/// Runs cargo, reports its progress at each interval, and returns its messages.
fn watch(
    build: &Command,
    interval: Duration,
    mut report: impl FnMut(String),
) -> io::Result<String> {
    let has_format = build
        .get_args()
        .any(|it| it.to_string_lossy().starts_with("--message-format"));
    let format = (!has_format).then_some("--message-format=json-render-diagnostics");
    let mut command = cargo::with_flags(build, None, format.as_slice());
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()?;
    let stdout = child.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
    let (sender, lines) = mpsc::sync_channel(MAX_QUEUED_MESSAGES);
    thread::spawn(move || {
        BufReader::new(stdout)
            .split(b'\n')
            .map_while(Result::ok)
            .try_for_each(|line| sender.send(line))
    });
    let (start, mut next_report) = (Instant::now(), interval);
    let (mut messages, mut units) = (String::new(), None);
    loop {
        match lines.recv_timeout(next_report.saturating_sub(start.elapsed())) {
            Ok(line) => messages.extend([&String::from_utf8_lossy(&line), "\n"]),
            Err(RecvTimeoutError::Timeout) => {
                let elapsed = start.elapsed();
                // Short builds do not pay for a plan.
                let units = units.get_or_insert_with(|| plan::read(build));
                report(progress::describe(units, &messages, elapsed));
                next_report = elapsed + interval;
            }
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    match child.wait()? {
        status if status.success() => Ok(messages),
        status => Err(io::Error::other(format!("cargo ended with {status}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::{Command, Duration, cargo, plan, progress, watch};
    use crate::files::Scratch;

    #[test]
    fn real_cargo_finishes_exactly_the_planned_units() {
        let project = Scratch::new("progress");
        project.write(
            "Cargo.toml",
            "[package]\nname = \"a\"\nedition = \"2024\"\n[workspace]",
        );
        project.write("build.rs", "fn main() {}");
        project.write("src/lib.rs", "");
        let command = |arguments: &str| {
            let mut build = Command::new("cargo");
            build.args(arguments.split(' ')).current_dir(&project.0);
            build.env("CARGO_TARGET_DIR", project.0.join("target"));
            build
        };
        let clippy =
            cargo::has_subcommand("clippy").then_some("clippy -q --lib --tests -- --deny warnings");
        let others = [
            "test -q --no-run --message-format=json",
            "rustc -q -- -Copt-level=1",
        ];
        for build in others.into_iter().chain(clippy).map(command) {
            let mut reports = 0;
            let messages = watch(&build, Duration::from_millis(5), |_| reports += 1).unwrap();
            let line = progress::describe(&plan::read(&build), &messages, Duration::ZERO);
            assert!(reports > 0 && line.starts_with("100%"), "{build:?}: {line}");
        }
        assert!(
            watch(
                &command("build -q --bin=missing"),
                Duration::from_secs(60),
                drop
            )
            .is_err()
        );
    }
}

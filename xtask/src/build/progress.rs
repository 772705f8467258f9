//! Says how long a build will take, and how far it is.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::IsTerminal;
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{fs, thread};

use crate::cargo;
use crate::files::{self, failed};

/// More cores than this save little, because crates wait for their dependencies.
const USEFUL_CORES: usize = 8;

/// A kind of build, with its cost from an empty cache as CONTRIBUTING.md states it.
pub(crate) struct Cost {
    name: &'static str,
    cpu_minutes: usize,
}

impl Cost {
    pub(crate) const QUICK: Self = Self::new("quick build", 38);
    pub(crate) const TESTS: Self = Self::new("build of all tests", 60);
    pub(crate) const CRATE_TESTS: Self = Self::new("build of one crate's tests", 34);
    pub(crate) const CLIPPY: Self = Self::new("run of clippy", 24);
    pub(crate) const RELEASE: Self = Self::new("release build", 65);
    pub(crate) const BUNDLED_RELEASE: Self = Self::new("release build with RocksDB", 125);
    pub(crate) const SIMULATION: Self = Self::new("build of the simulation", 30);

    const fn new(name: &'static str, cpu_minutes: usize) -> Self {
        Self { name, cpu_minutes }
    }

    /// Runs a build, which must succeed, and returns its standard output.
    pub(crate) fn run(&self, build: &mut Command) -> Result<String, String> {
        let stamp = cargo::target_directory()?.join("built").join(self.name);
        let inputs = dependency_inputs();
        let is_first = !fs::read_to_string(&stamp).is_ok_and(|recorded| recorded == inputs);
        let cores = thread::available_parallelism().map_or(1, usize::from);
        println!("dev: {}", self.forecast(is_first, cores));
        let output = thread::scope(|scope| {
            let (_running, ended) = mpsc::sync_channel(0);
            // In a terminal, cargo draws a progress bar.
            if !std::io::stderr().is_terminal() {
                scope.spawn(move || self.report_minutes(&ended, cores));
            }
            build.stderr(Stdio::inherit()).output()
        });
        let output = output.map_err(|error| format!("run cargo: {error}"))?;
        if !output.status.success() {
            return Err(format!("the {} ended with {}", self.name, output.status));
        }
        files::write(&stamp, inputs).map_err(failed("write", &stamp))?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    fn minutes(&self, cores: usize) -> usize {
        self.cpu_minutes.div_ceil(cores.min(USEFUL_CORES))
    }

    fn forecast(&self, is_first: bool, cores: usize) -> String {
        let (name, minutes) = (self.name, self.minutes(cores));
        match is_first {
            true => format!("the first {name} takes about {minutes} minutes on this machine"),
            false => format!("{name}: only what has changed (everything takes {minutes} minutes)"),
        }
    }

    fn report_minutes(&self, ended: &Receiver<()>, cores: usize) {
        let (name, minutes) = (self.name, self.minutes(cores));
        let mut elapsed = 0;
        while ended.recv_timeout(Duration::from_secs(60)) == Err(RecvTimeoutError::Timeout) {
            elapsed += 1;
            eprintln!("dev: {name}: minute {elapsed} of up to about {minutes}");
        }
    }
}

/// Returns a hash of the compiler's version and the profiles, a change of which rebuilds the dependencies too.
fn dependency_inputs() -> String {
    let mut hasher = DefaultHasher::new();
    let compiler = Command::new("rustc").arg("--version").output();
    compiler.ok().map(|it| it.stdout).hash(&mut hasher);
    let manifest = fs::read_to_string("Cargo.toml").unwrap_or_default();
    for profile in manifest
        .split("\n[")
        .filter(|it| it.starts_with("profile."))
    {
        profile.hash(&mut hasher);
    }
    format!("{:x}", hasher.finish())
}

#[cfg(test)]
mod tests {
    use super::Cost;

    #[test]
    fn the_forecast_follows_the_cores_that_a_build_can_use() {
        let cost = Cost::new("build", 40);
        assert!(cost.forecast(true, 2).contains("about 20 minutes"));
        assert!(cost.forecast(true, 64).contains("about 5 minutes"));
        assert!(cost.forecast(false, 2).contains("only what has changed"));
    }
}

//! The package workload: clients publish and download npm, PyPI, Cargo and Maven packages.

mod format;
mod ledger;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, ensure};
use rand::RngExt;
use rand::seq::IteratorRandom;

use self::format::{FORMATS, Index, Package};
use self::ledger::{Outcome, Read, Version};
use super::background::{ensure_none, lock, repeat_during, require, retry, use_token};
use super::workload::{Door, Request};
use crate::checkers::Verdict;

/// The number of versions after which each type begins a new package.
const VERSIONS_PER_PACKAGE: usize = 20;
const PAYLOAD_BYTES: std::ops::Range<usize> = 16..100 << 10;
/// The time between a client's rounds.
const PAUSE: Duration = Duration::from_millis(500);

/// The state that the package clients share.
pub(super) struct Packages {
    frontends: Vec<Door>,
    next: AtomicUsize,
    ledger: Mutex<BTreeMap<Package, BTreeMap<String, Version>>>,
    violations: Mutex<Vec<String>>,
}

impl Packages {
    /// Prepares clients with an access token of their own.
    pub(super) fn connect(mut frontends: Vec<Door>) -> anyhow::Result<Self> {
        use_token(&mut frontends, "packages", &["write:package"])?;
        Ok(Self {
            frontends,
            next: AtomicUsize::new(0),
            ledger: Mutex::default(),
            violations: Mutex::default(),
        })
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        let round = || {
            // Faults make any request fail. The ledger then keeps the outcome as unknown.
            drop(self.publish_and_read());
            drop(self.read_any());
        };
        repeat_during(&self.frontends[0].load, PAUSE, round, work)
    }

    /// Judges the run once all faults are healed. Each step is retried for up to `timeout`.
    pub(super) fn judge(&self, timeout: Duration) -> Verdict {
        let checked = self.check_all(timeout);
        let checked = ensure_none(&lock(&self.violations)).and(checked);
        Verdict::of("packages", checked.map(|()| self.summarize()))
    }

    fn check_all(&self, timeout: Duration) -> anyhow::Result<()> {
        for format in FORMATS {
            let package = Package {
                format,
                name: "last".to_owned(),
            };
            let publish = || {
                let version = format!("1.0.{}", self.next.fetch_add(1, Ordering::Relaxed));
                self.publish(0, &package, &version)
            };
            retry(timeout, publish).context("publish after the last fault")?;
        }
        let ledger = lock(&self.ledger).clone();
        for frontend in 0..self.frontends.len() {
            for (package, versions) in &ledger {
                let versions = Vec::from_iter(versions.keys().cloned());
                retry(timeout, || self.read(frontend, package, &versions))?;
            }
        }
        Ok(())
    }

    fn summarize(&self) -> String {
        let ledger = lock(&self.ledger);
        let versions = Vec::from_iter(ledger.values().flat_map(BTreeMap::values));
        let count = |holds: fn(&Version) -> bool| versions.iter().filter(|it| holds(it)).count();
        format!(
            "{} acknowledged versions of {} packages are whole and listed through every frontend; \
             of the others {} are whole and {} absent; {} races had at most one winner",
            count(|it| it.has(Outcome::Acknowledged)),
            ledger.len(),
            count(|it| it.seen.is_some() && !it.has(Outcome::Acknowledged)),
            count(|it| it.seen.is_none()),
            count(Version::is_contested),
        )
    }

    /// Publishes a new version, and reads it through another frontend. For a third of the versions,
    /// a second file is published at the same time.
    fn publish_and_read(&self) -> anyhow::Result<()> {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        // Neighbouring numbers share a package, so that clients also change one index together.
        let package = Package {
            format: FORMATS[number / 2 % FORMATS.len()],
            name: format!("chaos{}", number / (VERSIONS_PER_PACKAGE * FORMATS.len())),
        };
        let version = format!("1.0.{number}");
        let first = rand::rng().random_range(0..self.frontends.len());
        thread::scope(|scope| {
            if number.is_multiple_of(3) {
                scope.spawn(|| self.publish(first + 1, &package, &version));
            }
            drop(self.publish(first, &package, &version));
        });
        self.read(first + 1, &package, &[version])
    }

    /// Publishes a new file as this version. Fails unless that is acknowledged.
    fn publish(&self, frontend: usize, package: &Package, version: &str) -> anyhow::Result<()> {
        let mut payload = vec![0; rand::rng().random_range(PAYLOAD_BYTES)];
        rand::rng().fill(&mut payload[..]);
        let file = package.pack(version, &payload)?;
        let position = self.update(package, version, |it| {
            it.publishes
                .push((package.checksum(&file), Outcome::Unknown));
            it.publishes.len() - 1
        });
        let response = self
            .door(frontend)
            .send(&package.publish(version, &file)?)?;
        let text = format!("{} {:.200}", response.status, response.text());
        let outcome = match response.status {
            200..300 => Outcome::Acknowledged,
            409 => Outcome::Conflict,
            408 | 429 => Outcome::Failed,
            400..500 => {
                self.report(package, version, &format!("was refused with {text}"));
                Outcome::Failed
            }
            _ if !response.sent => Outcome::Failed,
            _ => Outcome::Unknown,
        };
        self.update(package, version, |it| it.publishes[position].1 = outcome);
        ensure!(outcome == Outcome::Acknowledged, "{package:?}: {text}");
        Ok(())
    }

    /// Reads any version, which may be in the middle of its publish.
    fn read_any(&self) -> anyhow::Result<()> {
        let mut random = rand::rng();
        let (package, version) = {
            let ledger = lock(&self.ledger);
            let (package, versions) = ledger.iter().choose(&mut random).context("no package")?;
            let version = versions.keys().choose(&mut random).context("no version")?;
            (package.clone(), version.clone())
        };
        let frontend = random.random_range(0..self.frontends.len());
        self.read(frontend, &package, &[version])
    }

    /// Reads a package's index and the files of `versions`. An error means an unknown result.
    fn read(&self, frontend: usize, package: &Package, versions: &[String]) -> anyhow::Result<()> {
        let before = lock(&self.ledger).get(package).cloned().unwrap_or_default();
        let index = self.read_index(frontend, package)?;
        for (version, record) in &before {
            if record.must_exist() && !index.contains_key(version) {
                self.report(package, version, "is missing from the index");
            }
        }
        for version in versions {
            let file = self.get(frontend, package.file_path(version))?;
            let mut listed = index.get(version).cloned();
            if listed.is_none() && file.is_some() {
                // It may have been published between the two requests.
                listed = self.read_index(frontend, package)?.remove(version);
            }
            let file = file.map(|file| package.checksum(&file));
            let existed = before.get(version).is_some_and(Version::must_exist);
            let read = Read { listed, file };
            if let Err(problem) = self.update(package, version, |it| it.judge(existed, read)) {
                self.report(package, version, problem);
            }
        }
        Ok(())
    }

    fn read_index(&self, frontend: usize, package: &Package) -> anyhow::Result<Index> {
        let Some(body) = self.get(frontend, package.index_path())? else {
            return Ok(Index::new());
        };
        let index = package.parse_index(&String::from_utf8_lossy(&body));
        index.inspect_err(|error| self.report(package, "index", &format!("is malformed: {error}")))
    }

    fn get(&self, frontend: usize, path: String) -> anyhow::Result<Option<Vec<u8>>> {
        let response = self.door(frontend).send(&Request {
            method: "GET",
            path,
            headers: Vec::new(),
            body: Vec::new(),
            reads: true,
        })?;
        match response.status {
            404 => Ok(None),
            _ => require(response, 200).map(|response| Some(response.body)),
        }
    }

    fn door(&self, frontend: usize) -> &Door {
        &self.frontends[frontend % self.frontends.len()]
    }

    fn update<T>(
        &self,
        package: &Package,
        version: &str,
        change: impl FnOnce(&mut Version) -> T,
    ) -> T {
        let mut ledger = lock(&self.ledger);
        let versions = ledger.entry(package.clone()).or_default();
        change(versions.entry(version.to_owned()).or_default())
    }

    /// Records a violation, and prints it among the faults.
    fn report(&self, package: &Package, version: &str, problem: &str) {
        let violation = format!("{:?} {} {version} {problem}", package.format, package.name);
        println!("violation: {violation}");
        lock(&self.violations).push(violation);
    }
}

//! The image workload: clients push, pull, delete and purge container images while blob
//! collection and the storage nodes' collection run every few seconds.

mod client;
mod image;
mod ledger;

use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, ensure};
use rand::RngExt;
use rand::seq::IndexedRandom;

use self::client::Client;
use self::image::Image;
use self::ledger::{Ledger, State};
use super::background::{ensure_none, lock, repeat_during, retry};
use super::workload::Door;
use crate::checkers::Verdict;
use crate::harness::Operator;

/// The environment of storage nodes during this workload.
pub(super) const NODE_SETTINGS: &[(&str, &str)] =
    &[("DEVFLOW_NODE__COLLECT_INTERVAL_SECONDS", "4")];
/// The environment of frontends. They have no blob cache, which would hide lost content.
pub(super) const FRONTEND_SETTINGS: &[(&str, &str)] = &[
    ("DEVFLOW_FRONTEND__BLOBS__GRACE", "2s"),
    ("DEVFLOW_FRONTEND__BLOBS__KEEP_ORIGINAL", "0s"),
    ("DEVFLOW_FRONTEND__BLOBS__SESSION_EXPIRY", "15s"),
    ("DEVFLOW_FRONTEND__BLOBS__COLLECT_SCHEDULE", "@every 2s"),
    ("DEVFLOW_FRONTEND__BLOBS__CACHE_BYTES", "0"),
    ("DEVFLOW_FRONTEND__BLOBS__MEMORY_BYTES", "0"),
    ("DEVFLOW_REGISTRY__UNCLAIMED_BLOB_EXPIRY", "15s"),
    ("DEVFLOW_CI__ACTIONS_UPSTREAM", ""),
];
/// The settings that replace some of those in a paced run, whose CPU budget collection would use up.
pub(super) const PACED_NODE_SETTINGS: &[(&str, &str)] =
    &[("DEVFLOW_NODE__COLLECT_INTERVAL_SECONDS", "60")];
pub(super) const PACED_FRONTEND_SETTINGS: &[(&str, &str)] =
    &[("DEVFLOW_FRONTEND__BLOBS__COLLECT_SCHEDULE", "@every 20s")];

const PACKAGES: usize = 3;
/// The number of acknowledged images above which clients delete one.
const LIVE_IMAGES: usize = 6;

/// The state that the image clients share.
pub(super) struct Images {
    client: Client,
    ledger: Mutex<Ledger>,
    collected: Mutex<Collected>,
}

/// A lower bound of the blobs collected, from counters that start at zero with each process.
struct Collected {
    total: u64,
    /// The last value read from each frontend.
    last: Vec<u64>,
}

impl Images {
    /// Prepares clients for at least two frontends that run with [`FRONTEND_SETTINGS`].
    pub(super) fn connect(frontends: Vec<Door>) -> anyhow::Result<Self> {
        ensure!(frontends.len() > 1, "uploads need two frontends to move");
        let last = vec![0; frontends.len()];
        Ok(Self {
            client: Client::connect(frontends)?,
            ledger: Mutex::default(),
            collected: Mutex::new(Collected { total: 0, last }),
        })
    }

    /// Runs the clients, in the calling thread's network, until `work` returns.
    pub(super) fn run_during<T>(&self, work: impl FnOnce() -> T) -> T {
        repeat_during(
            self.client.load(),
            Duration::ZERO,
            || self.run_round(),
            work,
        )
    }

    /// Judges the run once all faults are healed. Each step is retried for up to `timeout`.
    pub(super) fn judge(&self, operator: &Operator, timeout: Duration) -> [Verdict; 3] {
        let collection = self.check_collection(operator, timeout);
        let pulled = self.pull_all(timeout);
        let ledger = lock(&self.ledger);
        let count = |state| ledger.in_state(state).len();
        let images = pulled.and_then(|()| ensure_none(&ledger.lost)).map(|()| {
            format!(
                "{} acknowledged images are whole through every frontend, {} deleted ones are \
                 absent, {} have an unknown outcome; {} uploads moved between frontends, {} \
                 layers were mounted",
                count(State::Pushed),
                count(State::Deleted),
                count(State::Pushing) + count(State::Deleting),
                self.client.moved_uploads.load(Ordering::Relaxed),
                self.client.mounts.load(Ordering::Relaxed),
            )
        });
        let manifests = ensure_none(&ledger.broken).map(|()| {
            let pulls = ledger.whole_pulls;
            format!("none was visible without its blobs; {pulls} pulls matched their digests")
        });
        [
            Verdict::of("images", images),
            Verdict::of("manifests", manifests),
            Verdict::of("collection", collection),
        ]
    }

    /// Faults make any request fail. The ledger then keeps the outcome as unknown.
    fn run_round(&self) {
        drop(self.push());
        let (live, count) = {
            let ledger = lock(&self.ledger);
            (ledger.in_state(State::Pushed), ledger.images.len())
        };
        let mut random = rand::rng();
        // The newest image may be in the middle of its push; a live one, of its deletion.
        let targets = [count.checked_sub(1), live.choose(&mut random).copied()];
        for position in targets.into_iter().flatten() {
            drop(self.pull(self.client.any_frontend(), position));
        }
        if live.len() > LIVE_IMAGES
            && let Some(&position) = live.choose(&mut random)
        {
            drop(self.remove(position, random.random_ratio(3, 4)));
        }
        self.count_collected();
    }

    /// Pushes a new image and returns its position in the ledger.
    fn push(&self) -> anyhow::Result<usize> {
        let package = format!("image-{}", rand::rng().random_range(0..PACKAGES));
        let (image, [config, shared, unique]) = Image::generate(package.clone());
        let source = (lock(&self.ledger).images.iter().rev())
            .find(|(other, _)| other.package != package && other.blobs[1] == image.blobs[1])
            .map(|(other, _)| other.package.clone());
        match source.filter(|_| rand::random()) {
            Some(source) => self
                .client
                .upload_chunked(&package, &shared, Some(&source))?,
            None => self.client.upload_whole(&package, &shared)?,
        }
        self.client.upload_chunked(&package, &unique, None)?;
        self.client.upload_whole(&package, &config)?;
        let position = {
            let mut ledger = lock(&self.ledger);
            ledger.images.push((image.clone(), State::Pushing));
            ledger.images.len() - 1
        };
        self.client.put_manifest(&image)?;
        lock(&self.ledger).images[position].1 = State::Pushed;
        Ok(position)
    }

    fn pull(&self, frontend: usize, position: usize) -> anyhow::Result<()> {
        let (image, before) = lock(&self.ledger).images[position].clone();
        let pull = self.client.pull(frontend, &image);
        let pull = pull.with_context(|| format!("pull {}:{}", image.package, image.tag))?;
        lock(&self.ledger).record_pull(position, before, pull);
        Ok(())
    }

    /// Deletes an acknowledged image unless another client has begun to.
    fn remove(&self, position: usize, purge: bool) -> anyhow::Result<()> {
        let image = match &mut lock(&self.ledger).images[position] {
            (image, state @ State::Pushed) => {
                *state = State::Deleting;
                image.clone()
            }
            _ => return Ok(()),
        };
        self.client.delete(&image)?;
        lock(&self.ledger).images[position].1 = State::Deleted;
        match purge {
            true => self.client.purge(&image),
            false => Ok(()),
        }
    }

    /// Reads the counter of every frontend that responds, and returns the total.
    fn count_collected(&self) -> u64 {
        let mut collected = lock(&self.collected);
        for frontend in 0..self.client.frontend_count() {
            if let Ok(value) = self.client.blob_counter(frontend, "collected") {
                let last = std::mem::replace(&mut collected.last[frontend], value);
                collected.total += value.checked_sub(last).unwrap_or(value);
            }
        }
        collected.total
    }

    /// Keeps one more image and purges another, so that even a run whose requests all failed has
    /// something to judge. Then waits for both kinds of collection.
    fn check_collection(&self, operator: &Operator, timeout: Duration) -> anyhow::Result<String> {
        retry(timeout, || self.push()).context("push after the last fault")?;
        retry(timeout, || self.remove(self.push()?, true)).context("purge after the last fault")?;
        retry(timeout, || {
            ensure!(self.count_collected() > 0, "no blob was collected");
            Ok(())
        })?;
        let cycle = retry(timeout, || operator.collect(false)).context("collect chunks")?;
        Ok(format!(
            "at least {} blobs were removed and {} converted; the nodes' last cycle: {}",
            self.count_collected(),
            (0..self.client.frontend_count())
                .flat_map(|it| self.client.blob_counter(it, "converted"))
                .sum::<u64>(),
            cycle.trim().lines().next_back().unwrap_or_default()
        ))
    }

    /// Pulls every image whose manifest was ever sent, through every frontend.
    fn pull_all(&self, timeout: Duration) -> anyhow::Result<()> {
        let count = lock(&self.ledger).images.len();
        for frontend in 0..self.client.frontend_count() {
            for position in 0..count {
                retry(timeout, || self.pull(frontend, position))?;
            }
        }
        Ok(())
    }
}

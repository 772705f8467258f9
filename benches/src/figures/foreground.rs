//! One writer of small pushes that never rests, and how long each took.

use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use chunking::Profile;
use storage_node_api::Slot;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use super::content::random;
use super::report::{at, millis};
use super::tier::{Branch, Tier};

/// The writes that are remembered.
const MAX_WRITES: usize = 1_000_000;
/// What a writer waits between two writes, so that it is a foreground and not
/// a load.
const PAUSE: Duration = Duration::from_millis(5);

/// How long what went before is given to end, and how long the writer is then watched alone.
const QUIET: Duration = Duration::from_secs(15);

/// The writer.
#[derive(Debug)]
pub(crate) struct Foreground {
    writes: Arc<Mutex<Vec<(Instant, f64)>>>,
    stopped: Arc<AtomicBool>,
    task: JoinHandle<anyhow::Result<()>>,
}

impl Foreground {
    /// Begins to write to a branch in a slot. Each write first stores so many new bytes, if any, as a push does its pack.
    pub(crate) fn start(
        clients: &Runtime,
        tier: &Arc<Tier>,
        slot: Slot,
        pack_bytes: usize,
    ) -> anyhow::Result<Self> {
        let repository = clients.block_on(tier.repository(slot))?;
        let mut branch = Branch::new(repository, "main")?;
        let writes = Arc::new(Mutex::new(Vec::new()));
        let stopped = Arc::new(AtomicBool::new(false));
        let (kept, end, tier) = (Arc::clone(&writes), Arc::clone(&stopped), Arc::clone(tier));
        let task = clients.spawn(async move {
            while !end.load(Ordering::Relaxed) {
                let pack = random(pack_bytes, &tier.runtime);
                let began = Instant::now();
                if !pack.is_empty() {
                    tier.store(pack.into(), Profile::GitPackV1).await?;
                }
                branch.push(&tier).await?;
                let took = millis(began.elapsed());
                {
                    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
                    ensure!(kept.len() < MAX_WRITES, "too many writes to remember");
                    kept.push((began, took));
                }
                tokio::time::sleep(PAUSE).await;
            }
            Ok(())
        });
        Ok(Self {
            writes,
            stopped,
            task,
        })
    }

    /// Milliseconds of the writes that began in a span. Waits for the last of them, which may be the longest.
    pub(crate) fn between(&self, from: Instant, to: Instant) -> Vec<f64> {
        let writes = || self.writes.lock().unwrap_or_else(PoisonError::into_inner);
        while !self.task.is_finished() && writes().last().is_none_or(|(began, _)| *began < to) {
            thread::sleep(PAUSE);
        }
        let writes = writes();
        let within = writes
            .iter()
            .filter(|(began, _)| (from..to).contains(began));
        within.map(|(_, took)| *took).collect()
    }

    /// The longest of them.
    pub(crate) fn longest(&self, from: Instant, to: Instant) -> f64 {
        at(&self.between(from, to), 100)
    }

    /// The p95 while nothing else happens, in milliseconds.
    pub(crate) fn quiet_p95(&self) -> anyhow::Result<f64> {
        ensure!(Command::new("sync").status()?.success(), "sync");
        thread::sleep(QUIET);
        let began = Instant::now();
        thread::sleep(QUIET);
        Ok(at(&self.between(began, Instant::now()), 95))
    }

    /// Ends it; fails if a write failed.
    pub(crate) fn stop(self, clients: &Runtime) -> anyhow::Result<()> {
        self.stopped.store(true, Ordering::Relaxed);
        clients
            .block_on(self.task)?
            .context("the foreground's write")
    }
}

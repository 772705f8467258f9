//! The threads on which a command runs.

use std::time::Duration;

use anyhow::Context;

/// The most threads for work that blocks. Slow clients keep some hundreds of them waiting, and other reads must
/// still find one.
const BLOCKING_THREADS: usize = 2048;

/// The time after which an idle thread ends.
///
/// Tokio wakes its idle threads in turn, so with its default of 10 seconds even a light load keeps every thread that a
/// burst has started. Each of them comes to hold about 3 MiB of the allocator's pages.
const IDLE_THREAD_TIMEOUT: Duration = Duration::from_millis(50);

/// Runs a command's future on a multi-threaded runtime until it ends.
pub(super) fn block_on<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .max_blocking_threads(BLOCKING_THREADS)
        .thread_keep_alive(IDLE_THREAD_TIMEOUT)
        .build()
        .context("start the asynchronous runtime")?;
    let result = runtime.block_on(work);
    // Blocking work that nobody waits for any more does not hold up the end.
    runtime.shutdown_timeout(Duration::from_secs(1));
    result
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::sync::{Arc, Barrier};

    use tokio::task::spawn_blocking;

    use super::*;

    thread_local! {
        /// Dropped when its thread ends.
        static HELD: Cell<Option<Arc<Barrier>>> = const { Cell::new(None) };
    }

    #[test]
    fn the_threads_of_a_burst_end_under_a_steady_light_load() {
        const BURST: usize = 64;
        let barrier = Arc::new(Barrier::new(BURST));
        let work = async {
            let start = |_| {
                let barrier = Arc::clone(&barrier);
                spawn_blocking(move || {
                    barrier.wait();
                    HELD.set(Some(barrier));
                })
            };
            for call in Vec::from_iter((0..BURST).map(start)) {
                call.await?;
            }
            for _ in 0..1000 {
                if Arc::strong_count(&barrier) < BURST / 2 {
                    return Ok(());
                }
                spawn_blocking(|| ()).await?;
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            anyhow::bail!("most threads of the burst are still running")
        };
        block_on(work).unwrap();
    }
}

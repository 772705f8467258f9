//! Concurrent HTTP clients.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::anyhow;

use crate::git::http::Connection;

pub(crate) const CLIENTS: usize = 16;
const RATE_DURATION: Duration = Duration::from_secs(2);

/// Returns the requests per second of [`CLIENTS`] connections in a closed loop.
pub(crate) fn request_rate(
    connect: impl Fn() -> anyhow::Result<Connection> + Sync,
    request: impl Fn(&mut Connection) -> anyhow::Result<()> + Sync,
) -> anyhow::Result<f64> {
    let started = Instant::now();
    let counts = concurrently(CLIENTS, || {
        let (mut connection, mut count) = (connect()?, 0_u32);
        while started.elapsed() < RATE_DURATION {
            request(&mut connection)?;
            count += 1;
        }
        Ok(count)
    })?;
    Ok(f64::from(counts.iter().sum::<u32>()) / started.elapsed().as_secs_f64())
}

/// Runs `client` on that many threads.
pub(crate) fn concurrently<T: Send>(
    clients: usize,
    client: impl Fn() -> anyhow::Result<T> + Sync,
) -> anyhow::Result<Vec<T>> {
    thread::scope(|scope| {
        let threads: Vec<_> = (0..clients).map(|_| scope.spawn(&client)).collect();
        let results = threads.into_iter().map(|thread| thread.join());
        results
            .map(|result| result.map_err(|_| anyhow!("a client panicked"))?)
            .collect()
    })
}

//! Shared code of the workloads that run beside the recorded clients.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::load::Load;
use super::workload::{Answer, Door};
use crate::harness::{ADMINISTRATOR, Http};

const CLIENTS: usize = 2;
const PAUSE: Duration = Duration::from_millis(300);
/// The longest time between two attempts.
const MAX_RETRY_PAUSE: Duration = Duration::from_secs(15);

/// Sets a flag when dropped, so that the clients also stop after a panic.
pub(super) struct StopGuard<'a>(pub(super) &'a AtomicBool);

impl Drop for StopGuard<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}

/// Has clients repeat `round`, in the calling thread's network, until `work` returns. They rest
/// between rounds, for `pause` longer than usual.
pub(super) fn repeat_during<T>(
    load: &Load,
    pause: Duration,
    round: impl Fn() + Sync,
    work: impl FnOnce() -> T,
) -> T {
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        let _guard = StopGuard(&stop);
        for _ in 0..CLIENTS {
            scope.spawn(|| {
                while !stop.load(Ordering::SeqCst) {
                    round();
                    load.rest(PAUSE + pause);
                }
            });
        }
        work()
    })
}

/// Switches the clients to a new access token, which spares a password hash per request.
pub(super) fn use_token(frontends: &mut [Door], name: &str, scopes: &[&str]) -> anyhow::Result<()> {
    let http = Http::new(&frontends.first().context("no frontend")?.base);
    let body = json!({"name": name, "scopes": scopes});
    let path = format!("/api/v1/users/{ADMINISTRATOR}/tokens");
    let created = http.call("POST", &path, Some(&body))?;
    let token = created["sha1"].as_str().context("no token was returned")?;
    for frontend in frontends {
        frontend.credentials = format!("{ADMINISTRATOR}:{token}");
    }
    Ok(())
}

pub(super) fn require(response: Answer, status: u16) -> anyhow::Result<Answer> {
    ensure!(
        response.status == status,
        "status {} instead of {status}: {:.200}",
        response.status,
        response.text()
    );
    Ok(response)
}

pub(super) fn retry<T>(
    timeout: Duration,
    attempt: impl Fn() -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let start = Instant::now();
    loop {
        let pause = (start.elapsed() / 10).clamp(PAUSE, MAX_RETRY_PAUSE);
        match attempt() {
            Err(_) if start.elapsed() < timeout => thread::sleep(pause),
            result => return result,
        }
    }
}

pub(super) fn ensure_none(violations: &[String]) -> anyhow::Result<()> {
    match violations.first() {
        Some(first) => bail!("{} violations, the first: {first}", violations.len()),
        None => Ok(()),
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

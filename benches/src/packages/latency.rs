//! The latency of small downloads under load, and of a large index.

use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::Options;
use super::site::{ABBREVIATED, Package, Site, get};
use crate::clients::concurrently;
use crate::git::http::Connection;
use crate::report::{Goal, Report, at, median, millis};
use crate::web::latency::fill;

const DOWNLOAD_MILLIS: f64 = 100.0;
const CONNECTIONS: usize = 64;
const INDEX_MILLIS: f64 = 5.0;
const INDEX_SAMPLES: usize = 200;

/// Downloads on a timetable. Latency counts from the time at which a request was due, so a stall
/// is charged to every request that it delays.
pub(super) fn downloads(options: &Options, directory: &Path) -> Result<Report> {
    let (_devflow, site) = Site::devflow("devflow", directory)?;
    let packages = (0..options.packages).map(|number| Package::new(number.into(), 0, 0..0));
    let packages = packages.collect::<Result<Vec<_>>>()?;
    fill(&site.owner, packages.len(), |connection, number| {
        site.publish(connection, &packages[number])?;
        site.download(connection, &packages[number])
    })?;
    let (rate, next) = (u32::from(options.rate), AtomicU32::new(0));
    // The delay lets all clients connect.
    let start = Instant::now() + Duration::from_secs(1);
    let samples = concurrently(CONNECTIONS, || {
        let (mut connection, mut samples) = (Connection::open(&site.owner)?, Vec::new());
        let numbers = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for number in numbers.take_while(|it| *it < rate * u32::from(options.seconds)) {
            let due = start + Duration::from_secs(number.into()) / rate;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            site.download(&mut connection, &packages[number as usize % packages.len()])?;
            samples.push(millis(due.elapsed()));
        }
        Ok(samples)
    })?
    .concat();
    let (count, seconds) = (packages.len(), options.seconds);
    let title = format!("{rate} downloads a second of {count} 4 KiB tarballs, for {seconds} s");
    let mut report = Report::new(&title, "DevFlow", "");
    report.alone("p50", "ms", median(&samples), Goal::None);
    report.alone("p99", "ms", at(&samples, 99), Goal::Most(DOWNLOAD_MILLIS));
    Ok(report)
}

/// Reads a whole index again and again on one connection.
pub(super) fn index(options: &Options, directory: &Path) -> Result<Report> {
    let (_devflow, site) = Site::devflow("devflow", directory)?;
    let count = options.versions.into();
    let path = site.publish_versions(count)?;
    let mut connection = Connection::open(&site.owner)?;
    let title = format!("A cached index of {count} versions, median time to its last byte");
    let mut report = Report::new(&title, "DevFlow", "");
    for (form, headers, goal) in [
        ("abbreviated, gzip", ABBREVIATED, Goal::Most(INDEX_MILLIS)),
        ("full, gzip", &ABBREVIATED[1..], Goal::Most(INDEX_MILLIS)),
        ("full, not compressed", &[][..], Goal::None),
    ] {
        let sample = |_| {
            let started = Instant::now();
            get(&mut connection, &path, headers).map(|()| millis(started.elapsed()))
        };
        let samples: Vec<_> = (0..=INDEX_SAMPLES).map(sample).collect::<Result<_>>()?;
        // The first request renders the index.
        report.alone(form, "ms", median(&samples[1..]), goal);
    }
    Ok(report)
}

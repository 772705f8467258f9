//! What it costs to convert similar archives, and to download them afterwards.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process, serve};

use super::{convert_at_once, counter};
use crate::git::http::{Connection, Request, Target};
use crate::processes::{peak_resident_mib, processor_time, wait_until_quiet};
use crate::registry::client::Content;
use crate::registry::servers;
use crate::report::{Goal, Report, at, millis};
use crate::web::client;

const TIMEOUT: Duration = Duration::from_secs(3600);

/// The other user's requests in one round, and the pause before each.
const REQUESTS: usize = 100;
const PAUSE: Duration = Duration::from_millis(10);

pub(super) fn measure(files: &[PathBuf]) -> Result<Report> {
    let directory = tempfile::tempdir()?;
    let (mut server, mut layers) = (serve("devflow", directory.path())?, Vec::new());
    for file in files {
        let layer = Content::new(fs::read(file)?);
        servers::devflow(&server)?.push(&format!("v{}", layers.len()), &[&layer])?;
        layers.push(layer);
    }
    let megabytes = layers.iter().map(|it| it.bytes.len()).sum::<usize>() as f64 / 1e6;
    let mut report = Report::new(&format!("Archives of {megabytes:.0} MB"), "DevFlow", "idle");
    let admin = client::with_token(server.listener("http")?, ADMINISTRATOR, PASSWORD)?;
    client::post(
        &mut Connection::open(&admin)?,
        "/admin/users",
        &client::new_user("other"),
    )?;
    let other = client::with_token(server.listener("http")?, "other", PASSWORD)?;
    wait_until_quiet(&[id(&server)?])?;
    let idle = (0..5)
        .map(|_| browse(&other))
        .collect::<Result<Vec<_>>>()?
        .concat();

    convert_at_once(&mut server)?;
    let (start, before, mut busy) = (Instant::now(), peak(&server)?, Vec::new());
    while counter(&admin, "converted")? < layers.len() as u64 {
        ensure!(
            start.elapsed() < TIMEOUT,
            "not all files are converted: are they similar?"
        );
        busy.extend(browse(&other)?);
    }
    let time = processor_time(id(&server)?)?.as_secs_f64();
    report.alone(
        "conversion, per second of CPU time",
        "MB",
        megabytes / time,
        Goal::None,
    );
    report.alone(
        "conversion, added memory",
        "MB",
        peak(&server)? - before,
        Goal::Most(150.0),
    );
    let p95 = [(at(&busy, 95), at(&idle, 95))];
    report.pairs("another user's p95 meanwhile", "ms", &p95, Goal::Most(1.5));

    wait_until_quiet(&[id(&server)?])?;
    for (name, layer) in [("first", layers.first()), ("last", layers.last())] {
        server.stop()?;
        fs::remove_dir_all(directory.path().join("devflow/cache"))?;
        server.restart()?;
        download(
            &server,
            layer.context("there is no file")?,
            name,
            &mut report,
        )?;
    }
    Ok(report)
}

/// Downloads a layer that is not cached.
fn download(server: &Process, layer: &Content, name: &str, report: &mut Report) -> Result<()> {
    let image = servers::devflow(server)?;
    wait_until_quiet(&[id(server)?])?;
    let (before, start, path) = (peak(server)?, Instant::now(), image.blob_path(layer));
    let (wait, bytes) = image.connect()?.send(Request::get(&path), |body| {
        let mut bytes = vec![0];
        body.read_exact(&mut bytes)?;
        let wait = start.elapsed();
        body.read_to_end(&mut bytes)?;
        Ok((wait, bytes))
    })?;
    let speed = bytes.len() as f64 / 1e6 / start.elapsed().as_secs_f64();
    ensure!(bytes == layer.bytes, "the content differs");
    for (what, unit, figure, goal) in [
        ("speed", "MB/s", speed, Goal::Least(50.0)),
        ("first byte", "ms", millis(wait), Goal::Most(200.0)),
        (
            "added memory",
            "MB",
            peak(server)? - before,
            Goal::Most(150.0),
        ),
    ] {
        report.alone(
            &format!("download of the {name}, {what}"),
            unit,
            figure,
            goal,
        );
    }
    Ok(())
}

/// Returns the latencies of one round of requests, in milliseconds.
fn browse(target: &Target) -> Result<Vec<f64>> {
    let mut connection = Connection::open(target)?;
    let request = |_| {
        std::thread::sleep(PAUSE);
        let start = Instant::now();
        client::get(&mut connection, "/api/v1/user/repos")?;
        Ok(millis(start.elapsed()))
    };
    (0..REQUESTS).map(request).collect()
}

fn id(server: &Process) -> Result<u32> {
    server.id().context("the server has ended")
}

/// Returns the highest memory since the server's start, in MB.
fn peak(server: &Process) -> Result<f64> {
    Ok((peak_resident_mib(id(server)?)? << 20) as f64 / 1e6)
}

//! Pulls of an uncached image layer through a remote whose upstream is a minimal local server.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::Barrier;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use jepsen::harness::ADMINISTRATOR;

use super::Options;
use super::site::Site;
use crate::git::http::{Connection, Request, Target};
use crate::processes::peak_resident_mib;
use crate::registry::client::Content;
use crate::report::{Goal, Report, median, millis};
use crate::web::client;

/// The bytes that a client reads at once.
const BLOCK_BYTES: usize = 64 << 10;

pub(super) fn first_byte(options: &Options, directory: &Path) -> Result<Report> {
    let (_devflow, site) = Site::devflow("devflow", directory)?;
    let mut rounds = Vec::new();
    for round in 0..options.rounds {
        let layer = Content::random(usize::from(options.layer_mib) << 20)?;
        with_upstream(&layer, f64::INFINITY, |url| {
            site.add_remote(&format!("r{round}"), "container", url)?;
            let direct = pull(&client::anonymous(url), "team/app", &layer)?;
            let image = format!("{ADMINISTRATOR}/r{round}/team/app");
            rounds.push((pull(&site.anonymous, &image, &layer)?, direct));
            Ok(())
        })?;
    }
    let title = format!("An uncached layer of {} MiB", options.layer_mib);
    let mut report = Report::new(&title, "through DevFlow", "direct");
    let first = Vec::from_iter(rounds.iter().map(|(ours, direct)| (ours.0, direct.0)));
    let last = Vec::from_iter(rounds.iter().map(|(ours, direct)| (ours.1, direct.1)));
    let added = Vec::from_iter(first.iter().map(|(ours, direct)| ours - direct));
    report.pairs("first byte", "ms", &first, Goal::None);
    report.alone("added delay", "ms", median(&added), Goal::Most(100.0));
    report.pairs("last byte", "ms", &last, Goal::None);
    Ok(report)
}

pub(super) fn concurrent(options: &Options, directory: &Path) -> Result<Report> {
    let (devflow, site) = Site::devflow("devflow", directory)?;
    let server = devflow.id().context("the server has ended")?;
    let peak = || peak_resident_mib(server).map(|mib| (mib << 20) as f64 / 1e6);
    let (clients, mib) = (
        usize::from(options.clients),
        usize::from(options.shared_mib),
    );
    let (layer, start, before) = (Content::random(mib << 20)?, Barrier::new(clients), peak()?);
    let run_client = || {
        start.wait();
        pull(
            &site.anonymous,
            &format!("{ADMINISTRATOR}/remote/team/app"),
            &layer,
        )
        .map(drop)
    };
    let requests = with_upstream(&layer, f64::INFINITY, |url| {
        site.add_remote("remote", "container", url)?;
        thread::scope(|scope| {
            let threads = Vec::from_iter((0..clients).map(|_| scope.spawn(run_client)));
            threads
                .into_iter()
                .try_for_each(|it| it.join().map_err(|_| anyhow!("a client panicked"))?)
        })
    })?;
    let title = format!("{clients} clients pull one uncached layer of {mib} MiB");
    let mut report = Report::new(&title, "DevFlow", "");
    report.alone("upstream requests", "", requests.into(), Goal::Most(1.0));
    report.alone("peak memory before", "MB", before, Goal::None);
    report.alone("peak memory", "MB", peak()?, Goal::Most(200.0));
    Ok(report)
}

/// Downloads and compares a layer. Returns the milliseconds until its first and its last byte.
pub(crate) fn pull(target: &Target, image: &str, layer: &Content) -> Result<(f64, f64)> {
    let path = format!("/v2/{image}/blobs/{}", layer.digest);
    let (mut buffer, started) = (vec![0; BLOCK_BYTES], Instant::now());
    Connection::open(target)?.send(Request::get(&path), |body| {
        let (mut rest, mut first) = (&layer.bytes[..], None);
        while let length @ 1.. = body.read(&mut buffer)? {
            first.get_or_insert_with(|| started.elapsed());
            rest = rest
                .strip_prefix(&buffer[..length])
                .context("the content differs")?;
        }
        ensure!(rest.is_empty(), "{} bytes are missing", rest.len());
        Ok((millis(first.unwrap_or_default()), millis(started.elapsed())))
    })
}

/// Runs `work` with the URL of a registry that has only `layer`, and returns its number of requests.
pub(crate) fn with_upstream(
    layer: &Content,
    bytes_per_second: f64,
    work: impl FnOnce(&str) -> Result<()>,
) -> Result<u32> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    let (requests, is_done) = (AtomicU32::new(0), AtomicBool::new(false));
    thread::scope(|scope| {
        scope.spawn(|| {
            for stream in listener
                .incoming()
                .flatten()
                .take_while(|_| !is_done.load(SeqCst))
            {
                requests.fetch_add(1, SeqCst);
                // A failure shows at the client.
                drop(respond(&stream, layer, bytes_per_second));
            }
        });
        let result = work(&format!("http://{address}"));
        is_done.store(true, SeqCst);
        TcpStream::connect(address)?;
        result
    })?;
    Ok(requests.into_inner())
}

fn respond(mut stream: &TcpStream, layer: &Content, bytes_per_second: f64) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let lines = BufReader::new(stream).lines().map_while(io::Result::ok);
    let request = String::from_iter(lines.take_while(|line| !line.is_empty()));
    let (status, body) = match request.contains(&layer.digest) {
        true => ("200 OK", &layer.bytes[..]),
        false => ("404 Not Found", &[][..]),
    };
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes())?;
    let started = Instant::now();
    for (index, block) in body
        .chunks(1 << 20)
        .enumerate()
        .filter(|_| !request.starts_with("HEAD"))
    {
        thread::sleep(
            Duration::from_secs_f64((index << 20) as f64 / bytes_per_second)
                .saturating_sub(started.elapsed()),
        );
        stream.write_all(block)?;
    }
    Ok(())
}

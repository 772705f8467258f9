//! Server CPU time per small request, beside nginx sending a static file. Both speak HTTP/1.1 without
//! TLS on connections that stay open.

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use serde_json::json;

use crate::clients::concurrently;
use crate::git::http::{Connection, Request, Target};
use crate::git::nginx::Nginx;
use crate::git::server::spent;
use crate::packages::site::{Package, Site};
use crate::registry::client::{Content, Image, pull};
use crate::report::{Goal, Report};
use crate::web::client;

const TARGET_RATIO: f64 = 4.0;
const FILE_BYTES: usize = 4096;

/// The packages of the row that misses the query cache. A publication follows each pass over them.
const PACKAGES: usize = 200;

/// The protocol v2 request for all refs.
const LS_REFS: &[u8] = b"0014command=ls-refs\n00010009peel\n000csymrefs\n0000";

/// The load of each measurement.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Rounds. Each measures nginx and every kind of request.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// Concurrent connections.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..))]
    clients: u16,
    /// The duration of each measurement. The kernel counts CPU time in steps of 10 ms.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u16).range(100..))]
    millis: u16,
    /// The comments per second beside the requests to DevFlow. Their own CPU time is subtracted.
    #[arg(long, default_value_t = 20)]
    writes: u32,
}

/// Sends one request, given its number within the measurement, and checks the response.
type Sender<'a> = Box<dyn Fn(&mut Connection, usize) -> Result<()> + Sync + 'a>;

/// One kind of request.
struct Case<'a> {
    name: &'static str,
    target: Target,
    send: Sender<'a>,
}

impl<'a> Case<'a> {
    fn new(
        name: &'static str,
        target: &Target,
        send: impl Fn(&mut Connection, usize) -> Result<()> + Sync + 'a,
    ) -> Self {
        Self {
            name,
            target: target.clone(),
            send: Box::new(send),
        }
    }

    /// Creates a case that downloads `path` and compares it with `content`.
    fn download(name: &'static str, target: &Target, path: String, content: Content) -> Self {
        Self::new(name, target, move |connection, _| {
            pull(connection, &path, &content)
        })
    }

    /// Returns the CPU time of the server's processes per request, in microseconds. `writes` names the site that
    /// gets comments meanwhile, and the seconds of CPU that they take alone.
    fn measure(&self, server: u32, options: &Options, writes: Option<(&Site, f64)>) -> Result<f64> {
        (self.send)(&mut Connection::open(&self.target)?, 0)?;
        let (sent, duration) = (
            AtomicUsize::new(0),
            Duration::from_millis(options.millis.into()),
        );
        let (_, seconds) = spent(server, || {
            let started = Instant::now();
            let clients = AtomicUsize::new(0);
            concurrently(usize::from(options.clients) + 1, || {
                if clients.fetch_add(1, Ordering::Relaxed) == 0 {
                    return writes.map_or(Ok(()), |(site, _)| write_comments(site, options));
                }
                let mut connection = Connection::open(&self.target)?;
                while started.elapsed() < duration {
                    (self.send)(&mut connection, sent.fetch_add(1, Ordering::Relaxed))?;
                }
                Ok(())
            })
        })?;
        Ok((seconds - writes.map_or(0.0, |it| it.1)) * 1e6 / sent.into_inner() as f64)
    }
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let directory = tempfile::tempdir()?;
    let (files, file) = (directory.path().join("files"), Content::random(FILE_BYTES)?);
    fs::create_dir(&files)?;
    fs::write(files.join("file"), &file.bytes)?;
    let nginx = Nginx::start(directory.path(), &files, None)?;
    let baseline = Case::download("nginx", &nginx.server.target, "/file".to_owned(), file);

    let (devflow, site) = Site::devflow("devflow", directory.path())?;
    let process = devflow.id().context("the server has ended")?;
    let packages = (0..PACKAGES).map(|number| Package::new(number, 0, 0..0));
    let packages: Vec<_> = packages.collect::<Result<_>>()?;
    let mut cases = vec![Case::new("/healthz", &site.anonymous, |connection, _| {
        client::get(connection, "/healthz")
    })];
    cases.extend(image_cases(&site)?);
    cases.extend(git_cases(&site)?);
    cases.extend(package_cases(&site, &packages)?);

    client::post(
        &mut Connection::open(&site.owner)?,
        &format!("/repos/{ADMINISTRATOR}/refs/issues"),
        &json!({ "title": "Writes" }),
    )?;
    let mut pairs = vec![Vec::new(); cases.len()];
    for _ in 0..options.rounds {
        let theirs = baseline.measure(nginx.server.process, options, None)?;
        let ((), alone) = spent(process, || write_comments(&site, options))?;
        for (case, pairs) in cases.iter().zip(&mut pairs) {
            pairs.push((
                case.measure(process, options, Some((&site, alone)))?,
                theirs,
            ));
        }
    }
    let title = format!("Server CPU time per request, {} clients", options.clients);
    let mut report = Report::new(&title, "DevFlow", "nginx, 4 KiB file");
    for (case, pairs) in cases.iter().zip(&pairs) {
        report.pairs(case.name, "µs", pairs, Goal::Most(TARGET_RATIO));
    }
    report.print();
    Ok(())
}

/// Comments at even intervals for the duration of a measurement.
fn write_comments(site: &Site, options: &Options) -> Result<()> {
    let (mut connection, start) = (Connection::open(&site.owner)?, Instant::now());
    let route = format!("/repos/{ADMINISTRATOR}/refs/issues/1/comments");
    for number in 0..options.writes * u32::from(options.millis) / 1000 {
        std::thread::sleep(
            (Duration::from_secs(number.into()) / options.writes).saturating_sub(start.elapsed()),
        );
        client::post(
            &mut connection,
            &route,
            &json!({ "body": "It fails again." }),
        )?;
    }
    Ok(())
}

/// Publishes the npm packages and a generic file.
fn package_cases<'a>(site: &'a Site, packages: &'a [Package]) -> Result<[Case<'a>; 3]> {
    let mut connection = Connection::open(&site.owner)?;
    for package in packages {
        site.publish(&mut connection, package)?;
    }
    let mut anonymous = Connection::open(&site.anonymous)?;
    for package in packages {
        site.download(&mut anonymous, package)?;
    }
    let path = format!("/api/packages/{ADMINISTRATOR}/generic/tool/1.0.0/tool.bin");
    let file = Content::random(FILE_BYTES)?;
    let upload = Request {
        method: "PUT",
        body: &file.bytes,
        ..Request::get(&path)
    };
    connection.send(upload, |_| Ok(()))?;
    let same = move |connection: &mut Connection, _: usize| site.download(connection, &packages[0]);
    let versions = AtomicUsize::new(0);
    let different = move |connection: &mut Connection, number: usize| {
        let index = number % PACKAGES;
        if index == 0 {
            let minor = versions.fetch_add(1, Ordering::Relaxed);
            site.publish(
                &mut Connection::open(&site.owner)?,
                &Package::new(PACKAGES, minor, 0..0)?,
            )?;
        }
        site.download(connection, &packages[index])
    };
    Ok([
        Case::download("generic file, token", &site.owner, path, file),
        Case::new("npm tarball, anonymous", &site.anonymous, same),
        Case::new("npm tarball, query not cached", &site.anonymous, different),
    ])
}

/// Pushes an image with one small layer.
fn image_cases(site: &Site) -> Result<[Case<'static>; 2]> {
    let image = Image::log_in(&site.anonymous.address, ADMINISTRATOR, PASSWORD)?;
    let layer = Content::random(FILE_BYTES)?;
    let manifest = image.push("v1", &[&layer])?;
    let (manifest_path, layer_path) = (image.manifest_path("v1"), image.blob_path(&layer));
    Ok([
        Case::download(
            "OCI manifest, token",
            &image.target,
            manifest_path,
            manifest,
        ),
        Case::download("OCI blob, token", &image.target, layer_path, layer),
    ])
}

/// Creates a private repository with one branch.
fn git_cases(site: &Site) -> Result<[Case<'static>; 2]> {
    let repository = json!({ "name": "refs", "private": true, "auto_init": true });
    client::post(
        &mut Connection::open(&site.owner)?,
        "/user/repos",
        &repository,
    )?;
    let info_refs = format!("/{ADMINISTRATOR}/refs.git/info/refs?service=git-upload-pack");
    let upload_pack = format!("/{ADMINISTRATOR}/refs.git/git-upload-pack");
    let v0 = Case::new("git refs, v0, token", &site.owner, move |connection, _| {
        list_refs(connection, Request::get(&info_refs))
    });
    let v2 = Case::new("git ls-refs, token", &site.owner, move |connection, _| {
        let request = Request {
            method: "POST",
            path: &upload_pack,
            headers: &[
                ("Git-Protocol", "version=2"),
                ("Content-Type", "application/x-git-upload-pack-request"),
            ],
            body: LS_REFS,
        };
        list_refs(connection, request)
    });
    Ok([v0, v2])
}

fn list_refs(connection: &mut Connection, request: Request<'_>) -> Result<()> {
    let text = connection.send(request, |body| Ok(std::io::read_to_string(body)?))?;
    ensure!(text.contains(" refs/heads/"), "no branch in {text:?}");
    Ok(())
}

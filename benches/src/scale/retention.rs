//! The time and memory of a retention preview and run, the storage page, and the export of a remote's cache.

use std::io::{copy, read_to_string, sink};
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use platform_db::sql;
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::{Value, json};

use super::seed::{self, KEY, Plan, VERSIONS_PER_PACKAGE};
use super::site::{MEMBER, Site, wait};
use crate::git::http::{Connection, Request};
use crate::processes::peak_resident_mib;
use crate::report::{Goal, Report, millis};
use crate::web::client;

/// The versions for each of which the cache has a file with content of its own, and that file's size.
const VERSIONS_PER_FILE: u64 = 100;
const FILE_BYTES: usize = 256 << 10;

/// The versions of each package that the rule keeps.
const KEPT: u64 = 10;

/// The two sizes, in versions.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The size to compare with.
    #[arg(long, default_value_t = 1000, value_parser = clap::value_parser!(u64).range(100..))]
    small: u64,
    /// The large size.
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(100..))]
    large: u64,
    /// Put all versions into one package, instead of 100 into each.
    #[arg(long)]
    one_package: bool,
}

/// A step's milliseconds, and the frontend's peak memory in MiB.
type Cost = (f64, f64);

type Step = fn(&Site, &Fixture) -> Result<()>;

/// The steps in their order. The run comes last, because it deletes the versions.
const STEPS: [(&str, Step); 6] = [
    ("one small request", |site, _| site.get("/api/v1/version")),
    ("the storage page, first request", open_storage_page),
    ("the storage page, again", open_storage_page),
    ("an export of the cache", export_cache),
    ("a preview", preview),
    ("a run", run_rule),
];

struct Fixture {
    cookie: String,
    /// The route of the retention rule.
    rule: String,
    /// The versions that the rule removes.
    removed: u64,
    /// The bytes of the cached files that have content of their own.
    cached_bytes: u64,
}

fn post(site: &Site, route: &str, body: &Value) -> Result<Value> {
    client::post(&mut Connection::open(&site.member)?, route, body)
}

fn get(site: &Site, route: &str) -> Result<Value> {
    let path = format!("/api/v1{route}");
    Connection::open(&site.member)?.send(Request::get(&path), |body| {
        Ok(serde_json::from_str(&read_to_string(body)?)?)
    })
}

fn open_storage_page(site: &Site, fixture: &Fixture) -> Result<()> {
    let browser = client::anonymous(&site.member.address);
    let request = Request {
        headers: &[("Cookie", fixture.cookie.as_str())],
        ..Request::get("/team/-/package-storage")
    };
    wait(|| {
        let page = Connection::open(&browser)?.send(request, |body| Ok(read_to_string(body)?))?;
        ensure!(page.contains("/packages/npm/copy"), "no package is listed");
        Ok(())
    })
}

fn export_cache(site: &Site, fixture: &Fixture) -> Result<()> {
    let request = Request::get("/api/v1/registry/export/team?registry=remote");
    let bytes =
        Connection::open(&site.member)?.send(request, |body| Ok(copy(body, &mut sink())?))?;
    ensure!(
        bytes > fixture.cached_bytes,
        "the export has only {bytes} bytes"
    );
    Ok(())
}

fn preview(site: &Site, fixture: &Fixture) -> Result<()> {
    let total = &get(site, &format!("{}/preview", fixture.rule))?["total_versions"];
    ensure!(
        *total == fixture.removed,
        "the preview has {total} versions"
    );
    Ok(())
}

fn run_rule(site: &Site, fixture: &Fixture) -> Result<()> {
    post(site, &format!("{}/run", fixture.rule), &json!({}))?;
    wait(|| {
        let rule = get(site, &fixture.rule)?;
        let has_ended = rule["running"] == false && rule["removed"] == fixture.removed;
        ensure!(has_ended, "the run has not ended: {rule}");
        Ok(())
    })
}

/// Gives an offline remote `size` versions that share a file, and further files with content of their own.
/// Returns the bytes of those.
fn fill_cache(site: &Site, size: u64) -> Result<u64> {
    let remote = json!({
        "name": "remote", "type": "npm", "kind": "remote", "url": "https://upstream.invalid", "offline": true,
    });
    let remote = post(site, "/registry/registries/team", &remote)?;
    let remote = remote["id"].as_i64().context("the remote has no id")?;
    let (mut connection, mut content) = (Connection::open(&site.member)?, vec![0; FILE_BYTES]);
    let files = size / VERSIONS_PER_FILE;
    for number in 0..files {
        let filled = SystemRandom::new().fill(&mut content);
        filled.map_err(|_| anyhow!("there are no random bytes"))?;
        let request = Request {
            method: "PUT",
            path: &format!("/api/packages/team/generic/files/{number}/file.bin"),
            headers: &[],
            body: &content,
        };
        connection.send(request, |_| Ok(()))?;
    }
    let (db, now) = (&site.db, site.db.now());
    let original = sql!(
        "SELECT id, substr(sha256, 1, 26) AS digest FROM registry_blobs WHERE name_key = 'package-0'"
    );
    let (blob, digest): (String, String) = site.runtime.block_on(db.fetch_one(original))?;
    let template = include_str!("cache.sql")
        .replace("{key}", KEY)
        .replace("{remote}", &remote.to_string())
        .replace("{now}", &now.millis().to_string())
        .replace("{blob}", &blob)
        .replace("{digest}", &digest);
    site.runtime.block_on(seed::copy(db, &template, size))?;
    let distinct = "INSERT INTO registry_cache \
         (id, scope, owner_id, domain, size, sha256, sha512, sha1, md5, content_type, etag, stored, checked, expires) \
         SELECT substr(sha256, 1, 40), $1, owner_id, domain, size, sha256, '', '', '', \
         'application/octet-stream', '', $2, $2, $2 + 86400000 FROM registry_blobs WHERE type = 'generic'";
    site.runtime
        .block_on(db.execute(sql!(distinct, remote, now)))?;
    Ok(files * FILE_BYTES as u64)
}

fn prepare(directory: &Path, size: u64, one_package: bool) -> Result<(Site, Fixture)> {
    let mut site = Site::create(directory, 1, 1, false)?;
    let mut plan = (site.runtime).block_on(Plan::for_team(&site.db, size, false))?;
    plan.versions_per_package = match one_package {
        true => size,
        false => VERSIONS_PER_PACKAGE,
    };
    (site.runtime).block_on(seed::copy_users(&site.db, plan.users))?;
    site.fill(&plan)?;
    let settings = json!({"type": "npm", "name": "copy*", "keep_last": KEPT});
    let rule = post(&site, "/registry/retention/team", &settings)?;
    let fixture = Fixture {
        cookie: site.sign_in(MEMBER)?,
        rule: format!("/registry/retention/team/{}", rule["id"]),
        removed: size - size / plan.versions_per_package * KEPT,
        cached_bytes: fill_cache(&site, size)?,
    };
    Ok((site, fixture))
}

/// Runs a step on a frontend that has just started, so that the peak is the step's own.
fn measure_step(site: &mut Site, fixture: &Fixture, step: Step) -> Result<Cost> {
    site.cluster.frontends[0].stop()?;
    site.cluster.frontends[0].restart()?;
    site.wait_until_serving()?;
    site.wait_for_jobs()?;
    let start = Instant::now();
    step(site, fixture)?;
    let elapsed = millis(start.elapsed());
    let frontend = site.cluster.frontends[0].id();
    let peak = peak_resident_mib(frontend.context("the frontend has ended")?)?;
    Ok((elapsed, peak as f64))
}

fn measure(size: u64, one_package: bool) -> Result<[Result<Cost>; STEPS.len()]> {
    let directory = tempfile::tempdir()?;
    let (mut site, fixture) = prepare(directory.path(), size, one_package)?;
    Ok(STEPS.map(|(name, step)| {
        let cost = measure_step(&mut site, &fixture, step);
        eprintln!("{name}, {size} versions: {cost:.0?}");
        cost
    }))
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let small = measure(options.small, options.one_package)?;
    let large = measure(options.large, options.one_package)?;
    let mut report = Report::new(
        "Time and peak memory by versions",
        &options.large.to_string(),
        &options.small.to_string(),
    );
    for ((name, _), costs) in STEPS.iter().zip(large.iter().zip(&small)) {
        match costs {
            (Ok(large), Ok(small)) => {
                report.against(name, "ms", &[(large.0, small.0)], Goal::None);
                let name = format!("{name}: peak memory");
                report.against(&name, "MiB", &[(large.1, small.1)], Goal::None);
            }
            (Err(error), _) | (_, Err(error)) => report.failure(name, error),
        }
    }
    report.print();
    Ok(())
}

//! The cost of pages, periodic jobs and operations on a site of one size.

use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use jepsen::harness::{ADMINISTRATOR, run};
use platform_db::sql;
use serde_json::json;
use storage_node_api::map::METADATA_GROUP;

use super::site::{MEMBER, Site, wait};
use crate::git::http::{Connection, Request};
use crate::packages::site::{Package, Site as Registry, get};
use crate::processes::processor_time;
use crate::report::millis;
use crate::web::client;

/// A path is requested this often, or for [`SAMPLING`].
const SAMPLES: u32 = 10;
const SAMPLING: Duration = Duration::from_secs(2);
const IDLE: Duration = Duration::from_secs(60);
/// The writers and the entries of each that make a Raft log so long that its start is dropped.
const LOG_PADDING: (usize, usize) = (64, 100);

/// The paths that add up or count many rows.
const REPORTS: &str = "/org/team/settings/usage
/api/v1/registry/storage/stats
/team/r0/issues?q=is:closed+label:bug
/api/v1/repos/team/r0/issues?state=closed&labels=bug";

/// The milliseconds that one step took.
#[derive(Clone, Copy, Debug)]
pub(super) struct Cost {
    /// Of all processes, including this one.
    pub(super) processor: f64,
    pub(super) elapsed: f64,
}

/// The steps with their names.
pub(super) type Costs = Vec<(String, Result<Cost>)>;

/// Runs `step` up to `most` times, and returns its mean cost.
fn mean(most: u32, mut step: impl FnMut() -> Result<()>) -> Result<Cost> {
    let own = std::process::id();
    let (before, start, mut count) = (processor_time(own)?, Instant::now(), 0);
    while count == 0 || (count < most && start.elapsed() < SAMPLING) {
        step()?;
        count += 1;
    }
    Ok(Cost {
        elapsed: millis(start.elapsed() / count),
        processor: millis(processor_time(own)?.saturating_sub(before) / count),
    })
}

fn once(name: &str, step: impl FnMut() -> Result<()>) -> (String, Result<Cost>) {
    let cost = mean(1, step);
    eprintln!("{name}: {cost:.0?}");
    (name.to_owned(), cost)
}

pub(super) fn measure(site: &mut Site) -> Result<Costs> {
    let search = || wait(|| site.get("/api/v1/repos/issues/search?q=case1"));
    let mut costs = vec![once("building the search index", search)];
    costs.push(once("every periodic job once", || run_cron_jobs(site, "")));
    for path in [
        "/api/v1/repos/team/r0/insights",
        "/api/v1/orgs/team/insights",
    ] {
        costs.push(once(&format!("{path}, first request"), || site.get(path)));
    }
    costs.extend(requests(site, include_str!("paths.txt"))?);
    costs.push(publish_under_quota(site));
    costs.push(once("an idle minute", || {
        sleep(IDLE);
        Ok(())
    }));
    costs.extend(operations(site));
    Ok(costs)
}

pub(super) fn reports(site: &Site) -> Result<Costs> {
    let job = |name: &str| {
        let condition = format!("AND name = '{name}'");
        once(&format!("the job {name}"), || {
            run_cron_jobs(site, &condition)
        })
    };
    let mut costs = vec![job("storage.sample"), job("registry.measure")];
    costs.extend(requests(site, REPORTS)?);
    costs.push(publish_under_quota(site));
    Ok(costs)
}

/// Publishes when the estimate of the owner's usage is over a minute old.
fn publish_under_quota(site: &Site) -> (String, Result<Cost>) {
    let measure = || {
        let limit = Request {
            method: "PATCH",
            path: "/api/v1/admin/quotas/team",
            headers: &[("Content-Type", "application/json")],
            body: br#"{"packages": "100 TB"}"#,
        };
        Connection::open(&site.administrator)?.send(limit, |_| Ok(()))?;
        site.wait_for_jobs()?;
        let age = sql!("UPDATE quota_usage SET measured = measured - 60000");
        site.runtime.block_on(site.db.execute(age))?;
        let registry = Registry {
            anonymous: client::anonymous(&site.member.address),
            owner: site.member.clone(),
            path: "/api/packages/team/npm".to_owned(),
        };
        let (mut connection, mut minor) = (Connection::open(&site.member)?, 0);
        mean(SAMPLES, || {
            minor += 1;
            registry.publish(&mut connection, &Package::new(0, minor, 1..2)?)
        })
    };
    ("publishing under a quota".to_owned(), measure())
}

/// Requests each line: pages with a session, and REST routes with a token.
fn requests(site: &Site, paths: &str) -> Result<Costs> {
    let member = (site.sign_in(MEMBER)?, &site.member);
    let administrator = (site.sign_in(ADMINISTRATOR)?, &site.administrator);
    let browser = client::anonymous(&site.member.address);
    let measure = |path: &str| {
        let is_restricted = path.contains("/admin") || path.contains("/storage/");
        let (cookie, token) = if is_restricted {
            &administrator
        } else {
            &member
        };
        let session = [("Cookie", cookie.as_str())];
        let (target, headers) = match path.starts_with("/api/") {
            true => (*token, &[][..]),
            false => (&browser, &session[..]),
        };
        let mut connection = Connection::open(target)?;
        // The first request fills the caches.
        get(&mut connection, path, headers)?;
        mean(SAMPLES, || get(&mut connection, path, headers))
    };
    Ok(paths
        .lines()
        .map(|it| (it.to_owned(), measure(it)))
        .collect())
}

/// Runs the cron jobs that match an SQL condition.
fn run_cron_jobs(site: &Site, selected: &str) -> Result<()> {
    let names = |condition: &str| {
        let query = format!("SELECT name FROM jobs WHERE schedule IS NOT NULL {condition}");
        site.runtime
            .block_on(site.db.fetch_all::<String>(sql!(query)))
    };
    let mut connection = Connection::open(&site.administrator)?;
    for name in names(selected)? {
        client::post(&mut connection, &format!("/admin/cron/{name}"), &json!({}))?;
    }
    site.wait_for_jobs()?;
    let failed = names("AND attempts > 0 AND state = 'queued'")?;
    ensure!(failed.is_empty(), "these jobs failed: {failed:?}");
    Ok(())
}

fn operations(site: &mut Site) -> Costs {
    let operator = site.cluster.operator();
    let hash = || {
        let status = operator.status()?;
        let hash = status.group(METADATA_GROUP.0)?.state_hash.as_ref();
        hash.map(drop).context("the hash is not ready")
    };
    let mut costs = vec![
        once("cluster status", || operator.cluster(&["status"]).map(drop)),
        once("cluster status --json, with the SQL hash", || wait(hash)),
        scrub(site),
        once("first backup", || back_up(site)),
        once("second backup", || back_up(site)),
    ];
    let stopped = (site.cluster.frontends[0].stop()).and_then(|_| site.cluster.nodes[0].stop());
    costs.push(once("start-up of node and frontend", || {
        ensure!(stopped.is_ok(), "stop the cluster: {stopped:?}");
        site.cluster.nodes[0].restart()?;
        site.cluster.frontends[0].restart()?;
        site.wait_until_serving()
    }));
    costs.push(snapshot(site));
    costs
}

pub(super) fn scrub(site: &Site) -> (String, Result<Cost>) {
    once("cluster scrub --fast", || site.cluster.scrub().map(drop))
}

pub(super) fn snapshot(site: &mut Site) -> (String, Result<Cost>) {
    let padded = pad_log(site);
    once("SQL snapshot for a new node", || {
        ensure!(padded.is_ok(), "lengthen the log: {padded:?}");
        add_node(site)
    })
}

fn back_up(site: &Site) -> Result<()> {
    let data = format!("--data={}", site.directory.join("frontend1").display());
    let destination = site.directory.join("backup").display().to_string();
    run(
        None,
        &[
            "admin",
            "backup",
            &data,
            &destination,
            "--encryption-key=include",
        ],
    )
    .map(drop)
}

fn pad_log(site: &Site) -> Result<()> {
    let (writers, entries) = LOG_PADDING;
    let write = |_| async move {
        for _ in 0..entries {
            let nothing = sql!("DELETE FROM counters WHERE scope = -1");
            site.db.execute(nothing).await?;
        }
        anyhow::Ok(())
    };
    site.runtime
        .block_on(try_join_all((0..writers).map(write)))?;
    Ok(())
}

/// Starts a second node, and waits until it has installed a snapshot of the SQL group.
fn add_node(site: &mut Site) -> Result<()> {
    site.cluster.add_node()?;
    let installed = site.cluster.data(1).join("metadata/state-2.db");
    wait(|| {
        ensure!(installed.exists(), "no snapshot was installed");
        Ok(())
    })
}

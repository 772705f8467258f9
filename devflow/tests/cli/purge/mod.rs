//! A marker goes through every feature and is purged. Then no response and no file of any server has it.

mod search;
mod site;

use std::net::SocketAddr;
use std::time::Duration;

use jepsen::harness::{ADMINISTRATOR as OWNER, Cluster, Layout};
use serde_json::{Value, json};

use self::search::{files_holding, holds};
use self::site::{Leak, MARKER, MARKERS, SETTINGS, Site};
use crate::support::{Sandbox, http_address};

/// The polls after which something that should come counts as missing.
const POLLS: u32 = 900;

/// A line of `requests.txt`.
struct Probe {
    path: String,
    shows_marker: bool,
    keeps_working: bool,
}

impl Probe {
    fn all(leak: &Leak) -> Vec<Self> {
        let mut text = include_str!("requests.txt").to_owned();
        for (name, value) in &leak.names {
            text = text.replace(name, value);
        }
        let lines = text.lines().filter(|line| !line.starts_with('#'));
        let probes = lines
            .filter_map(|line| line.split_once(' '))
            .map(|(flags, path)| Self {
                path: path.trim().to_owned(),
                shows_marker: flags.contains('+'),
                keeps_working: flags.contains('='),
            });
        probes.collect()
    }

    /// Returns the highest status of its responses, and whether one has a marker.
    fn send(&self, site: &Site, frontend: SocketAddr) -> (u16, bool) {
        let get = |path: &str| site.send(frontend, OWNER, "GET", path, &Value::Null);
        let (path, rest) = self.path.split_once(" > ").unwrap_or((&self.path, ""));
        let mut responses = vec![get(path)];
        if !rest.is_empty() && responses[0].status == 200 {
            let (list, base) = (responses[0].json(), path.split('?').next().unwrap());
            let items = list.as_array().unwrap().iter();
            responses.extend(items.map(|it| get(&format!("{base}/{}{rest}", it["id"]))));
        }
        let status = responses.iter().map(|it| it.status).max().unwrap();
        (status, responses.iter().any(|it| holds(&it.body, MARKER)))
    }
}

/// Polls until there is no complaint, or returns the last one.
fn poll(mut complaint: impl FnMut() -> Option<String>) -> Option<String> {
    for _ in 1..POLLS {
        complaint()?;
        std::thread::sleep(Duration::from_millis(200));
    }
    complaint()
}

/// Proves that the search works, and fills every frontend's caches. Returns where it finds no marker.
fn find_marker(site: &Site, probes: &[Probe]) -> Vec<String> {
    let mut faults = Vec::new();
    for &frontend in &site.frontends {
        let mut missing = Vec::from_iter(probes);
        faults.extend(poll(|| {
            missing.retain(|it| !it.send(site, frontend).1 && it.shows_marker);
            let paths = Vec::from_iter(missing.iter().map(|it| &it.path));
            (!paths.is_empty()).then(|| format!("no marker at first in {paths:?}"))
        }));
        assert!(site.clones_have_marker(frontend));
    }
    let in_any = MARKERS.map(|marker| (&site.directories[..], marker));
    let in_each = site.directories.chunks(1).map(|one| (one, MARKER));
    for (directories, marker) in in_each.chain(in_any) {
        if files_holding(directories, marker).is_empty() {
            faults.push(format!("no {marker} at first in {directories:?}"));
        }
    }
    faults
}

/// Leaks the markers and finds them, and rewrites the branches. Returns the purge's selection, and the faults so far.
fn prepare(site: &Site) -> (Vec<Probe>, Value, Vec<String>) {
    let leak = site.leak();
    let (probes, selection) = (Probe::all(&leak), json!({"commits": leak.commits}));
    let mut faults = find_marker(site, &probes);
    let preview = site.post("purges/preview", &selection);
    let holders = preview["holders"].as_array().unwrap();
    let kinds = "pull_request review_thread timeline_entry activity webhook_delivery workflow_run security_finding \
        notification imported_ref replaced_tip pending_object insights";
    let is_listed = |kind: &str| holders.iter().any(|it| it["kind"] == kind);
    if !kinds.split(' ').all(is_listed)
        || preview["refs"] != json!(["refs/heads/main", "refs/heads/topic"])
        || holds(preview["holders"].to_string().as_bytes(), MARKER)
    {
        faults.push(format!("the preview is {preview}"));
    }
    site.rewrite();
    (probes, selection, faults)
}

fn wait_for_purge(site: &Site, purge: &Value, is_reached: impl Fn(&Value) -> bool) {
    let last = poll(|| {
        let purge = site.get(&format!("purges/{}", purge["id"]));
        (!is_reached(&purge)).then(|| purge.to_string())
    });
    assert_eq!(last, None);
}

fn check_gone(site: &Site, probes: &[Probe], purge: &Value, mut faults: Vec<String>) {
    wait_for_purge(site, purge, |it| it["status"] == "gone");
    let in_files = || {
        let of_marker = |marker| {
            files_holding(&site.directories, marker)
                .into_iter()
                .map(move |path| format!("{marker} in {}", path.display()))
        };
        match files_holding(&site.directories, MARKER).is_empty() {
            true => Vec::new(),
            false => MARKERS
                .into_iter()
                .chain([MARKER])
                .flat_map(of_marker)
                .collect(),
        }
    };
    faults.extend(in_files());
    for &frontend in &site.frontends {
        for probe in probes {
            let (status, has_marker) = probe.send(site, frontend);
            if has_marker || status >= 500 || (probe.keeps_working && status != 200) {
                faults.push(format!(
                    "{}: status {status}, marker: {has_marker}",
                    probe.path
                ));
            }
        }
        faults.extend(
            site.clones_have_marker(frontend)
                .then(|| "a clone".to_owned()),
        );
    }
    // The requests have brought nothing back.
    faults.extend(in_files());
    assert!(faults.is_empty(), "{faults:#?}");

    let (merged, open) = (site.get("pulls/2"), site.get("pulls/3"));
    assert_eq!(merged["merged"], true);
    assert_eq!(merged["head_error"], review_pulls::PURGED_NOTICE);
    assert_eq!(merged["body"], "Written by the author.\n\n* [removed]");
    let comments = site.get(&format!("/api/v3/repos/{OWNER}/app/pulls/2/comments"));
    assert!(
        comments.to_string().contains("Written by the reviewer."),
        "{comments:#}"
    );
    let state = [&open["state"], &open["commits"], &open["head_error"]];
    assert_eq!(json!(state), json!(["open", 1, null]));
}

#[test]
fn a_purged_marker_is_in_no_response_and_no_file() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &SETTINGS,
        2,
    );
    let (frontends, data) = (vec![http_address(&server)], sandbox.root().join("data"));
    let site = Site::new(frontends, vec![data], sandbox.root());
    let (probes, selection, faults) = prepare(&site);
    check_gone(&site, &probes, &site.post("purges", &selection), faults);
}

#[test]
#[ignore = "long: five processes, and a node that returns"]
fn a_purge_waits_for_a_stopped_node_and_then_leaves_no_marker_on_a_cluster() {
    let sandbox = Sandbox::new();
    let variables = Vec::from(SETTINGS.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let layout = Layout {
        variables: vec![variables; 5],
        program: Some(env!("CARGO_BIN_EXE_devflow").into()),
        ..Layout::default()
    };
    let mut cluster = Cluster::start_as(sandbox.root(), 3, 2, layout).unwrap();
    let names = ["node1", "node2", "node3", "frontend1", "frontend2"];
    let directories = Vec::from(names.map(|name| sandbox.root().join(name)));
    let frontends = cluster.frontends.iter().map(http_address).collect();
    let site = Site::new(frontends, directories, sandbox.root());
    let (probes, selection, faults) = prepare(&site);

    cluster.nodes[2].stop().unwrap();
    let purge = site.post("purges", &selection);
    wait_for_purge(&site, &purge, |it| {
        assert_ne!(it["status"], "gone");
        it["waiting_for"]["nodes"]
            .as_array()
            .unwrap()
            .contains(&json!(3))
    });
    assert!(!files_holding(&[cluster.data(2)], MARKER).is_empty());
    cluster.nodes[2].restart().unwrap();
    check_gone(&site, &probes, &purge, faults);
}

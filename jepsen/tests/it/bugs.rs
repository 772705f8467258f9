//! Bugs put back around real processes: each must turn its checker red, or a
//! green run would mean nothing.

use std::time::Duration;

use jepsen::chaos::{Bug, Options, Report};

use crate::chaos::{judge, judge_with};

const LENGTH: Duration = Duration::from_secs(6);
/// A seed by which the first power failure is one of all nodes: what one node of three
/// forgets, the others know.
const BLACKOUT: u64 = 1;

fn is_broken(report: &Report, checker: &str) -> bool {
    report.verdict(checker).unwrap().kept == Some(false)
}

/// Returns a run in which all of `checkers` report the bug. It shows only when calls overlap, and
/// a busy machine makes few calls, so the run is repeated with greater lengths.
fn detect(bug: Bug, checkers: &[&str]) -> Report {
    let mut reports = [1, 4, 16]
        .into_iter()
        .map(|factor| judge(&["clock"], LENGTH * factor, Some(bug)));
    let found = reports.find(|report| checkers.iter().all(|checker| is_broken(report, checker)));
    found.unwrap_or_else(|| panic!("{checkers:?} did not all detect {bug:?}"))
}

/// Returns a run with a power failure in which one of `checkers` reports the bug. Only a write that was acknowledged
/// before the failure can be lost, and a busy machine may acknowledge none, so the run is repeated with later failures.
fn detect_after_blackout(bug: Bug, checkers: &[&str]) -> Report {
    let mut reports = [2, 15, 60].into_iter().map(|seconds| {
        judge_with(Options {
            faults: vec!["power".to_owned()],
            length: LENGTH,
            calm: Duration::from_secs(seconds),
            seed: BLACKOUT,
            bug: Some(bug),
            ..Options::default()
        })
    });
    let found = reports.find(|report| checkers.iter().any(|checker| is_broken(report, checker)));
    found.unwrap_or_else(|| panic!("none of {checkers:?} detected {bug:?}"))
}

#[test]
#[ignore = "long: real processes"]
fn a_frontend_that_answers_from_a_stale_cache_is_seen() {
    detect(Bug::StaleReads, &["refs"]);
}

#[test]
#[ignore = "long: real processes"]
fn pushes_that_move_refs_one_by_one_are_seen() {
    let report = detect(Bug::SplitPushes, &["atomicity", "groups"]);
    assert_eq!(report.verdict("refs").unwrap().kept, Some(true));
}

#[test]
#[ignore = "long: real processes"]
fn writes_without_a_quorum_of_all_nodes_are_seen() {
    let report = judge(&[], LENGTH, Some(Bug::SplitBrain));
    for checker in ["refs", "groups", "names", "blobs", "pushes"] {
        let verdict = report.verdict(checker).unwrap();
        assert_eq!(verdict.kept, Some(false), "{checker}: {}", verdict.said);
    }
}

/// Its twin that syncs is `promises_are_kept_under_faults_of_processes_and_disks`.
#[test]
#[ignore = "long: real processes"]
fn a_log_that_is_not_synced_is_seen_after_a_power_failure() {
    detect_after_blackout(Bug::LogSyncLies, &["refs", "groups", "names", "pushes"]);
}

#[test]
#[ignore = "long: real processes"]
fn volumes_that_are_not_synced_are_seen_after_a_power_failure() {
    let report = detect_after_blackout(Bug::VolumeSyncLies, &["content"]);
    assert_eq!(report.verdict("refs").unwrap().kept, Some(true));
}

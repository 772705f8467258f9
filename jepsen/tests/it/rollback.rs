//! A machine that is put back to a snapshot while the whole cluster is off.

use std::fs;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use jepsen::clients::made_history;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Process};
use rustix::process::Signal;

use crate::rebuild::devflow;

const PATIENCE: Duration = Duration::from_secs(90);
/// Several times as long as a node takes to write down what it hears of another.
const WITNESSED: Duration = Duration::from_secs(3);

/// The log of a process once it has ended by itself, or has had time enough to.
fn last_words(process: &mut Process) -> String {
    let began = Instant::now();
    while !process.has_ended() && began.elapsed() < PATIENCE / 3 {
        thread::sleep(Duration::from_millis(100));
    }
    fs::read_to_string(process.log()).unwrap()
}

/// The last push is on two nodes, of which one forgets it and starts first, with the one that never had it.
#[test]
#[ignore = "long: real processes"]
fn a_node_that_was_put_back_to_a_snapshot_costs_no_push_and_can_be_recovered_from() {
    let (whole, behind, old) = (0, 1, 2);
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(place.path(), 3, 1).unwrap();
    let source = made_history(&place.path().join("source"), 3).unwrap();
    let url = Git::url(
        &cluster.base(0).unwrap(),
        &format!("{ADMINISTRATOR}/back.git"),
    );
    let push = |text: &str| {
        let commit = source.commit("file", text).unwrap();
        source.run(&["push", "--quiet", &url, "main"]).unwrap();
        commit
    };
    let is_at = |commit: &str| {
        let listed = source.run(&["ls-remote", &url, "main"]).unwrap();
        assert!(listed.starts_with(commit), "{listed} is not at {commit}");
    };
    let first = push("in the snapshot");
    cluster.wait_until_settled(PATIENCE).unwrap();

    let (data, snapshot) = (cluster.data(old), place.path().join("snapshot"));
    cluster.nodes[old].signal(Signal::STOP).unwrap();
    let copied = Command::new("cp")
        .arg("-a")
        .args([&data, &snapshot])
        .status();
    assert!(copied.unwrap().success());
    cluster.nodes[old].signal(Signal::CONT).unwrap();
    let began = Instant::now();
    while began.elapsed() < WITNESSED {
        push(&format!("on all after {:?}", began.elapsed()));
        cluster.wait_until_settled(PATIENCE).unwrap();
    }
    cluster.nodes[behind].kill().unwrap();
    let last = push("on two");
    cluster.nodes[whole].kill().unwrap();
    cluster.nodes[old].kill().unwrap();
    // It would answer from memory.
    cluster.frontends[0].kill().unwrap();
    fs::remove_dir_all(&data).unwrap();
    fs::rename(&snapshot, &data).unwrap();

    cluster.nodes[old].restart().unwrap();
    cluster.nodes[behind].restart().unwrap();
    let log = last_words(&mut cluster.nodes[old]);
    if !log.contains("it was rolled back") {
        cluster.frontends[0].restart().unwrap();
        is_at(&last);
        panic!("it goes on: {log}");
    }
    cluster.nodes[whole].restart().unwrap();
    cluster.frontends[0].restart().unwrap();
    is_at(&last);
    push("by the other two");

    // If it is all that is left, it still has what was in the snapshot.
    cluster.nodes[whole].kill().unwrap();
    cluster.nodes[behind].kill().unwrap();
    cluster.nodes[old].restart().unwrap_err();
    devflow(&[
        "admin",
        "recover",
        "--accept-loss",
        "--data",
        data.to_str().unwrap(),
    ]);
    cluster.nodes[old].restart().unwrap();
    let log = last_words(&mut cluster.frontends[0]);
    assert!(log.contains("recovered with data loss"), "{log}");
    cluster.frontends[0].restart().unwrap();
    is_at(&first);
    is_at(&push("after the recovery"));
    let clone = ["clone", "--quiet", "--branch", "main", &url, "clone"];
    Git::at(place.path()).run(&clone).unwrap();
}

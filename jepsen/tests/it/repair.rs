//! Bytes that change on a node's disk, and those that it has missed.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use anyhow::ensure;
use jepsen::clients::{made_history, noise};
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Layout, Status};

/// Of a volume's first block, and of a record's header.
const FIRST_BLOCK: u64 = 4096;
const HEADER: u64 = 96;

/// The node's volume files.
fn volumes(data: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(data.join("volumes")).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

/// Writes another byte, as `dd` with `conv=notrunc` does.
fn overwrite(volume: &Path, offset: u64) {
    let file = File::options().read(true).write(true).open(volume).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[!byte[0]], offset).unwrap();
    file.sync_all().unwrap();
}

#[test]
#[ignore = "long: real processes"]
fn bytes_overwritten_on_two_disks_are_found_and_repaired_from_the_third() {
    let place = tempfile::tempdir().unwrap();
    let cluster = Cluster::start(place.path(), 3, 1).unwrap();
    let source = made_history(&place.path().join("source"), 20).unwrap();
    let url = Git::url(
        &cluster.base(0).unwrap(),
        &format!("{ADMINISTRATOR}/rot.git"),
    );
    source
        .run(&["push", "--quiet", &url, "main", "--tags"])
        .unwrap();
    cluster.wait_until_settled(Duration::from_secs(60)).unwrap();

    // In a payload on one node, in a header on another.
    for (node, offset) in [("node2", HEADER + 7), ("node3", 20)] {
        let volumes = volumes(&place.path().join(node));
        assert!(!volumes.is_empty(), "{node} has no volumes");
        overwrite(&volumes[0], FIRST_BLOCK + offset);
    }
    let told = cluster.scrub().unwrap();
    let line = |node: &str| {
        let of_node = |line: &&str| line.starts_with(node);
        told.lines().find(of_node).unwrap_or_default().to_owned()
    };
    assert!(line("node 1").contains("found nothing"), "{told}");
    assert!(line("node 2").contains("1 corrupt records"), "{told}");
    assert!(line("node 3").contains("1 stretches"), "{told}");
    assert!(line("node 3").contains("1 lost records"), "{told}");

    cluster.verify().unwrap();
    let again = cluster.scrub().unwrap();
    assert_eq!(again.matches("found nothing").count(), 3, "{again}");
    Git::at(place.path())
        .run(&["clone", "--quiet", "--mirror", &url, "clone"])
        .unwrap();
    let cloned = Git::at(place.path().join("clone")).summary().unwrap();
    assert_eq!(cloned.objects, source.summary().unwrap().objects);
}

#[test]
#[ignore = "long: real processes"]
fn what_a_node_has_missed_comes_at_the_set_rate_until_it_is_hurried() {
    let place = tempfile::tempdir().unwrap();
    let layout = Layout::all_with("DEVFLOW_NODE__FILL_BYTES_PER_SECOND", "150000");
    let mut cluster = Cluster::start_as(place.path(), 2, 1, layout).unwrap();
    let source = Git::init(place.path().join("source"), false).unwrap();
    // Seven minutes' worth: at the set rate, every wait below would time out.
    source.commit("noise", &noise(64 << 20)).unwrap();
    let url = Git::url(
        &cluster.base(0).unwrap(),
        &format!("{ADMINISTRATOR}/missed.git"),
    );
    source.run(&["push", "--quiet", &url, "main"]).unwrap();
    cluster.add_node().unwrap();
    let patience = Duration::from_secs(180);
    let lacks_some = |status: &Status| {
        let missing = status.nodes.get(2).and_then(|new| new.missing_chunks);
        ensure!(missing > Some(0), "the new node lacks {missing:?}");
        Ok(())
    };
    cluster.operator().wait_until(patience, lacks_some).unwrap();
    thread::sleep(Duration::from_secs(3));
    cluster.operator().wait_until(patience, lacks_some).unwrap();

    cluster.scrub().unwrap();
    cluster.wait_until_settled(patience).unwrap();
    cluster.verify().unwrap();

    // The loss of a node hurries it too.
    cluster.nodes[0].kill().unwrap();
    fs::remove_dir_all(cluster.data(0)).unwrap();
    cluster.replace(0).expect("the successor is hurried");
}

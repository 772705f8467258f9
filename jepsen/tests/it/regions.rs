//! A cluster that moves to another region, as described in docs/regions.md.

use std::thread;
use std::time::Duration;

use anyhow::ensure;
use jepsen::clients::made_history;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Operator};

const PATIENCE: Duration = Duration::from_secs(120);

/// From nodes 1 to 3 to nodes 4 to 6.
fn move_to_us(operator: &Operator) -> anyhow::Result<()> {
    // An order is refused if the map changes under it, and a removal until the node is drained.
    let order = |words: &str| {
        let words: Vec<&str> = words.split(' ').collect();
        operator.wait_until(PATIENCE, |_| operator.cluster(&words).map(drop))
    };
    for node in 4..=6 {
        order(&format!("node set {node} --region us"))?;
    }
    for what in ["policy", "order"] {
        order(&format!(
            "{what} set --survive node --region us=3 --home us"
        ))?;
    }
    for node in 1..=3 {
        order(&format!("node drain {node}"))?;
        order(&format!("node remove {node}"))?;
    }
    let gone = operator.wait_until(PATIENCE, |status| {
        ensure!(status.nodes.len() == 3, "old nodes are in the map");
        Ok(())
    });
    gone.map(drop)
}

#[test]
#[ignore = "long: real processes"]
fn a_region_is_moved_while_people_push() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(place.path(), 3, 1).unwrap();
    let source = made_history(&place.path().join("source"), 10).unwrap();
    let url = |cluster: &Cluster, frontend| {
        Git::url(
            &cluster.base(frontend).unwrap(),
            &format!("{ADMINISTRATOR}/moved.git"),
        )
    };
    let push = ["push", "--quiet", "--mirror", &url(&cluster, 0)];
    source.run(&push).unwrap();
    for _ in 0..3 {
        cluster.add_node().unwrap();
    }
    let operator = cluster.operator();
    let moving = thread::spawn(move || move_to_us(&operator));
    for number in (0..).take_while(|_| !moving.is_finished()) {
        source.commit("count", &format!("{number}")).unwrap();
        source.run(&push).unwrap();
        thread::sleep(Duration::from_millis(200));
    }
    moving.join().unwrap().unwrap();

    for old in &mut cluster.nodes[..3] {
        old.kill().unwrap();
    }
    cluster.wait_until_verified(PATIENCE).unwrap();
    // One that has nothing in its cache.
    cluster.add_frontend().unwrap();
    let clone = ["clone", "--quiet", "--mirror", &url(&cluster, 1), "clone"];
    Git::at(place.path()).run(&clone).unwrap();
    let cloned = Git::at(place.path().join("clone")).summary().unwrap();
    assert_eq!(cloned.objects, source.summary().unwrap().objects);
}

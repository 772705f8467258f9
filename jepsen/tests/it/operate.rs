//! What operators watch a cluster by, and what they do to it once in years.

use std::fs;
use std::time::Duration;

use anyhow::{Context, ensure};
use jepsen::clients::made_history;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Http, METRICS_TOKEN, Operator, free_address};
use serde_json::Value;

use crate::rebuild::devflow;

const PATIENCE: Duration = Duration::from_secs(90);

fn metric(page: &str, name: &str) -> anyhow::Result<f64> {
    let mut lines = page.lines().filter_map(|line| line.split_once(' '));
    let (_, value) = lines
        .find(|(found, _)| *found == name)
        .context(name.to_owned())?;
    Ok(value.parse()?)
}

#[test]
#[ignore = "long: real processes"]
fn a_new_node_is_watched_until_it_has_its_share_and_its_metrics_say_the_same() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(place.path(), 2, 1).unwrap();
    let source = made_history(&place.path().join("source"), 10).unwrap();
    let url = Git::url(
        &cluster.base(0).unwrap(),
        &format!("{ADMINISTRATOR}/watched.git"),
    );
    source.run(&["push", "--quiet", &url, "main"]).unwrap();
    cluster.add_node().unwrap();
    let operator = cluster.operator();
    let watched = operator.cluster(&["status", "--watch"]).unwrap();
    assert!(watched.contains("node 3: "), "{watched}");
    assert!(
        watched.ends_with("done: every node has what it should\n"),
        "{watched}"
    );
    cluster.verify().unwrap();

    let address = free_address().unwrap().to_string();
    cluster.nodes[2].stop().unwrap();
    cluster.nodes[2].add_variables([(METRICS_TOKEN.0.to_owned(), METRICS_TOKEN.1.to_owned())]);
    cluster.nodes[2]
        .restart_with(&["--http", &address])
        .unwrap();
    let node = Http::new(&format!("http://{address}")).anonymous();
    let shown = operator.wait_until(PATIENCE, |_| {
        cluster.collect(false)?;
        let page = node.metrics()?;
        let of = |name: &str| metric(&page, &format!("devflow_{name}"));
        ensure!(of("members_missing_chunks")? == 0.0, "{page}");
        ensure!(
            of("members_whole_at")? == of("members_map_epoch")?,
            "{page}"
        );
        ensure!(of("collect_generation")? > 1.0, "{page}");
        ensure!(of("collect_live_chunks")? > 0.0, "{page}");
        ensure!(of("rebuild_pending")? == 0.0, "{page}");
        ensure!(
            node.send("GET", "/readyz", None)?.status == 200,
            "not ready"
        );
        Ok(())
    });
    shown.unwrap();
}

#[test]
#[ignore = "long: real processes"]
fn a_node_goes_on_with_a_renewed_certificate_of_its_own_kind_only() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(place.path(), 2, 0).unwrap();
    let (founder, node) = (Operator::with(cluster.data(0)), cluster.data(1));
    let renew = |role| {
        let invitation = place.path().join(role);
        fs::write(&invitation, founder.cluster(&["invite", role]).unwrap()).unwrap();
        let invitation = invitation.to_str().unwrap();
        Operator::with(&node).cluster(&["join", "--renew", "--invitation", invitation])
    };
    let certificate = || fs::read(node.join("identity/identity.crt")).unwrap();
    let old = certificate();
    cluster.nodes[1].stop().unwrap();
    let refused = renew("frontend").unwrap_err().to_string();
    assert!(refused.contains("is for a frontend"), "{refused}");
    assert_eq!(certificate(), old);
    renew("node").unwrap();
    assert_ne!(certificate(), old);
    cluster.nodes[1].restart().unwrap();
    cluster.wait_until_settled(PATIENCE).unwrap();
}

#[test]
#[ignore = "long: real processes"]
fn only_what_a_removed_node_left_in_the_cold_store_can_be_deleted() {
    let place = tempfile::tempdir().unwrap();
    let mut cluster = Cluster::start(place.path(), 4, 0).unwrap();
    let operator = cluster.operator();
    let status: Value =
        serde_json::from_str(&operator.cluster(&["status", "--json"]).unwrap()).unwrap();
    let store = place.path().join("cold");
    let objects = ["node-1", "node-4"].map(|node| {
        let directory = store.join(status["cluster"].as_str().unwrap()).join(node);
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join("volume"), "cold").unwrap();
        directory.join("volume")
    });
    let are_there = || objects.each_ref().map(|object| object.exists());
    let (store, data) = (store.to_str().unwrap(), cluster.data(0));
    let list = [
        "admin",
        "cold",
        store,
        "--node",
        "4",
        "--data",
        data.to_str().unwrap(),
    ];
    let delete = [&list[..], &["--delete"]].concat();

    let refused = jepsen::harness::run(None, &delete).unwrap_err().to_string();
    assert!(
        refused.contains("only what removed nodes left"),
        "{refused}"
    );
    cluster.nodes[3].kill().unwrap();
    let removed = operator.wait_until(PATIENCE, |status| {
        if status.nodes.len() == 3 {
            return Ok(());
        }
        operator.cluster(&["node", "remove", "4", "--dead"])?;
        anyhow::bail!("node 4 is in the map")
    });
    removed.unwrap();
    assert!(devflow(&list).contains("1 objects"));
    assert_eq!(are_there(), [true, true]);
    devflow(&delete);
    assert_eq!(are_there(), [true, false]);
}

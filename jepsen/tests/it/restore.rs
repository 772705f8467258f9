//! A backup of one cluster of real processes, restored into a larger one.

use std::path::Path;
use std::time::Duration;

use jepsen::clients::made_history;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Summary};
use serde_json::{Value, json};

use crate::rebuild::devflow;

const NAMES: [&str; 3] = ["one", "two", "fork"];

fn url(cluster: &Cluster, name: &str) -> String {
    let path = format!("{ADMINISTRATOR}/{name}.git");
    Git::url(&cluster.base(0).unwrap(), &path)
}

/// Every ref and object of each repository, and its row.
fn everything(cluster: &Cluster, place: &Path) -> [(Summary, [Value; 4]); 3] {
    NAMES.map(|name| {
        let clone = ["clone", "--quiet", "--mirror", &url(cluster, name), name];
        Git::at(place).run(&clone).unwrap();
        let path = format!("/api/v1/repos/{ADMINISTRATOR}/{name}");
        let row = cluster.http().unwrap().call("GET", &path, None).unwrap();
        let fields = ["id", "created_at", "private", "fork"];
        let fields = fields.map(|field| row.get(field).unwrap().clone());
        (Git::at(place.join(name)).summary().unwrap(), fields)
    })
}

#[test]
fn three_nodes_are_restored_into_five_with_all_their_copies() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let store = old.path().join("backups");
    let admin = |verb, cluster: &Cluster| {
        let data = cluster.data(0);
        let (store, data) = (store.to_str().unwrap(), data.to_str().unwrap());
        devflow(&["admin", verb, store, "--data", data]);
    };
    let cluster = Cluster::start(old.path(), 3, 1).unwrap();
    let source = made_history(&old.path().join("source"), 10).unwrap();
    for name in NAMES {
        if name == "fork" {
            let forks = format!("/api/v1/repos/{ADMINISTRATOR}/one/forks");
            let http = cluster.http().unwrap();
            http.call("POST", &forks, Some(&json!({"name": name})))
                .unwrap();
        }
        source.commit("own", name).unwrap();
        source
            .run(&["push", "--quiet", &url(&cluster, name), "main", "--tags"])
            .unwrap();
    }
    let before = everything(&cluster, old.path());
    admin("backup", &cluster);
    drop(cluster);

    let mut cluster = Cluster::start(new.path(), 5, 0).unwrap();
    admin("restore", &cluster);
    cluster
        .wait_until_verified(Duration::from_secs(90))
        .unwrap();
    cluster.add_frontend().unwrap();
    for node in &mut cluster.nodes[3..] {
        node.kill().unwrap();
    }
    assert_eq!(everything(&cluster, new.path()), before);
}

//! A backup of one cluster of real processes, restored into a larger one.

use std::iter;
use std::path::Path;
use std::time::Duration;

use jepsen::clients::made_history;
use jepsen::harness::{ADMINISTRATOR, Cluster, Git, Summary};
use serde_json::{Value, json};
use storage_node_api::dump::TableRows;
use storage_node_metadata::SqliteMachine;

use crate::rebuild::devflow;

const PATIENCE: Duration = Duration::from_secs(90);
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

/// Every row of every table, out of the files of a node that is killed for it once it has what the others have.
fn rows(cluster: &mut Cluster, node: usize) -> Vec<TableRows> {
    cluster.wait_until_settled(PATIENCE).unwrap();
    cluster.nodes[node].kill().unwrap();
    let facts = SqliteMachine::open(cluster.data(node).join("metadata")).unwrap();
    let mut dump = facts.reader().dump().unwrap();
    iter::from_fn(|| dump.next_page().unwrap()).collect()
}

#[test]
#[ignore = "long: real processes"]
fn three_nodes_are_restored_into_five_with_all_their_copies() {
    let [old, new] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let store = old.path().join("backups");
    let admin = |verb: &[&str], cluster: &Cluster| {
        let data = cluster.data(0);
        let (store, data) = (store.to_str().unwrap(), data.to_str().unwrap());
        devflow(&[&["admin"], verb, &[store, "--data", data]].concat());
    };
    let mut cluster = Cluster::start(old.path(), 3, 1).unwrap();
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
    // It would go on noting when things were last used.
    cluster.frontends[0].kill().unwrap();
    let policy = [
        "policy",
        "set",
        "everywhere",
        "--survive",
        "node",
        "--region",
        "default=3",
    ];
    cluster.operator().cluster(&policy).unwrap();
    admin(&["backup", "--encryption-key=omit"], &cluster);
    let rows_before = rows(&mut cluster, 2);
    assert!(rows_before.len() > 1, "{rows_before:?}");
    drop(cluster);

    let mut cluster = Cluster::start(new.path(), 5, 0).unwrap();
    admin(&["restore", "--policies", "--without-key"], &cluster);
    let policies = cluster.operator().cluster(&["policy", "show"]).unwrap();
    assert!(policies.contains("everywhere"), "{policies}");
    cluster.wait_until_verified(PATIENCE).unwrap();
    let mut rows_after = rows(&mut cluster, 4);
    // The restore records itself.
    rows_after.retain(|it| it.table != "restores");
    assert_eq!(rows_after, rows_before);
    cluster.add_frontend().unwrap();
    cluster.nodes[3].kill().unwrap();
    assert_eq!(everything(&cluster, new.path()), before);
}

//! A cluster that forms from a shared file and a join secret, and `cluster demo`.

use std::fs;
use std::net::{TcpListener, TcpStream};

use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process};
use platform_testkit::Request;
use rustix::process::Signal;
use serde_json::json;

use crate::support::{Sandbox, http_address, wait_for};

const SECRET: &str = "5f1c9e0b7a3d48e6b2c4d8f09a1e7b35";
const OTHER_SECRET: [(&str, &str); 1] = [(
    "DEVFLOW_CLUSTER__JOIN_SECRET",
    "5f1c9e0b7a3d48e6b2c4d8f09a1e7b36",
)];
const HEALTHY: &str = "HEALTHY: 3 of 3 nodes up";
const FRONTEND: &str = "frontend --http 127.0.0.1:0 --ssh 127.0.0.1:0";

/// Returns the first of six free ports. They lie below those that the system picks, and each test
/// has its own `lane`.
pub(crate) fn free_ports(lane: u16) -> u16 {
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    let blocks = (0..300).map(|step| ((std::process::id() + step) % 300) as u16);
    let mut starts = blocks.map(|block| 20_000 + block * 30 + lane * 6);
    starts
        .find(|first| (*first..first + 6).all(is_free))
        .unwrap()
}

/// A directory with the configuration of three nodes, which lacks the secret.
struct Cluster {
    sandbox: Sandbox,
    nodes: [String; 3],
}

impl Cluster {
    fn new(lane: u16) -> Self {
        let (sandbox, port) = (Sandbox::new(), free_ports(lane));
        let nodes = [0, 2, 4].map(|offset| format!("localhost:{}", port + offset));
        let text = format!("node.groups = 1\ncluster.nodes = {nodes:?}");
        fs::write(sandbox.root().join("cluster.toml"), text).unwrap();
        Self { sandbox, nodes }
    }

    fn node_line(&self, number: usize) -> String {
        let entry = &self.nodes[number - 1];
        format!("storage-node --config @/cluster.toml --data @/n{number} --advertise {entry}")
    }

    /// Starts a node without waiting for it.
    fn start(&self, number: usize) -> Process {
        let secret = [("DEVFLOW_CLUSTER__JOIN_SECRET", SECRET)];
        self.sandbox.start(&self.node_line(number), &secret, 0)
    }

    /// Starts a frontend whose secret is in a file as a Windows editor saves it.
    fn start_frontend(&self, name: &str) -> Process {
        let file = self.sandbox.root().join("secret");
        fs::write(&file, format!("\u{feff}{SECRET}\r\n")).unwrap();
        let config = self.sandbox.root().join("cluster.toml");
        let variables = [
            ("DEVFLOW_CLUSTER__JOIN_SECRET_FILE", file.to_str().unwrap()),
            ("DEVFLOW_CONFIG", config.to_str().unwrap()),
        ];
        let line = format!("{FRONTEND} --data @/{name}");
        self.sandbox.start(&line, &variables, 2)
    }

    fn log(&self) -> String {
        fs::read_to_string(self.sandbox.root().join("storage-node.log")).unwrap()
    }

    fn wait_for_log(&self, from: usize, text: &str) {
        wait_for(text, || self.log()[from..].contains(text).then_some(()));
    }

    fn has_joined(&self, name: &str) -> bool {
        let directory = self.sandbox.root().join(name);
        directory.join("identity/place.json").exists()
    }
}

fn wait_for_status(sandbox: &Sandbox, data: &str, expected: &str) {
    wait_for(expected, || {
        let output = sandbox.output(&format!("cluster status --data @/{data}"), &[]);
        output.stdout.starts_with(expected.as_bytes()).then_some(())
    });
}

async fn create_repository(frontend: &Process) {
    let request = Request::new("POST", "/api/v1/user/repos").basic(ADMINISTRATOR, PASSWORD);
    let request = request.json(&json!({"name": "kept", "auto_init": true}));
    let response = request.send(http_address(frontend)).await;
    assert_eq!(response.status, 201, "{}", response.text());
}

async fn assert_repository_exists(frontend: &Process) {
    let path = format!("/api/v1/repos/{ADMINISTRATOR}/kept/raw/README.md");
    let request = Request::get(&path).basic(ADMINISTRATOR, PASSWORD);
    let response = request.send(http_address(frontend)).await;
    assert!(response.status == 200 && response.text().contains("kept"));
}

#[tokio::test]
async fn a_cluster_forms_once_and_a_first_node_that_lost_its_disk_joins_it() {
    let cluster = Cluster::new(0);
    let sandbox = &cluster.sandbox;
    let [mut n3, mut n2, mut n1] = [3, 2, 1].map(|number| cluster.start(number));
    for (node, name) in [(&mut n1, "n1"), (&mut n2, "n2")] {
        wait_for(name, || cluster.has_joined(name).then_some(()));
        node.kill().unwrap();
        node.restart().unwrap();
    }
    wait_for_status(sandbox, "n3", HEALTHY);
    create_repository(&cluster.start_frontend("f1")).await;
    wait_for_status(sandbox, "n3", HEALTHY);

    n1.kill().unwrap();
    assert_repository_exists(&cluster.start_frontend("f2")).await;
    let keys = sandbox.run("admin secrets status --data @/f2");
    assert!(keys.contains("current") && !keys.contains("MISSING"));
    let error = sandbox.fail("admin secrets new-key --data @/f2", &[]);
    assert!(error.contains("set secrets.key_file"), "{error}");

    n2.kill().unwrap();
    n3.kill().unwrap();
    fs::remove_dir_all(sandbox.root().join("n1")).unwrap();
    let from = cluster.log().len();
    n1.restart().unwrap();
    cluster.wait_for_log(from, &format!("{} is unreachable", cluster.nodes[2]));
    assert!(!cluster.has_joined("n1"));
    n2.restart().unwrap();
    n3.restart().unwrap();
    wait_for("the replacement", || {
        let output = sandbox.output("cluster node replace 1 --by 4 --data @/n2", &[]);
        output.status.success().then_some(())
    });
    wait_for_status(sandbox, "n1", HEALTHY);
    assert_repository_exists(&cluster.start_frontend("f1")).await;
    assert!(!cluster.log()[from..].contains("creating the cluster"));
    assert!(!cluster.log().contains(SECRET));
}

#[tokio::test]
async fn a_backup_is_restored_into_a_new_cluster_from_its_configuration() {
    let cluster = Cluster::new(3);
    let sandbox = &cluster.sandbox;
    let mut nodes = [1, 2, 3].map(|number| cluster.start(number));
    wait_for_status(sandbox, "n1", HEALTHY);
    create_repository(&cluster.start_frontend("f1")).await;
    sandbox.run("admin backup @/backups --data @/f1 --encryption-key omit");
    for (node, name) in nodes.iter_mut().zip(["n1", "n2", "n3"]) {
        node.kill().unwrap();
        fs::remove_dir_all(sandbox.root().join(name)).unwrap();
    }
    let _nodes = [1, 2, 3].map(|number| cluster.start(number));
    wait_for_status(sandbox, "n1", HEALTHY);

    let restore = "admin restore @/backups --config @/cluster.toml --data @/f2";
    let output = sandbox.output(restore, &[("DEVFLOW_CLUSTER__JOIN_SECRET", SECRET)]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{output:?}");
    assert!(text.contains("already have the encryption key"), "{text}");
    assert_repository_exists(&cluster.start_frontend("f3")).await;
}

#[test]
fn a_syntax_error_does_not_print_the_secret() {
    let sandbox = Sandbox::new();
    let text = format!("# Wörter\r\n[cluster]\r\njoin_secret = {SECRET}\r\n");
    fs::write(sandbox.root().join("cluster.toml"), text).unwrap();
    let error = sandbox.fail("storage-node --config @/cluster.toml --data @/n1", &[]);
    assert!(error.contains("line 3"), "{error}");
    assert!(!error.contains(&SECRET[..8]), "{error}");
}

#[test]
fn nodes_with_another_secret_or_list_form_nothing_and_name_the_cause() {
    let cluster = Cluster::new(1);
    let [first, second, third] = &cluster.nodes;
    let mut n1 = cluster.start(1);
    let _n2 = (cluster.sandbox).start(&cluster.node_line(2), &OTHER_SECRET, 0);
    let reversed = format!("{third},{second},{first}");
    let variables = [
        ("DEVFLOW_CLUSTER__JOIN_SECRET", SECRET),
        ("DEVFLOW_CLUSTER__NODES", &reversed),
    ];
    let _n3 = cluster.sandbox.start(&cluster.node_line(3), &variables, 0);
    let cause =
        format!("{second} has a different join secret; {third} has a different cluster.nodes");
    cluster.wait_for_log(0, &cause);
    assert!(!["n1", "n2", "n3"].iter().any(|it| cluster.has_joined(it)));
    n1.stop().unwrap();
}

#[test]
fn wrong_secrets_and_foreign_directories_are_refused() {
    let cluster = Cluster::new(2);
    let sandbox = &cluster.sandbox;
    let text = format!("cluster.nodes = [{:?}]", cluster.nodes[0]);
    fs::write(sandbox.root().join("cluster.toml"), text).unwrap();
    let secret = |text| [("DEVFLOW_CLUSTER__JOIN_SECRET", text)];
    let mut node = sandbox.start(&cluster.node_line(1), &secret(SECRET), 2);
    let frontend = |data: &str| format!("{FRONTEND} --config @/cluster.toml --data @/{data}");
    let refuse = |line: &str, variables: &[(&str, &str)], expected: &str| {
        let error = sandbox.fail(line, variables);
        assert!(error.contains(expected), "{error}");
        assert!(!error.contains("5f1c9e"), "{error}");
    };
    let repeated = "ab".repeat(20);
    refuse(&frontend("f"), &[], "set cluster.join_secret_file");
    refuse(&frontend("f"), &secret(&SECRET[..31]), "shorter than 32");
    refuse(&frontend("f"), &secret(&repeated), "not random");
    refuse(&frontend("f"), &OTHER_SECRET, "the join secret is wrong");
    refuse("serve --config @/cluster.toml --data @/s", &[], "[cluster]");

    let invite = "cluster invite frontend --data @/n1 --out @/invitation";
    refuse(invite, &OTHER_SECRET, "is not the one with which");
    assert!(sandbox.output(invite, &secret(SECRET)).status.success());
    sandbox.run("cluster join --data @/invited --invitation @/invitation");
    wait_for_status(sandbox, "invited", "AT RISK: 1 of 1 nodes up");
    refuse(&frontend("invited"), &secret(SECRET), "remove [cluster]");

    node.stop().unwrap();
    refuse(&cluster.node_line(1), &OTHER_SECRET, "is not the one with");
    refuse(&frontend("n1"), &secret(SECRET), "belongs to a node");
}

#[tokio::test]
async fn the_demo_keeps_its_data_and_leaves_no_process() {
    let (sandbox, port) = (Sandbox::new(), free_ports(3));
    let line = format!("cluster demo --data @/demo --http-port 0 --ssh-port 0 --node-port {port}");
    let mut demo = sandbox.start(&line, &[], 5);
    wait_for_status(&sandbox, "demo/n1", HEALTHY);
    create_repository(&demo).await;
    let frontend = http_address(&demo);
    demo.signal(Signal::INT).unwrap();
    wait_for("the demo's end", || demo.has_ended().then_some(()));
    let is_closed = |port: u16| TcpStream::connect(("127.0.0.1", port)).is_err();
    assert!((port..port + 6).all(is_closed) && is_closed(frontend.port()));

    let error = sandbox.fail("cluster demo --data @/demo --node-port 1", &[]);
    assert!(error.contains("another --node-port"), "{error}");
    let error = sandbox.fail("cluster demo --data @/", &[]);
    assert!(error.contains("holds no demo"), "{error}");

    let mut demo = sandbox.start(&line, &[], 5);
    assert_repository_exists(&demo).await;
    demo.kill().unwrap();
    wait_for("the nodes' end", || {
        (port..port + 6).all(is_closed).then_some(())
    });
}

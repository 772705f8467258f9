//! A process's settings, its certificate and the cluster map must agree about where it is.

use jepsen::harness::free_address;

use crate::formation::free_ports;
use crate::support::{Sandbox, wait_for};

const NODE: &str = "storage-node --data @/n1";
const FRONTEND: &str = "frontend --data @/f1 --http 127.0.0.1:0 --ssh 127.0.0.1:0";
const REGION: &str = "DEVFLOW_NODE__REGION";
const FRONTEND_REGION: &str = "DEVFLOW_STORAGE__REGION";

fn addresses() -> String {
    let (control, bulk) = (free_address().unwrap(), free_address().unwrap());
    format!("--listen {control} --bulk {bulk}")
}

fn wait_for_output(sandbox: &Sandbox, command: &str, text: &str) {
    wait_for(text, || {
        let output = sandbox.output(&format!("cluster {command} --data @/n1"), &[]);
        String::from_utf8_lossy(&output.stdout)
            .contains(text)
            .then_some(())
    });
}

#[track_caller]
fn assert_refused(sandbox: &Sandbox, line: &str, variable: (&str, &str), remedy: &str) {
    let error = sandbox.fail(line, &[variable]);
    assert!(error.contains(remedy), "{error}");
}

#[test]
fn a_node_moves_only_together_with_its_certificate_and_the_map() {
    let sandbox = Sandbox::new();
    let init = format!("cluster init --data @/n1 {}", addresses());
    assert!(sandbox.output(&init, &[(REGION, "eu")]).status.success());
    let mut node = sandbox.start(NODE, &[], 2);
    wait_for_output(&sandbox, "status", "region eu, zone default");
    let doctor = sandbox.output("doctor --data @/n1", &[(REGION, "us")]);
    assert!(!doctor.status.success());
    assert!(String::from_utf8_lossy(&doctor.stdout).contains("node set 1 --region us"));
    node.stop().unwrap();

    for (variable, remedy) in [
        ((REGION, "us"), "node set 1 --region us"),
        (("DEVFLOW_NODE__ZONE", "b"), "node set 1 --zone b"),
        (("DEVFLOW_NODE__CAPACITY", "2"), "node set 1 --capacity 2"),
    ] {
        assert_refused(&sandbox, NODE, variable, remedy);
    }

    node.restart().unwrap();
    sandbox.run("cluster node set 1 --region us --data @/n1");
    wait_for_output(
        &sandbox,
        "status",
        "DEGRADED: 1 of 1 nodes up; the certificate of node 1 names eu",
    );
    node.stop().unwrap();
    assert_refused(&sandbox, NODE, (REGION, "us"), "invite node --region us");
    let renew = "cluster join --renew --data @/n1 --invitation @/invitation";
    sandbox.run("cluster invite node --data @/n1 --out @/invitation");
    assert!(sandbox.fail(renew, &[]).contains("create it with --region"));
    sandbox.run("cluster invite node --region us --data @/n1 --out @/invitation");
    sandbox.run(renew);
    let _node = sandbox.start(NODE, &[(REGION, "us")], 2);
    wait_for_output(&sandbox, "status", "AT RISK: 1 of 1 nodes up; WARNING");
}

#[test]
fn invited_processes_are_in_the_region_of_their_certificates() {
    let sandbox = Sandbox::new();
    sandbox.run(&format!("cluster init --data @/n1 {}", addresses()));
    let _first = sandbox.start(NODE, &[], 2);
    for (role, data) in [("node", "n2"), ("frontend", "f1")] {
        sandbox.run(&format!(
            "cluster invite {role} --region ap --data @/n1 --out @/invitation"
        ));
        sandbox.run(&format!(
            "cluster join --data @/{data} --invitation @/invitation {}",
            addresses()
        ));
    }
    let second = "storage-node --data @/n2";
    assert_refused(&sandbox, second, (REGION, "eu"), "invite node --region eu");
    assert_refused(
        &sandbox,
        FRONTEND,
        (FRONTEND_REGION, "eu"),
        "invite frontend --region eu",
    );
    let _second = sandbox.start(second, &[], 2);
    wait_for_output(&sandbox, "status", "region ap, zone default");
}

#[test]
fn a_frontends_settings_do_not_undo_a_confinement() {
    let sandbox = Sandbox::new();
    let port = free_ports(4);
    let config =
        format!("node.groups = 1\nnode.region = 'eu'\ncluster.nodes = ['localhost:{port}']");
    std::fs::write(sandbox.root().join("cluster.toml"), config).unwrap();
    let secret = (
        "DEVFLOW_CLUSTER__JOIN_SECRET",
        "5f1c9e0b7a3d48e6b2c4d8f09a1e7b35",
    );
    let node = format!("{NODE} --config @/cluster.toml --advertise localhost:{port}");
    let _node = sandbox.start(&node, &[secret], 2);
    wait_for_output(&sandbox, "status", "region eu");
    let invite =
        "cluster invite node --region eu --data @/n1 --config @/cluster.toml --out @/invitation";
    assert!(sandbox.output(invite, &[secret]).status.success());
    sandbox.run(&format!(
        "cluster join --data @/n2 --invitation @/invitation {}",
        addresses()
    ));
    let _other = sandbox.start("storage-node --data @/n2", &[], 2);
    wait_for_output(&sandbox, "status", "2 of 2 nodes up");
    sandbox.run("cluster policy set eu-only --survive node --region eu=2 --data @/n1");
    sandbox.run("cluster policy assign 7 eu-only --data @/n1");

    let frontend = format!("{FRONTEND} --config @/cluster.toml");
    let variables = [
        secret,
        (FRONTEND_REGION, "us"),
        ("DEVFLOW_FRONTEND__DOMAINS", "{acme=7}"),
    ];
    let mut first = sandbox.start(&frontend, &variables, 2);
    wait_for_output(&sandbox, "residency show", "owner acme: domain 7");
    first.stop().unwrap();
    let error = sandbox.fail(&frontend, &[secret, (FRONTEND_REGION, "eu")]);
    assert!(error.contains("empty data directory"), "{error}");
    let _second = sandbox.start(&frontend, &[secret], 2);
    let identity =
        storage_node_client::identity::Identity::load(&sandbox.root().join("f1/identity"));
    assert_eq!(identity.unwrap().peer().regions, ["us"]);
}

#[test]
fn a_single_server_takes_its_location_from_its_settings() {
    let sandbox = Sandbox::new();
    let serve = "serve --data @/n1 --http 127.0.0.1:0 --ssh 127.0.0.1:0";
    sandbox.start(serve, &[], 2).stop().unwrap();
    sandbox
        .start(serve, &[("DEVFLOW_NODE__ZONE", "b")], 2)
        .stop()
        .unwrap();
    let init = format!("cluster init --from-serve --data @/n1 {}", addresses());
    assert!(sandbox.output(&init, &[(REGION, "eu")]).status.success());
    let _node = sandbox.start(NODE, &[], 2);
    wait_for_output(&sandbox, "status", "region eu, zone b");
}

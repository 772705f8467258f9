//! A cluster that is set up with host names.

use std::time::Duration;

use jepsen::harness::free_address;
use serde_json::Value;

use crate::support::{Sandbox, http_address, scrape};

fn free_port() -> u16 {
    free_address().unwrap().port()
}

/// Polls `cluster status` until its first line is the expected one, and returns the whole output.
fn wait_for_verdict(sandbox: &Sandbox, expected: &str) -> String {
    let mut text = String::new();
    for _ in 0..600 {
        let output = sandbox.output("cluster status --data @/n1", &[]);
        text = String::from_utf8(output.stdout).unwrap();
        if text.lines().next() == Some(expected) {
            return text;
        }
        std::thread::sleep(Duration::from_millis(200));
    }
    panic!("expected {expected:?}, found:\n{text}");
}

#[test]
fn addresses_that_others_cannot_reach_are_refused() {
    let sandbox = Sandbox::new();
    for (flags, expected) in [
        ("--listen :7000", "--advertise HOST"),
        ("--bulk no..host:7001", "cannot resolve the host"),
        ("--advertise host:7000", "not a host name"),
    ] {
        let error = sandbox.fail(&format!("cluster init --data @/n1 {flags}"), &[]);
        assert!(error.contains(expected), "{error}");
    }
    assert!(!sandbox.root().join("n1").exists());
}

#[tokio::test]
async fn nodes_are_known_by_name_and_the_verdict_follows_their_number() {
    let sandbox = Sandbox::new();
    let (first, bulk) = (free_port(), free_port());
    sandbox.run(&format!(
        "cluster init --data @/n1 --listen localhost:{first} --bulk localhost:{bulk}"
    ));
    let token = [("DEVFLOW_METRICS__TOKEN", "secret")];
    let n1 = sandbox.start("storage-node --data @/n1 --http localhost:0", &token, 3);
    assert_eq!(scrape(http_address(&n1), ["", "secret"]).await, [401, 200]);
    wait_for_verdict(
        &sandbox,
        "AT RISK: 1 of 1 nodes up; WARNING: no node may be lost",
    );

    let join = |name: &str, flags: &str, listeners| {
        sandbox.run("cluster invite node --data @/n1 --out @/invitation");
        sandbox.run(&format!(
            "cluster join --data @/{name} --invitation @/invitation --listen 127.0.0.1:0 \
             --bulk 127.0.0.1:0 --advertise localhost"
        ));
        sandbox.start(
            &format!("storage-node --data @/{name}{flags}"),
            &[],
            listeners,
        )
    };
    let own = free_address().unwrap();
    let n2 = join("n2", &format!(" --http localhost:0 --metrics {own}"), 4);
    assert_eq!(scrape(own, ["", "secret"]).await, [401, 401]);
    assert_eq!(scrape(http_address(&n2), [""]).await, [404]);
    let n3 = join("n3", "", 2);
    let text = wait_for_verdict(
        &sandbox,
        "HEALTHY: 3 of 3 nodes up; any one node may be lost",
    );
    assert!(
        text.contains(&format!("node 1  localhost:{first} ")),
        "{text}"
    );
    assert!(text.contains("node 3  localhost:"), "{text}");

    drop(n3);
    let degraded = "DEGRADED: 2 of 3 nodes up; node 3 is down; WARNING: no node may be lost";
    wait_for_verdict(&sandbox, degraded);
    let status: Value =
        serde_json::from_str(&sandbox.run("cluster status --json --data @/n1")).unwrap();
    assert_eq!(status["verdict"], "degraded");
    assert_eq!(status["critical_nodes"], serde_json::json!([1, 2]));
    let groups = status["nodes"][0]["groups"].as_array().unwrap();
    assert!(groups.len() > 2 && groups.iter().all(|group| group["state_hash"].is_string()));
}

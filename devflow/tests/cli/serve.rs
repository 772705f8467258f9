//! `devflow serve` as operators run it.

use std::process::Command;

use jepsen::harness::{ADMINISTRATOR, PASSWORD, free_address};
use platform_testkit::Request;
use serde_json::json;

use crate::support::{Sandbox, http_address, scrape};

const SERVE: &str = "serve --data @/data --http localhost:0 --ssh localhost:0";

#[test]
fn it_starts_in_a_pod_logs_plain_text_and_stops_cleanly_on_an_immediate_sigterm() {
    let sandbox = Sandbox::new();
    let variables = [
        ("DEVFLOW_PORT", "tcp://10.0.0.11:3000"),
        ("DEVFLOW_SERVICE_HOST", "10.0.0.11"),
        ("DEVFLOW_SSH_PORT", "22"),
    ];
    let mut server = sandbox.start(SERVE, &variables, 1);
    server.stop().unwrap();
    assert!(http_address(&server).ip().is_loopback());
    let log = std::fs::read_to_string(server.log()).unwrap();
    assert!(log.contains("DEVFLOW_SSH_PORT is not a setting"), "{log}");
    assert!(
        log.contains("shutting down") && !log.contains('\x1b'),
        "{log}"
    );
}

#[test]
fn bad_settings_stop_the_start_and_name_the_cause() {
    let sandbox = Sandbox::new();
    for (name, value, expected) in [
        ("DEVFLOW_LOG__LEVEL", "verbose", "warn, info, debug"),
        ("DEVFLOW_METRICS__TOKEN", "", "the metrics token must be"),
        ("DEVFLOW_METRICS__TOKEN_FILE", "/nowhere", "read /nowhere"),
        // An empty label fails without a DNS query.
        ("DEVFLOW_METRICS__ADDRESS", "no..host:0", "cannot resolve"),
    ] {
        let error = sandbox.fail(SERVE, &[(name, value)]);
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test]
async fn metrics_take_a_token_and_can_move_to_their_own_address() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[("DEVFLOW_METRICS__TOKEN", "0123")], 2);
    let statuses = scrape(http_address(&server), ["", "123", "0123"]).await;
    assert_eq!(statuses, [401, 401, 200]);
    let ready = Request::get("/readyz").send(http_address(&server)).await;
    assert_eq!(ready.status, 200);
    drop(server);

    let (file, own) = (sandbox.root().join("token"), free_address().unwrap());
    std::fs::write(&file, "\u{feff}secret\r\n").unwrap();
    let variables = [("DEVFLOW_METRICS__TOKEN_FILE", file.to_str().unwrap())];
    let server = sandbox.start(&format!("{SERVE} --metrics {own}"), &variables, 3);
    assert_eq!(scrape(own, ["", "secret"]).await, [401, 200]);
    let administrator = jepsen::harness::Http::new(&format!("http://{own}"));
    assert!(administrator.metrics().unwrap().contains("devflow_"));
    assert_eq!(
        scrape(http_address(&server), ["", "secret"]).await,
        [404, 404]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn outside_queries_of_the_database_do_not_disturb_a_server_under_load() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 2);
    let (address, database) = (
        http_address(&server),
        sandbox.root().join("data/metadata/state-1.db"),
    );
    let count_repositories = || {
        let script = "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); \
                      print(c.execute('SELECT count(*) FROM repositories').fetchone()[0]); c.close()";
        let mut python = Command::new("python3");
        let output = python.args(["-c", script]).arg(&database).output().ok()?;
        assert!(output.status.success(), "{output:?}");
        assert!(database.with_extension("db-wal").exists());
        Some(String::from_utf8(output.stdout).unwrap())
    };
    if count_repositories().is_none() {
        return println!("SKIPPED: python3 is not installed");
    }
    let request = Request::new("POST", &format!("/api/v1/users/{ADMINISTRATOR}/tokens"));
    let request = request.basic(ADMINISTRATOR, PASSWORD);
    let request = request.json(&json!({"name": "load", "scopes": ["all"]}));
    let token = request.send(address).await.json()["sha1"]
        .as_str()
        .unwrap()
        .to_owned();
    let clients = (0..16).map(|client| {
        let token = token.clone();
        tokio::spawn(async move {
            for round in 0..4 {
                let create = Request::new("POST", "/api/v1/user/repos").token(&token);
                let create = create.json(&json!({"name": format!("r{client}-{round}")}));
                assert_eq!(create.send(address).await.status, 201);
                let list = Request::get("/api/v1/user/repos").token(&token);
                assert_eq!(list.send(address).await.status, 200);
            }
        })
    });
    let clients: Vec<_> = clients.collect();
    while !clients.iter().all(tokio::task::JoinHandle::is_finished) {
        count_repositories().unwrap();
    }
    for client in clients {
        client.await.unwrap();
    }
    assert_eq!(count_repositories().unwrap().trim(), "64");
}

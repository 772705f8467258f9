//! The copy of the graph in Neo4j. One scenario runs against a fake and against a real server.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::{Arc, Mutex};

use axum::Json;
use axum::routing::post;
use frontend_home::ActivityModule;
use http::{HeaderMap, Method, StatusCode, header};
use platform_outbound::{HttpClient, HttpRequest, OutboundConfig};
use platform_testkit::api;
use review_dependencies::Neo4jModule;
use review_testkit::Harness;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader};

use crate::review_dependencies::wait_until;

const PASSWORD: &str = "a test password";
const CREDENTIALS: &str = "Basic bmVvNGo6YSB0ZXN0IHBhc3N3b3Jk";
/// A directory whose name would change a statement that it was spliced into.
const DIRECTORY: &str = "it's\"}) DETACH DELETE r $id";

fn http() -> HttpClient {
    let allow = "127.0.0.1/32".parse().unwrap();
    HttpClient::new(&OutboundConfig {
        allow,
        ..OutboundConfig::default()
    })
    .unwrap()
}

async fn start(url: &str) -> Harness {
    let config = json!({ "url": url, "password": PASSWORD, "schedule": "@every 1s" });
    let config = serde_json::from_value(config).unwrap();
    Box::pin(Harness::start(move |findings, _| {
        let module = Neo4jModule::new(&findings.state, &config, http())
            .unwrap()
            .unwrap();
        (
            Vec::new(),
            vec![
                Box::new(ActivityModule::new(&findings.state)),
                Box::new(module),
            ],
        )
    }))
    .await
}

/// Returns a lockfile in which the project requires `web`, which requires one of the others.
fn lockfile(required: &str, others: impl IntoIterator<Item: AsRef<str>>) -> String {
    let web = json!({ "version": "1.0.0", "dependencies": { required: "*" } });
    let mut packages = json!({ "": { "dependencies": { "web": "*" } }, "node_modules/web": web });
    for name in others {
        packages[format!("node_modules/{}", name.as_ref())] = json!({ "version": "2.0.0" });
    }
    json!({ "lockfileVersion": 3, "packages": packages }).to_string()
}

/// Pushes, forks, renames and deletes. `observe` describes each dependency of the repositories that are in sync.
async fn follow_changes(harness: &Harness, observe: impl AsyncFn() -> Vec<String>) {
    let path = format!("{DIRECTORY}/package-lock.json");
    let expect = async |repositories: &[&str], lines: &[&str]| {
        let of = |name| {
            lines
                .iter()
                .map(move |line| format!("{name}|{DIRECTORY}/package-lock.json|pkg:npm/{line}"))
        };
        let expected = Vec::from_iter(repositories.iter().flat_map(of));
        wait_until(harness, async || observe().await == expected).await;
    };
    // This takes more than one transaction to write, and to remove.
    let many = (0..1100)
        .map(|number| format!("extra{number}"))
        .chain(["log".to_owned()]);
    harness
        .commit("main", &[(&path, &lockfile("log", many))])
        .await;
    wait_until(harness, async || observe().await.len() == 1102).await;
    harness
        .commit("main", &[(&path, &lockfile("json", ["json", "log"]))])
        .await;
    let graph = [
        "json@2.0.0|false|",
        "log@2.0.0|false|",
        "web@1.0.0|true|json",
    ];
    expect(&["alice/project"], &graph).await;

    harness.fork("bob").await;
    harness
        .send("alice", "PATCH ", json!({ "name": "renamed" }), 200)
        .await;
    expect(&["alice/renamed", "bob/project"], &graph).await;
    api::call(&harness.forge, "alice", "DELETE /repos/alice/renamed", 204).await;
    expect(&["bob/project"], &graph).await;
}

/// Imitates the effect of the module's statements, which it recognises by their parameters.
#[derive(Default)]
struct Fake {
    repositories: BTreeMap<i64, Value>,
    /// The repository, the digest and the content of each dependency, by its key.
    nodes: BTreeMap<String, (i64, Value, Value)>,
    /// The number of writes of dependencies that are still to fail.
    failures: u32,
}

impl Fake {
    fn execute(&mut self, statement: &str, parameters: &Value) -> Value {
        assert!(
            !statement.contains("it's") && !statement.contains("project"),
            "{statement}"
        );
        let (id, digest) = (
            parameters["id"].as_i64().unwrap_or(0),
            &parameters["digest"],
        );
        let mut rows = Vec::new();
        if let Some(after) = parameters["after"].as_i64() {
            rows.extend(
                self.repositories
                    .range(after + 1..)
                    .map(|(id, it)| json!([id, it["revision"]])),
            );
        } else if let Some(properties) = parameters["properties"].as_object() {
            let repository = self.repositories.entry(id).or_insert(json!({}));
            repository
                .as_object_mut()
                .unwrap()
                .extend(properties.clone());
        } else if let Some(nodes) = parameters["nodes"].as_array() {
            if let Some(left) = self.failures.checked_sub(1) {
                self.failures = left;
                let error = json!({ "code": "Neo.TransientError.Transaction.DeadlockDetected", "message": "" });
                return json!({ "data": { "values": [] }, "errors": [error] });
            }
            for node in nodes {
                self.nodes
                    .insert(node["key"].to_string(), (id, digest.clone(), node.clone()));
            }
        } else if let Some(limit) = parameters["limit"].as_u64() {
            let old = self
                .nodes
                .extract_if(.., |_, node| node.0 == id && node.1 != *digest);
            rows.push(json!([old.take(limit as usize).count()]));
        } else if statement.contains("DELETE") {
            self.repositories.remove(&id);
        } else {
            rows.extend(
                self.repositories
                    .get(&id)
                    .map(|it| json!([it["commit"], it["digest"]])),
            );
        }
        json!({ "data": { "values": rows } })
    }

    fn describe(&self) -> Vec<String> {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let lines = self.nodes.values().filter_map(|(id, _, node)| {
            let repository = Some(&self.repositories[id]).filter(|it| !it["revision"].is_null())?;
            let keys = node["requires"].as_array().unwrap().iter();
            let required =
                String::from_iter(keys.map(|key| text(&self.nodes[&key.to_string()].2["name"])));
            let names = [&repository["name"], &node["manifest"], &node["purl"]].map(text);
            Some(format!("{}|{}|{required}", names.join("|"), node["direct"]))
        });
        let mut lines = Vec::from_iter(lines);
        lines.sort();
        lines
    }
}

#[tokio::test]
async fn a_fake_follows_changes_despite_a_failure_and_a_loss_of_its_data() {
    let fake = Arc::new(Mutex::new(Fake {
        failures: 1,
        ..Fake::default()
    }));
    let shared = Arc::clone(&fake);
    let handler = async move |headers: HeaderMap, Json(body): Json<Value>| {
        assert_eq!(headers[header::AUTHORIZATION], CREDENTIALS);
        let outcome = shared
            .lock()
            .unwrap()
            .execute(body["statement"].as_str().unwrap(), &body["parameters"]);
        (StatusCode::ACCEPTED, Json(outcome))
    };
    let router = axum::Router::new().route("/graph/db/neo4j/query/v2", post(handler));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/graph/", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    let harness = start(&url).await;
    Box::pin(follow_changes(&harness, async || {
        fake.lock().unwrap().describe()
    }))
    .await;
    wait_until(&harness, async || {
        fake.lock().unwrap().repositories.len() == 1
    })
    .await;

    let before = std::mem::take(&mut *fake.lock().unwrap());
    assert_eq!((before.failures, before.nodes.len()), (0, 3));
    wait_until(&harness, async || {
        fake.lock().unwrap().describe() == before.describe()
    })
    .await;

    let module = |config| {
        Neo4jModule::new(
            &harness.findings.state,
            &serde_json::from_value(config).unwrap(),
            http(),
        )
    };
    assert!(module(json!({})).unwrap().is_none());
    for (config, setting) in [
        (json!({ "url": url.replace("http", "bolt") }), "neo4j.url"),
        (
            json!({ "url": url.replace("//", "//neo4j:secret@") }),
            "neo4j.url",
        ),
        (
            json!({ "url": url, "database": "../system" }),
            "neo4j.database",
        ),
    ] {
        let error = module(config).unwrap_err();
        assert!(
            error.starts_with(setting) && !error.contains("secret"),
            "{error}"
        );
    }
}

/// Runs a statement on a real server, and returns the first value of each row.
async fn query(url: &str, statement: &str) -> Vec<Value> {
    let mut request = HttpRequest::new(
        Method::POST,
        format!("{url}db/neo4j/query/v2").parse().unwrap(),
    );
    request
        .headers
        .insert(header::AUTHORIZATION, CREDENTIALS.parse().unwrap());
    request
        .headers
        .insert(header::CONTENT_TYPE, "application/json".parse().unwrap());
    request.body = json!({ "statement": statement }).to_string().into();
    request.timeout = Some(std::time::Duration::from_secs(300));
    let body = http().send(request).await.unwrap().bytes().await.unwrap();
    let body: Value = serde_json::from_slice(&body).unwrap();
    let rows = body["data"]["values"]
        .as_array()
        .unwrap_or_else(|| panic!("{body}"));
    rows.iter().map(|row| row[0].clone()).collect()
}

#[tokio::test]
#[ignore = "long: needs Java and Neo4j; run `./dev clients neo4j`"]
async fn a_real_server_follows_changes() {
    const DESCRIBE: &str = "MATCH (r:DevFlowRepository)-[:HAS_DEPENDENCY]->(d)-[:RESOLVES_TO]->(p) \
        WHERE r.revision IS NOT NULL \
        RETURN r.name + '|' + d.manifest + '|' + p.purl + '|' + toString(d.direct) + '|' + \
        reduce(text = '', name IN [(d)-[:REQUIRES]->()-[:RESOLVES_TO]->(q) | q.name] | text + name) AS line \
        ORDER BY line";
    let Some(libraries) = std::env::var_os("NEO4J_LIBRARIES") else {
        return println!("SKIPPED: NEO4J_LIBRARIES is not set");
    };
    let (directory, source) = (
        tempfile::tempdir().unwrap(),
        std::fs::canonicalize("../dependencies/tests/neo4j/Server.java").unwrap(),
    );
    let mut server = tokio::process::Command::new("java");
    server
        .args(["-Xmx1g", "-cp", &format!("{}/*", libraries.display())])
        .arg(source)
        .arg(PASSWORD);
    server
        .current_dir(&directory)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped());
    let mut server = server.kill_on_drop(true).spawn().unwrap();
    let mut lines = BufReader::new(server.stdout.take().unwrap()).lines();
    let url = loop {
        let line = lines
            .next_line()
            .await
            .unwrap()
            .expect("Neo4j ended before it listened");
        if let Some(url) = line.strip_prefix("listening on ") {
            break url.replace("localhost", "127.0.0.1");
        }
    };
    query(&url, "CREATE (:Package {name: 'of another application'})").await;
    let harness = start(&url).await;
    let describe = async || serde_json::from_value(query(&url, DESCRIBE).await.into()).unwrap();
    Box::pin(follow_changes(&harness, describe)).await;
    let labels = "MATCH (n) WITH labels(n)[0] AS label, count(*) AS nodes RETURN label + ' ' + nodes ORDER BY label";
    let remaining = [
        "DevFlowDependency 3",
        "DevFlowPackage 3",
        "DevFlowRepository 1",
        "Package 1",
    ];
    wait_until(&harness, async || query(&url, labels).await == remaining).await;

    let manual = include_str!("../../../../docs/scanning/neo4j.md");
    let example = manual
        .split("```cypher")
        .nth(1)
        .unwrap()
        .split("```")
        .next()
        .unwrap();
    assert_eq!(
        query(&url, &example.replace("'lodash'", "'json'")).await,
        ["bob/project"]
    );
    api::call(&harness.forge, "bob", "DELETE /repos/bob/project", 204).await;
    wait_until(&harness, async || {
        query(&url, labels).await == ["Package 1"]
    })
    .await;
}

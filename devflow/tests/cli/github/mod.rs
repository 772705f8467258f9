//! Scripts against GitHub's API on the whole server. Every accepted input is read back, and every advertised URL is followed.
//!
//! A line is `REQUEST => CHECK; CHECK`. A request is `[USER] METHOD PATH [JSON]`, `graphql QUERY`, `event NAME`, which waits
//! for a delivery, or `devflow ARGUMENTS`. After `until`, it is repeated. A check is a status, `/pointer=TEXT`, `/pointer as $name`,
//! or a text that the response has, or after `!` lacks. `file NAME TEXT` writes a file.

mod graph;
mod links;

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::net::SocketAddr;
use std::time::Duration;

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_postgres::testing::TestServer;
use platform_testkit::Request;
use serde_json::{Value, json};

use crate::support::{Sandbox, http_address};

/// The address by which the test client names the server.
const ORIGIN: &str = "http://forge.example";

struct Site {
    sandbox: Sandbox,
    address: SocketAddr,
    variables: BTreeMap<String, String>,
    /// The payloads of the hook `$hook`, each with its event.
    deliveries: BTreeMap<String, (String, Value)>,
    /// The URLs that responses have advertised, and that have not been followed.
    links: BTreeSet<String>,
    faults: Vec<String>,
}

fn text(value: &Value) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

#[expect(clippy::disallowed_methods, reason = "`./dev` sets these variables")]
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Saves a response or a payload for `./dev clients github-schema`.
fn record(file: &str, entry: &Value) {
    if let Some(directory) = variable("GITHUB_API_RECORD") {
        let mut file = std::fs::File::options()
            .create(true)
            .append(true)
            .open(format!("{directory}/{file}"))
            .unwrap();
        file.write_all(format!("{entry}\n").as_bytes()).unwrap();
    }
}

impl Site {
    async fn send(&self, user: &str, method: &str, path: &str, body: &str) -> (u16, Value) {
        let path = path.trim_start_matches(ORIGIN);
        let path = if path.starts_with("/api/") {
            path.to_owned()
        } else {
            format!("/api/v3{path}")
        };
        let request = Request::new(method, &path).body("application/json", body);
        let response = match self.variables.get(&format!("${user}")) {
            _ if user == "nobody" => request,
            Some(token) => request.token(token),
            None => request.basic(ADMINISTRATOR, PASSWORD),
        }
        .send(self.address)
        .await;
        let json = serde_json::from_slice::<Value>(&response.body).ok();
        if let Some(route) = response.header("x-devflow-route") {
            let (route, request) = (format!("{method} {route}"), format!("{method} {path}"));
            record(
                "server.jsonl",
                &json!({ "route": route, "request": request, "status": response.status, "type": response.header("content-type"), "body": json }),
            );
        }
        (response.status, json.unwrap_or_else(|| json!({ "text": String::from_utf8_lossy(&response.body), "location": response.header("location") })))
    }

    /// Returns the candidates for a line's checks.
    async fn perform(&mut self, request: &str) -> Vec<(u16, Value)> {
        let (user, request) = match request.split_once(' ').unwrap() {
            ("event", name) => return self.payloads(name).await,
            ("graphql", query) => {
                return vec![
                    self.send(
                        "token",
                        "POST",
                        "/api/graphql",
                        &json!({ "query": query }).to_string(),
                    )
                    .await,
                ];
            }
            ("devflow", line) => {
                let output = self.sandbox.output(line, &[]);
                return vec![(
                    u16::from(!output.status.success()),
                    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into(),
                )];
            }
            (user, rest) if user.starts_with(char::is_lowercase) => (user, rest),
            _ => ("token", request),
        };
        let words = Vec::from_iter(request.splitn(3, ' ').chain([""]));
        let path = words[1]
            .replace('~', "/repos/acme/app")
            .replace('@', "/orgs/acme");
        let (status, body) = self.send(user, words[0], &path, words[2]).await;
        if status < 300 && !path.starts_with("/api/") && user == "token" {
            self.read_back(words[0], &path, words[2], &body).await;
            self.collect_links(&body);
        }
        vec![(status, body)]
    }

    async fn payloads(&mut self, event: &str) -> Vec<(u16, Value)> {
        let path = format!("/admin/hooks/{}/deliveries", self.variables["$hook"]);
        for it in self
            .send("token", "GET", &format!("{path}?per_page=100"), "")
            .await
            .1
            .as_array()
            .unwrap()
        {
            if !self.deliveries.contains_key(&text(&it["id"])) {
                let payload = self
                    .send("token", "GET", &format!("{path}/{}", it["id"]), "")
                    .await
                    .1["request"]["payload"]
                    .take();
                let name = [&it["event"], &it["action"]]
                    .into_iter()
                    .filter_map(Value::as_str);
                let name = Vec::from_iter(name).join(".");
                record(
                    "webhooks.ndjson",
                    &json!({ "event": name, "body": payload }),
                );
                self.deliveries.insert(text(&it["id"]), (name, payload));
            }
        }
        self.deliveries
            .values()
            .filter(|it| it.0 == event)
            .map(|it| (200, it.1.clone()))
            .collect()
    }

    fn passes(&mut self, check: &str, (status, body): &(u16, Value)) -> bool {
        match (
            check.split_once(" as %"),
            check.split_once('=').filter(|_| check.starts_with('/')),
        ) {
            (Some((pointer, name)), _) => body
                .pointer(pointer)
                .map(|it| self.variables.insert(format!("${name}"), text(it)))
                .is_some(),
            (_, Some((pointer, expected))) => {
                body.pointer(pointer).is_some_and(|it| text(it) == expected)
            }
            _ => check.parse().map_or_else(
                |_| text(body).contains(check.trim_start_matches('!')) != check.starts_with('!'),
                |it: u16| it == *status,
            ),
        }
    }

    async fn run_line(&mut self, line: &str) {
        let line = self
            .variables
            .iter()
            .rev()
            .fold(line.replace(" as $", " as %"), |line, (name, value)| {
                line.replace(name, value)
            });
        if let Some((name, content)) = line.strip_prefix("file ").and_then(|it| it.split_once(' '))
        {
            return std::fs::write(
                self.sandbox.root().join(name),
                format!("\u{feff}{}\r\n", content.replace('|', "\r\n")),
            )
            .unwrap();
        } else if let Some(exempt) = line.strip_prefix("follow links except ") {
            return self.follow_links(exempt).await;
        } else if let Some(rest) = line.strip_prefix("walk graphql ") {
            return self.walk_graph(rest).await;
        }
        let (request, checks) = line.split_once(" => ").unwrap();
        let attempts = match request.starts_with("until ") || request.starts_with("event ") {
            true if self.faults.is_empty() => 600,
            true => 100,
            false => 1,
        };
        for attempt in 1..=attempts {
            let found = self.perform(request.trim_start_matches("until ")).await;
            if found
                .iter()
                .any(|it| checks.split("; ").all(|check| self.passes(check, it)))
            {
                return;
            } else if attempt == attempts {
                return self.faults.push(format!(
                    "{line:.200}\n    {:.700}",
                    json!(found).to_string()
                ));
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

async fn run(script: &str) {
    let sandbox = Sandbox::new();
    let postgres = (variable("TEST_DATABASE").as_deref() == Some("postgres"))
        .then(|| TestServer::shared().unwrap());
    let database =
        postgres.map(|it| format!("database.url = '{}'\n", it.url(&it.create_database(""))));
    let read = |name: &str| std::fs::read_to_string(format!("tests/cli/github/{name}")).unwrap();
    std::fs::write(
        sandbox.root().join("site.toml"),
        database.unwrap_or_default() + &read("site.toml"),
    )
    .unwrap();
    let server = sandbox.start(
        "serve --config @/site.toml --data @/data --http 127.0.0.1:0 --ssh localhost:0",
        &[],
        2,
    );
    let address = http_address(&server);
    let variables = [("$base".to_owned(), format!("http://{address}"))].into();
    let mut site = Site {
        sandbox,
        address,
        variables,
        deliveries: BTreeMap::new(),
        links: BTreeSet::new(),
        faults: Vec::new(),
    };
    for line in (read("start.txt") + &read(script))
        .lines()
        .filter(|it| !it.is_empty() && !it.starts_with('#'))
    {
        site.run_line(line).await;
    }
    assert!(site.faults.is_empty(), "\n{}", site.faults.join("\n"));
}

#[tokio::test]
async fn features_are_reachable_and_responses_mean_what_they_say() {
    run("routes.txt").await;
}

#[tokio::test]
async fn changes_send_their_events() {
    run("events.txt").await;
}

#[tokio::test]
async fn an_import_brings_the_organisation_and_gives_only_mapped_accounts_access() {
    run("import.txt").await;
}

#[tokio::test]
async fn rulesets_bind_and_boards_are_projects() {
    run("planning.txt").await;
}

#[tokio::test]
async fn inline_comments_have_reactions_and_search_and_notes_name_pull_requests() {
    run("reviews.txt").await;
}

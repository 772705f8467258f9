//! One table of actors and operations through pages, both REST APIs, GraphQL, MCP and git.
//!
//! A refused request must change no row and no ref. An accepted one must record exactly the expected overrides.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use domain::audit::{Event, PendingEvents};
use platform_db::sql;
use platform_testkit::{Browser, Request, TestForge};
use serde::Deserialize;
use serde_json::{Value, json};

use super::script::Interpreter;
use super::site::Site;
use super::{assert_none, table};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Operations {
    setup: String,
    volatile_tables: Vec<String>,
    operation: Vec<Operation>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Operation {
    name: String,
    setup: String,
    prepare: String,
    requests: String,
    outcomes: BTreeMap<String, String>,
    check: String,
}

/// The rows of all tables and the refs of the repository, each with its table's name.
type Snapshot = BTreeSet<(String, String)>;

fn pairs(fields: &str) -> Vec<(&str, &str)> {
    fields
        .split('&')
        .filter_map(|it| it.split_once('='))
        .collect()
}

struct Walk<'a> {
    table: &'a Operations,
    interpreter: Interpreter,
    browsers: BTreeMap<String, Browser>,
    seen_events: BTreeSet<i64>,
    /// The state after the last preparation, until a request changes it.
    prepared: Option<Snapshot>,
    serial: usize,
}

impl Walk<'_> {
    async fn snapshot(&self) -> Snapshot {
        let (site, mut rows) = (&self.interpreter.site, Snapshot::new());
        site.settle().await;
        site.forge.frontend().state().forge.audit.flush().await;
        let mut dump = site.forge.storage.dump().await.unwrap();
        while let Some(page) = dump.next().await.unwrap() {
            if !self.table.volatile_tables.contains(&page.table) {
                rows.extend(
                    page.rows
                        .iter()
                        .map(|row| (page.table.clone(), format!("{row:?}"))),
                );
            }
        }
        let refs = site
            .forge
            .get("/acme/app.git/info/refs?service=git-upload-pack")
            .await;
        assert_eq!(refs.status, 200);
        let refs = refs.text();
        let words = refs
            .split_whitespace()
            .filter(|it| !it.starts_with("session-id="));
        rows.insert(("refs".to_owned(), words.collect()));
        rows
    }

    /// Describes the overrides that were recorded since the last call.
    async fn new_overrides(&mut self, actor: &str) -> Vec<String> {
        let query = "SELECT id, action, actor_name, details FROM audit_events \
                     WHERE action LIKE '%.override' ORDER BY action";
        let events = self.interpreter.site.forge.forge.db.fetch_all(sql!(query));
        let mut events: Vec<(i64, String, String, String)> = events.await.unwrap();
        events.retain(|event| self.seen_events.insert(event.0));
        Vec::from_iter(events.into_iter().map(|(_, action, name, details)| {
            let details: Value = serde_json::from_str(&details).unwrap();
            let by = if name == actor {
                ""
            } else {
                " by somebody else"
            };
            format!("{action}{by}: {}", details["unmet"].as_str().unwrap())
        }))
    }

    /// Sends a request, and returns the start of its response if the interpreter does not check that.
    async fn send(&mut self, actor: &str, line: &str) -> Result<String, String> {
        let (request, expected) = line.split_once(" => ").unwrap_or((line, "x"));
        let expanded = self.interpreter.expand(request);
        let response = match expanded.split_once(' ').unwrap() {
            ("page", rest) => {
                let (path, fields) = rest.split_once(' ').unwrap();
                self.browsers[actor].post(path, &pairs(fields)).await
            }
            ("multipart", rest) => {
                let (page, rest) = rest.split_once(' ').unwrap();
                let (path, fields) = rest.split_once(' ').unwrap();
                self.browsers[actor]
                    .upload(page, path, &pairs(fields), &[])
                    .await
            }
            ("graphql", call) => {
                let body =
                    json!({ "query": format!("mutation {{ {call} {{ clientMutationId }} }}") });
                let request = Request::new("POST", "/api/graphql").by(actor).json(&body);
                self.interpreter.site.forge.send(request).await
            }
            ("gh", call) => {
                let query =
                    format!("mutation PullRequestMerge {{ {call} {{ clientMutationId }} }}");
                let request = Request::new("POST", "/api/graphql").by(actor);
                let request = request.header("User-Agent", "GitHub CLI 2.63.0");
                let request = request.json(&json!({ "query": query }));
                self.interpreter.site.forge.send(request).await
            }
            ("mcp", rest) => {
                let (tool, arguments) = rest.split_once(' ').unwrap();
                let arguments: Value = arguments.parse().unwrap();
                let call = json!({ "name": tool, "arguments": arguments });
                let body =
                    json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call });
                let token = self.interpreter.expand(&format!("${actor}_token"));
                let request = Request::new("POST", "/mcp").token(&token);
                let request = request.header("Accept", "application/json, text/event-stream");
                self.interpreter.site.forge.send(request.json(&body)).await
            }
            (command, _) => {
                let caller = if command == "git" { "" } else { "$actor " };
                self.interpreter
                    .run(&format!("{caller}{request} => {expected}"))
                    .await?;
                return Ok(String::new());
            }
        };
        let (status, part) = expected.split_once(' ').unwrap_or((expected, ""));
        let reply = format!("{} {:.200}", response.status, response.text());
        let is_expected =
            reply.starts_with(status.trim_end_matches('x')) && response.text().contains(part);
        if is_expected && response.status < 500 {
            Ok(reply)
        } else {
            Err(reply)
        }
    }

    async fn attempt(
        &mut self,
        operation: &Operation,
        request: &str,
        actor: &str,
    ) -> Result<(), String> {
        self.interpreter.set("actor", actor);
        let before = match self.prepared.take() {
            Some(before) => before,
            None => {
                self.serial += 1;
                self.interpreter.set("n", &self.serial.to_string());
                self.interpreter.run(&operation.prepare).await?;
                self.snapshot().await
            }
        };
        self.new_overrides(actor).await;
        let reply = self.send(actor, request).await?;
        let after = self.snapshot().await;
        let changed =
            BTreeSet::from_iter(before.symmetric_difference(&after).map(|it| it.0.clone()));
        let overrides = self.new_overrides(actor).await.join("; ");
        let outcome = match (changed.is_empty(), overrides.is_empty()) {
            (true, _) => "refused",
            (_, true) => "done",
            _ => &overrides,
        };
        if outcome != operation.outcomes[actor] {
            return Err(format!("{outcome}, changing {changed:?}; {reply}"));
        }
        if changed.is_empty() {
            self.prepared = Some(after);
            return Ok(());
        }
        self.interpreter.run(&operation.check).await
    }

    /// Checks that the override of a push whose frontend stopped is recorded, and no other again.
    async fn check_interrupted_push(&mut self) {
        let site = &self.interpreter.site;
        let event = Event::new("tag_protection.override", "acme/app").detail("unmet", "creation");
        PendingEvents::begin(&site.forge.frontend().forge().db, vec![event])
            .await
            .unwrap();
        site.advance(Duration::from_secs(300)).await;
        assert_eq!(
            self.new_overrides("").await,
            ["tag_protection.override: creation"]
        );
        let search = r#"root GET admin/audit?action=tag_protection => 200 "outcome":"unknown""#;
        self.interpreter.run(search).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_interface_records_overrides_and_a_refusal_leaves_nothing() {
    let table: &Operations = &table::read("interfaces.toml");
    let mut interpreter = Interpreter::new(Box::pin(Site::start(TestForge::builder())).await);
    let (mut browsers, mut faults) = (BTreeMap::new(), Vec::new());
    for name in ["owner", "keeper", "listed", "writer", "reader"] {
        let forge = &interpreter.site.forge;
        forge.user(name).await;
        browsers.insert(name.to_owned(), Browser::sign_in(forge, name).await);
    }
    interpreter.run(&table.setup).await.unwrap();
    let page = "/acme/app/settings/branches/new";
    let rule = [("rule_name", "strict"), ("required_approvals", "1")];
    assert_eq!(
        browsers["owner"].submit(page, page, &rule).await.status,
        303
    );
    let mut walk = Walk {
        table,
        interpreter,
        browsers,
        seen_events: BTreeSet::new(),
        prepared: None,
        serial: 0,
    };
    for operation in &table.operation {
        faults.extend(walk.interpreter.run(&operation.setup).await.err());
        walk.prepared = None;
        for request in operation.requests.replace("\n  ", " ").lines() {
            // Refusals come first, so that they share one preparation.
            let mut actors = Vec::from_iter(&operation.outcomes);
            actors.sort_by_key(|(_, outcome)| *outcome != "refused");
            for (actor, _) in actors {
                if let Err(fault) = Box::pin(walk.attempt(operation, request, actor)).await {
                    faults.push(format!(
                        "{}: {actor} {request:.50}: {fault}",
                        operation.name
                    ));
                }
            }
        }
    }
    faults.append(&mut walk.interpreter.errors);
    faults.extend(walk.interpreter.site.job_errors().await);
    assert_none(faults);
    walk.check_interrupted_push().await;
}

//! Scripts of queries and mutations that pass ids to each other.

use std::collections::BTreeMap;

use github_testkit::Client;
use serde_json::{Value, json};

use crate::github_graphql::fixture::{Fixture, in_project, leaves};

pub(crate) struct Script {
    clients: BTreeMap<&'static str, Client>,
    variables: BTreeMap<String, String>,
}

impl Script {
    /// Starts with the variables `$repo`, `$main`, `$alice`, `$bob` and `$carol`.
    pub(crate) async fn new(fixture: &Fixture) -> Self {
        let clients = ["alice", "bob", "carol"].map(|name| (name, fixture.client(name)));
        let mut script = Self {
            clients: clients.into(),
            variables: BTreeMap::new(),
        };
        let ids = "
            alice ? defaultBranchRef { target { oid } } id => $main $repo
            alice { viewer { id } } => $alice
            bob { viewer { id } } => $bob
            carol { viewer { id } } => $carol";
        script.run(ids).await;
        script
    }

    pub(crate) fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(format!("${name}"), value.to_owned());
    }

    pub(crate) fn add_client(&mut self, name: &'static str, client: Client) {
        self.clients.insert(name, client);
    }

    /// Runs lines of the form `CLIENT REQUEST => EXPECTED`.
    ///
    /// A request is `{ query }`, `? fields of alice/project` or `mutation(input fields) { selection }`. It expects the
    /// [`leaves`] of its data, where a new `$variable` takes any word, or else `!TYPE part of the message`.
    #[boxed::future]
    pub(crate) async fn run(&mut self, lines: &str) {
        let mut failures = Vec::new();
        for line in lines.lines().map(str::trim).filter(|it| !it.is_empty()) {
            let (request, expected) = line.split_once(" =>").unwrap();
            let (client, request) = request.split_once(' ').unwrap();
            let response = self.clients[client]
                .graphql(&self.query(request), Value::Null)
                .await;
            if !self.matches(&response, expected.trim()) {
                failures.push(format!("{line}\n  got {response}"));
            }
        }
        assert!(failures.is_empty(), "{}", failures.join("\n"));
    }

    fn query(&self, request: &str) -> String {
        let mut query = match request.strip_prefix('?') {
            Some(fields) => in_project(fields),
            None if request.starts_with('{') => request.to_owned(),
            None => {
                let selection = if request.ends_with(')') {
                    "{ clientMutationId }"
                } else {
                    ""
                };
                let call = request.replacen('(', "(input: {", 1).replacen(')', "})", 1);
                format!("mutation {{ {call} {selection} }}")
            }
        };
        // In this order, a name is replaced before its prefixes.
        for (name, value) in self.variables.iter().rev() {
            query = query.replace(name, &json!(value).to_string());
        }
        query
    }

    fn matches(&mut self, response: &Value, expected: &str) -> bool {
        let error = &response["errors"][0];
        if let Some(expected) = expected.strip_prefix('!') {
            let (kind, text) = expected.split_once(' ').unwrap_or((expected, ""));
            return error["type"] == kind && leaves(&error["message"]).contains(text);
        }
        let found = leaves(&response["data"]);
        let [found, expected] =
            [found.as_str(), expected].map(|it| Vec::from_iter(it.split_whitespace()));
        let mut is_equal = error.is_null() && found.len() == expected.len();
        for (found, expected) in found.into_iter().zip(expected) {
            is_equal &= match expected.starts_with('$') {
                true => {
                    self.variables
                        .entry(expected.to_owned())
                        .or_insert_with(|| found.to_owned())
                        == found
                }
                false => expected == found,
            };
        }
        is_equal
    }
}

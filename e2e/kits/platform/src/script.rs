//! REST requests and their expected responses, written one to a line.
//!
//! ```text
//! alice POST ~/labels {"name":"bug","color":"f00"} => 201 {"color":"ff0000"} as bug
//! - GET ~/labels/$bug => 200 {"name":"bug"}
//! jobs
//! ```
//!
//! The caller is a user, `-` for nobody, or a variable that holds a token. `~` stands for
//! `/repos/alice/project`. `as` stores the `id` of the response, or of its first item, in a variable.
//! The line `jobs` runs the due jobs. The status may be followed by one of these:
//!
//! | form | the response |
//! |---|---|
//! | JSON | has these fields; a list has as many items, in this order |
//! | `/user/login=alice,bob` | is a list whose items have these values at the pointer |
//! | `!text` | does not contain the text |
//! | `text` | contains the text |

use serde_json::Value;

use crate::api::request;
use crate::{Response, TestForge};

/// A forge, and the variables of the scripts that ran on it.
pub struct Script {
    /// The forge.
    pub forge: TestForge,
    variables: Vec<(String, String)>,
}

impl Script {
    /// Starts without variables.
    pub fn new(forge: TestForge) -> Self {
        let variables = Vec::new();
        Self { forge, variables }
    }

    /// Sets the variable `$name`.
    pub fn set(&mut self, name: &str, value: impl Into<String>) {
        self.variables.insert(0, (format!("${name}"), value.into()));
        self.variables
            .sort_by_key(|(name, _)| std::cmp::Reverse(name.len()));
    }

    /// Replaces the variables in a text.
    pub fn expand(&self, text: &str) -> String {
        let variables = self.variables.iter();
        variables.fold(text.to_owned(), |text, (name, value)| {
            text.replace(name, value)
        })
    }

    /// Runs all lines, and then fails if any response was not the expected one.
    #[boxed::future]
    pub async fn run(&mut self, script: &str) {
        let mut failures = Vec::new();
        for line in script
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
        {
            if line == "jobs" {
                self.forge.run_jobs().await;
                continue;
            }
            let (call, expected) = line.split_once(" => ").unwrap();
            let (expected, name) = expected.rsplit_once(" as ").unwrap_or((expected, ""));
            let response = self.send(call).await;
            let expected = self.expand(expected);
            let (status, expected) = expected.split_once(' ').unwrap_or((&expected, ""));
            let json: Value = serde_json::from_slice(&response.body).unwrap_or_default();
            let mismatch = mismatch(expected, &json, &response.text());
            if response.status.to_string() != status || mismatch.is_some() {
                let got = mismatch
                    .filter(|_| response.status < 400)
                    .unwrap_or_else(|| response.text());
                failures.push(format!("{line}\n    got {} {got:.600}", response.status));
            }
            if !name.is_empty() {
                self.set(name, json.get(0).unwrap_or(&json)["id"].to_string());
            }
        }
        assert!(failures.is_empty(), "\n{}", failures.join("\n"));
    }

    /// Sends the request of a line without `=>`.
    #[boxed::future]
    pub async fn send(&self, call: &str) -> Response {
        let expanded = self.expand(call);
        let mut words = expanded.splitn(4, ' ');
        let [user, method, path, body] = [(); 4].map(|()| words.next().unwrap_or_default());
        let line = format!("{method} {}", path.replacen('~', "/repos/alice/project", 1));
        let request = match user {
            "-" => request("", &line),
            token if call.starts_with('$') => request("", &line).token(token),
            user => request(user, &line),
        };
        self.forge
            .send(request.body("application/json", body))
            .await
    }
}

/// Returns what the response has instead of the expected part.
fn mismatch(expected: &str, json: &Value, text: &str) -> Option<String> {
    match expected.chars().next()? {
        '{' | '[' => {
            let expected = serde_json::from_str(expected).unwrap();
            let actual = restrict(json, &expected);
            (actual != expected).then(|| actual.to_string())
        }
        '/' => {
            let (pointer, values) = expected.split_once('=').unwrap();
            let value = |item: &Value| {
                item.pointer(pointer)
                    .unwrap_or(&Value::Null)
                    .to_string()
                    .replace('"', "")
            };
            let actual = json
                .as_array()
                .map(|items| items.iter().map(value).collect::<Vec<_>>().join(","));
            (actual.as_deref() != Some(values)).then(|| actual.unwrap_or_else(|| text.to_owned()))
        }
        '!' => text.contains(&expected[1..]).then(|| text.to_owned()),
        _ => (!text.contains(expected)).then(|| text.to_owned()),
    }
}

/// Returns `actual` with only the fields that `shape` has.
fn restrict(actual: &Value, shape: &Value) -> Value {
    match (actual, shape) {
        (Value::Object(_), Value::Object(fields)) => {
            let fields = fields.iter();
            fields
                .map(|(name, shape)| (name.clone(), restrict(&actual[name], shape)))
                .collect()
        }
        (Value::Array(items), Value::Array(shapes)) if !shapes.is_empty() => {
            let pairs = items.iter().zip(shapes.iter().cycle());
            pairs.map(|(item, shape)| restrict(item, shape)).collect()
        }
        _ => actual.clone(),
    }
}

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use rand::RngExt;
use serde_json::{Value, json};

use super::Shared;
use super::door::{Answer, Door, Request};
use crate::checkers::FINAL;
use crate::history::{Action, Outcome};

/// After so many calls another name is used.
const CALLS: usize = 40;
/// The longest pause between two calls of a client, in milliseconds.
const PAUSE_MS: u64 = 150;

/// Clients that make repositories of one name, of which one may win, and change
/// and read their descriptions, which are the values of the register.
#[derive(Debug, Default)]
pub(crate) struct Names {
    calls: AtomicUsize,
    /// Makes names and values unlike those of other runs on the same cluster.
    pub(super) run: String,
}

impl Names {
    /// Clients of names that no other run has.
    pub(crate) fn of_run(run: String) -> Self {
        Self {
            calls: AtomicUsize::new(0),
            run,
        }
    }

    /// Calls until stopped.
    pub(super) fn work(&self, shared: &Shared, number: usize) -> anyhow::Result<()> {
        let mut random = rand::rng();
        while shared.is_running() {
            let door = &shared.doors[random.random_range(0..shared.doors.len())];
            let call = self.calls.fetch_add(1, Ordering::Relaxed);
            let key = self.key(call / CALLS);
            let process = format!("names-{number}");
            let action = match random.random_range(0..10) {
                0..5 => Action::Read,
                5..8 => Action::Swap,
                _ => Action::Overwrite,
            };
            let value = format!("{}-{call}", self.run);
            call_once(shared, process, action, &key, Some(value), door)?;
            shared.rest(Duration::from_millis(random.random_range(0..PAUSE_MS)));
        }
        Ok(())
    }

    /// Reads every name that was ever used, and takes a new one.
    pub(super) fn final_calls(&self, shared: &Shared, door: &Door) -> anyhow::Result<()> {
        let process = format!("{FINAL}-{}", door.name);
        let last = self.calls.fetch_add(CALLS, Ordering::Relaxed) / CALLS;
        for name in 0..=last {
            call_once(
                shared,
                process.clone(),
                Action::Read,
                &self.key(name),
                None,
                door,
            )?;
        }
        let (new, value) = (self.key(last + 1), Some(FINAL.to_owned()));
        call_once(shared, process, Action::Swap, &new, value, door)
    }

    fn key(&self, number: usize) -> String {
        format!("name-{}-{number}", self.run)
    }
}

fn call_once(
    shared: &Shared,
    process: String,
    action: Action,
    key: &str,
    value: Option<String>,
    door: &Door,
) -> anyhow::Result<()> {
    let mut event = shared.begin(process, action, key, door);
    let one = format!("/api/v1/repos/{}/{key}", shared.owner);
    let (method, path, body) = match action {
        Action::Read => ("GET", one, Value::Null),
        Action::Swap => {
            let body = json!({"name": key, "description": value});
            ("POST", "/api/v1/user/repos".to_owned(), body)
        }
        _ => ("PATCH", one, json!({"description": value})),
    };
    let answer = door.send(&Request {
        method,
        path,
        headers: vec!["Content-Type: application/json".to_owned()],
        body: match &body {
            Value::Null => Vec::new(),
            body => body.to_string().into_bytes(),
        },
        reads: action == Action::Read,
    })?;
    if action != Action::Read {
        event.value = value;
    }
    answer.judge(&mut event);
    if action == Action::Read && answer.status == 200 {
        event.value = description(&answer);
        if event.value.is_none() {
            event.outcome = Outcome::Unknown;
            event.said = answer.text();
        }
    }
    shared.end(event)
}

fn description(answer: &Answer) -> Option<String> {
    let body: Value = serde_json::from_slice(&answer.body).ok()?;
    body["description"].as_str().map(str::to_owned)
}

use std::collections::HashMap;
use std::io::Write;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::Value;

use crate::chaos::load::Load;
use crate::history::{Action, Event, Outcome};

/// How long curl tries to connect, in seconds.
const CONNECT: &str = "3";
/// How long it waits for all of an answer, in seconds.
const WHOLE: &str = "15";

/// A frontend as clients reach it, by curl.
#[derive(Clone, Debug)]
pub(crate) struct Door {
    /// Its name in the history.
    pub(crate) name: String,
    /// Its address, such as `http://10.77.0.4:3000`.
    pub(crate) base: String,
    /// `name:password`.
    pub(crate) credentials: String,
    /// A cache that answers reads with what it once saw: a bug put back.
    pub(crate) stale: Option<Stale>,
    /// The pace and the written bytes, shared by all frontends of a cluster.
    pub(crate) load: Arc<Load>,
}

/// By request, when it was answered and how.
pub(crate) type Held = HashMap<Vec<u8>, (Instant, Answer)>;

/// A cache that does not ask whether what it holds is still so.
#[derive(Clone, Debug)]
pub(crate) struct Stale {
    /// How long it believes what it holds.
    pub(crate) keep: Duration,
    pub(crate) held: Arc<Mutex<Held>>,
}

/// What came back.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    /// The HTTP status; 0 if there was no whole answer.
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
    /// The `Location` header, or an empty string.
    pub(crate) location: String,
    /// Whether it was read without a quorum.
    pub(crate) is_offline: bool,
    /// The first cookie that it sets, as `name=value`, or an empty string.
    pub(crate) cookie: String,
    /// Whether the server can have seen the request.
    pub(crate) sent: bool,
}

/// A request.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub(crate) method: &'static str,
    pub(crate) path: String,
    pub(crate) headers: Vec<String>,
    pub(crate) body: Vec<u8>,
    /// Whether it changes nothing.
    pub(crate) reads: bool,
}

impl Request {
    pub(crate) fn get(path: &str) -> Self {
        Self {
            method: "GET",
            path: path.to_owned(),
            headers: Vec::new(),
            body: Vec::new(),
            reads: true,
        }
    }

    /// Creates a write with a JSON body.
    pub(crate) fn json(method: &'static str, path: &str, body: &Value) -> Self {
        Self {
            method,
            path: path.to_owned(),
            headers: vec!["Content-Type: application/json".to_owned()],
            body: body.to_string().into_bytes(),
            reads: false,
        }
    }
}

impl Answer {
    /// Its body as text.
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Notes in the event of a call how that ended, by the status alone.
    pub(super) fn judge(&self, event: &mut Event) {
        event.outcome = match self.status {
            200..300 => Outcome::Ok,
            404 if event.action == Action::Read => Outcome::Ok,
            400..500 => Outcome::Fail,
            _ if !self.sent => Outcome::Fail,
            _ => Outcome::Unknown,
        };
        event.answered = self.sent && event.outcome != Outcome::Unknown;
        event.said = match (event.outcome, self.status) {
            (Outcome::Ok, _) => String::new(),
            (_, 0) => format!("no whole answer, {} bytes of one", self.body.len()),
            _ => format!("{} {}", self.status, self.text()),
        };
    }
}

impl Door {
    /// Sends a request that must succeed, and parses the response as JSON.
    pub(crate) fn call(&self, request: &Request) -> anyhow::Result<Value> {
        let response = self.send(request)?;
        ensure!(
            (200..300).contains(&response.status),
            "{} {}: {} {:.200}",
            request.method,
            request.path,
            response.status,
            response.text()
        );
        Ok(serde_json::from_slice(&response.body)?)
    }

    /// Sends a request and waits for the answer.
    pub(crate) fn send(&self, request: &Request) -> anyhow::Result<Answer> {
        let Some(stale) = self.stale.as_ref().filter(|_| request.reads) else {
            return self.send_by_curl(request);
        };
        let key = [request.path.as_bytes(), &request.body].concat();
        let held = || stale.held.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((when, answer)) = held().get(&key)
            && when.elapsed() < stale.keep
        {
            return Ok(answer.clone());
        }
        let answer = self.send_by_curl(request)?;
        held().insert(key, (Instant::now(), answer.clone()));
        Ok(answer)
    }

    fn send_by_curl(&self, request: &Request) -> anyhow::Result<Answer> {
        let mut curl = Command::new("curl");
        curl.args([
            "--silent",
            "--connect-timeout",
            CONNECT,
            "--max-time",
            WHOLE,
        ])
        .args(["--user", &self.credentials, "--request", request.method])
        .args([
            "--write-out",
            "\n%{http_code} %{time_connect} %header{location}\t%header{x-devflow-read}\t%header{set-cookie}",
        ]);
        for header in &request.headers {
            curl.args(["--header", header]);
        }
        if !request.body.is_empty() {
            curl.args(["--data-binary", "@-"]);
        }
        let mut child = curl
            .arg(format!("{}{}", self.base, request.path))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .context("run curl")?;
        let mut input = child.stdin.take().context("standard input is piped")?;
        // It may end before it has read all.
        drop(input.write_all(&request.body));
        drop(input);
        let output = child.wait_with_output()?;
        let end = output.stdout.iter().rposition(|&byte| byte == b'\n');
        let (body, last) = output.stdout.split_at(end.unwrap_or(0));
        let last = String::from_utf8_lossy(last);
        let mut fields = last.split('\t');
        let mut words = fields.next().unwrap_or_default().split_whitespace();
        let status = words.next().and_then(|word| word.parse().ok()).unwrap_or(0);
        let connected: f64 = words
            .next()
            .and_then(|word| word.parse().ok())
            .unwrap_or(1.0);
        if !request.reads && (200..300).contains(&status) {
            self.load.add_written(request.body.len());
        }
        Ok(Answer {
            status: if output.status.success() { status } else { 0 },
            body: body.to_vec(),
            location: words.next().unwrap_or_default().to_owned(),
            is_offline: fields.next() == Some("offline"),
            cookie: fields
                .next()
                .and_then(|it| it.split(';').next())
                .unwrap_or_default()
                .to_owned(),
            sent: connected > 0.0,
        })
    }
}

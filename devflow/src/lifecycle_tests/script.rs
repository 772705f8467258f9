//! The interpreter of the table's scripts. `tests/lifecycle/README.md` lists the commands.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ci_protocol::runner::{FetchTaskResponse, RegisterRequest, RunnerResponse};
use ci_protocol::{SERVICE_PATH, TOKEN_HEADER, UUID_HEADER};
use frontend_core::time::rfc3339;
use platform_testkit::{Browser, PASSWORD, Request, git};
use prost::Message;
use serde_json::{Value, json};
use tokio::process::Command;

use super::site::Site;

/// The result of a command: an HTTP status and a text.
type Reply = (u16, String);

const DONE: Reply = (200, String::new());

pub(super) struct Interpreter {
    pub(super) site: Site,
    /// The server errors, which are faults also where a refusal is expected.
    pub(super) errors: Vec<String>,
    variables: BTreeMap<String, String>,
    browser: Browser,
}

/// Splits a text at its first spaces. Missing words are empty.
fn words<const N: usize>(text: &str) -> [&str; N] {
    let mut words = text.splitn(N, ' ');
    [(); N].map(|()| words.next().unwrap_or_default())
}

/// Returns the value at a JSON pointer, or else the word that follows `place` in the text.
fn capture(text: &str, place: &str) -> String {
    if place.starts_with('/') {
        let json: Value = serde_json::from_str(text).unwrap_or_default();
        let value = json.pointer(place).unwrap_or(&Value::Null).to_string();
        return value.trim_matches('"').to_owned();
    }
    let (_, rest) = text.split_once(place).unwrap_or_default();
    rest.chars()
        .take_while(|it| it.is_alphanumeric() || "-_.".contains(*it))
        .collect()
}

impl Interpreter {
    pub(super) fn new(site: Site) -> Self {
        let now = site.forge.frontend().state().runtime.clock.now();
        let variables = [
            (
                "tomorrow",
                rfc3339(now.plus(Duration::from_secs(24 * 3600))),
            ),
            ("forge", format!("http://{}", site.forge.address)),
            ("host", site.forge.address.to_string()),
            ("outside", site.outside.url.clone()),
            ("password", PASSWORD.to_owned()),
        ];
        Self {
            variables: variables
                .map(|(name, value)| (name.to_owned(), value))
                .into(),
            browser: Browser::new(&site.forge),
            errors: Vec::new(),
            site,
        }
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.variables.insert(name.to_owned(), value.to_owned());
    }

    pub(super) fn expand(&self, text: &str) -> String {
        let mut parts = text.split('$');
        let mut expanded = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let rest = part.trim_start_matches(|it: char| it.is_ascii_lowercase() || it == '_');
            match self.variables.get(&part[..part.len() - rest.len()]) {
                Some(value) => expanded.extend([value.as_str(), rest]),
                None => expanded.extend(["$", part]),
            }
        }
        expanded
    }

    /// Runs all lines, and describes the first whose reply is not the expected one.
    pub(super) async fn run(&mut self, script: &str) -> Result<(), String> {
        let mut result = Ok(());
        // An indented line continues the previous one.
        for line in script.replace("\n  ", " ").lines() {
            result = result.and(Box::pin(self.run_line(line)).await);
        }
        result
    }

    async fn run_line(&mut self, line: &str) -> Result<(), String> {
        let expanded = self.expand(&line.replacen(" ~", " repos/$repo", 1));
        let (command, expected) = expanded.split_once(" => ").unwrap_or((&expanded, "2xx"));
        let (expected, captures) = expected.split_once(" as ").unwrap_or((expected, ""));
        let (status, text) = self.execute(command).await;
        for (name, place) in captures.split(' ').filter_map(|it| it.split_once('=')) {
            self.set(name, &capture(&text, place));
        }
        let description = format!(
            "`{line:.120}` gave {status} {:.300}",
            text.replace('\n', " ")
        );
        if status >= 500 {
            self.errors.push(format!("server error: {description}"));
        }
        let [expected_status, part] = words(expected);
        let is_expected = status
            .to_string()
            .starts_with(expected_status.trim_end_matches('x'))
            && part
                .strip_prefix('!')
                .map_or(text.contains(part), |it| !text.contains(it));
        is_expected.then_some(()).ok_or(description)
    }

    async fn execute(&mut self, command: &str) -> Reply {
        match words(command) {
            ["set", name, value] => self.set(name, value),
            ["settle", ..] => self.site.settle().await,
            ["received", address, _] => {
                let received = self.site.outside.take(address);
                return received.map_or((404, String::new()), |text| (200, text));
            }
            ["keygen", name, _] => self.generate_key(name).await,
            ["ssh", key, repository] => return self.list_refs(key, repository).await,
            ["git", ..] => return self.git(&Vec::from_iter(command.split(' ').skip(1))).await,
            ["write", path, text] => std::fs::write(self.site.forge.path(path), text).unwrap(),
            ["register", token, label] => return self.register_runner(token, label).await,
            ["fetch", uuid, secret] => return self.fetch_task(uuid, secret).await,
            ["submit", page, rest] => return self.submit(page, rest).await,
            [caller, method, rest] => return self.request(caller, method, rest).await,
        }
        DONE
    }

    async fn request(&self, caller: &str, method: &str, rest: &str) -> Reply {
        let [path, body] = words(rest);
        let base = if path.starts_with('/') {
            ""
        } else {
            "/api/v1/"
        };
        let request = Request::new(method, &format!("{base}{path}"));
        let request = match serde_json::from_str::<Value>(body) {
            Ok(mut json) => {
                if let Some(text) = json["content"].as_str() {
                    json["content"] = STANDARD.encode(text).into();
                }
                request.json(&json)
            }
            Err(_) => request.body("application/x-www-form-urlencoded", body),
        };
        let forge = &self.site.forge;
        let response = match (caller, caller.strip_prefix("token:")) {
            (_, Some(token)) => {
                forge
                    .send(request.header("Authorization", &format!("Bearer {token}")))
                    .await
            }
            ("browser", _) => self.browser.send(request).await,
            ("anonymous", _) => forge.send(request).await,
            (user, _) => forge.send(request.by(user)).await,
        };
        (response.status, response.text())
    }

    /// Submits a page's form. The text of a redirect is its query, as JSON.
    async fn submit(&self, page: &str, rest: &str) -> Reply {
        let [action, fields] = words(rest);
        let fields: Vec<_> = fields
            .split('&')
            .filter_map(|it| it.split_once('='))
            .collect();
        let response = self.browser.submit(page, action, &fields).await;
        let Some((_, query)) = response
            .header("location")
            .and_then(|it| it.split_once('?'))
        else {
            return (response.status, response.text());
        };
        let query = BTreeMap::from_iter(url::form_urlencoded::parse(query.as_bytes()));
        (response.status, json!(query).to_string())
    }

    async fn generate_key(&mut self, name: &str) {
        let path = self.site.forge.path(name);
        let mut command = Command::new("ssh-keygen");
        command
            .args(["-q", "-t", "ed25519", "-N", "", "-f"])
            .arg(&path);
        assert!(command.status().await.unwrap().success());
        let public = std::fs::read_to_string(path.with_extension("pub")).unwrap();
        self.set(name, public.trim());
    }

    async fn list_refs(&self, key: &str, repository: &str) -> Reply {
        let forge = &self.site.forge;
        let ssh = format!(
            "core.sshCommand=ssh -F /dev/null -i {key} -o IdentitiesOnly=yes -o IdentityAgent=none \
             -o BatchMode=yes -o UserKnownHostsFile=known_hosts -o StrictHostKeyChecking=accept-new"
        );
        let url = format!("ssh://git@{}/{repository}", forge.ssh);
        self.git(&["-c", &ssh, "ls-remote", &url]).await
    }

    async fn git(&self, arguments: &[&str]) -> Reply {
        let output = git::run(self.site.forge.scratch.path(), arguments).await;
        let status = if output.status.success() { 200 } else { 403 };
        (
            status,
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    }

    async fn register_runner(&self, token: &str, label: &str) -> Reply {
        let message = RegisterRequest {
            name: label.to_owned(),
            token: token.to_owned(),
            labels: vec![label.to_owned()],
            ..RegisterRequest::default()
        };
        let request = runner_request("Register", message.encode_to_vec());
        let response = self.site.forge.send(request).await;
        if response.status != 200 {
            return (response.status, response.text());
        }
        let runner = RunnerResponse::decode(&*response.body)
            .unwrap()
            .runner
            .unwrap();
        (
            200,
            json!({ "uuid": runner.uuid, "secret": runner.token }).to_string(),
        )
    }

    /// Asks for a job without waiting. The status is 204 if there is none.
    async fn fetch_task(&self, uuid: &str, secret: &str) -> Reply {
        let request = runner_request("FetchTask", Vec::new())
            .header(UUID_HEADER, uuid)
            .header(TOKEN_HEADER, secret)
            .header("Connect-Timeout-Ms", "1");
        let response = self.site.forge.send(request).await;
        if response.status != 200 {
            return (response.status, response.text());
        }
        match FetchTaskResponse::decode(&*response.body).unwrap().task {
            Some(task) => (200, json!(task.secrets).to_string()),
            None => (204, String::new()),
        }
    }
}

pub(super) fn runner_request(method: &str, message: Vec<u8>) -> Request {
    Request::new("POST", &format!("{SERVICE_PATH}/{method}")).body("application/proto", message)
}

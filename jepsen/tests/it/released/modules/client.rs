//! Requests through curl, to the forge under its original address.

use std::process::Command;

use serde_json::Value;

use super::forge::{Forge, ORIGIN};

pub(super) struct Client<'a> {
    forge: &'a Forge,
    options: Vec<String>,
}

pub(super) struct Response {
    pub(super) status: u16,
    pub(super) location: String,
    pub(super) body: Vec<u8>,
}

impl Response {
    pub(super) fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    /// Parses the body; an empty one is null.
    pub(super) fn json(&self) -> Value {
        match self.body.is_empty() {
            true => Value::Null,
            false => serde_json::from_slice(&self.body).unwrap(),
        }
    }
}

impl<'a> Client<'a> {
    pub(super) fn new(forge: &'a Forge, options: &[&str]) -> Self {
        let options = options.iter().map(|&option| option.to_owned()).collect();
        Self { forge, options }
    }

    /// Sends a request with curl's `options`, in which files are those of the archive.
    pub(super) fn try_send(&self, path: &str, options: &[&str]) -> Response {
        let output = Command::new("curl")
            .current_dir(&self.forge.directory)
            .args([
                "--disable",
                "--silent",
                "--max-time",
                "60",
                "--noproxy",
                "*",
            ])
            .args(["--connect-to", &format!("::{}", self.forge.address())])
            .args(["--write-out", "%{stderr}%{http_code} %{redirect_url}"])
            .args(&self.options)
            .args(options)
            .arg(format!("{ORIGIN}{path}"))
            .output()
            .unwrap();
        assert!(output.status.success(), "curl {path}: {}", output.status);
        let written = String::from_utf8(output.stderr).unwrap();
        let (status, location) = written.split_once(' ').unwrap();
        Response {
            status: status.parse().unwrap(),
            location: location.to_owned(),
            body: output.stdout,
        }
    }

    /// Sends a request that must succeed.
    pub(super) fn send(&self, path: &str, options: &[&str]) -> Response {
        let response = self.try_send(path, options);
        let status = response.status;
        assert!(status < 400, "{path}: {status} {}", response.text());
        response
    }

    pub(super) fn get(&self, path: &str) -> Response {
        self.send(path, &["--location"])
    }

    /// Reads from the REST API.
    pub(super) fn read(&self, path: &str) -> Value {
        self.get(&format!("/api/v1{path}")).json()
    }

    /// Writes to the REST API. `line` is a method and a path.
    pub(super) fn write(&self, line: &str, body: Value) -> Value {
        let (method, path) = line.split_once(' ').unwrap();
        self.upload(
            method,
            &format!("/api/v1{path}"),
            "application/json",
            &body.to_string(),
        )
        .json()
    }

    /// Sends a text, or a file of the archive as `@FILE`.
    pub(super) fn upload(
        &self,
        method: &str,
        path: &str,
        media_type: &str,
        body: &str,
    ) -> Response {
        let header = format!("content-type: {media_type}");
        self.send(path, &["-X", method, "-H", &header, "--data-binary", body])
    }

    /// Posts a form with the browser's CSRF token.
    pub(super) fn submit(&self, path: &str, fields: &[(&str, &str)]) -> Response {
        let page = self.get("/-/theme").text();
        let token = [("token", between(&page, "name=\"token\" value=\"", '"'))];
        let fields = token.iter().chain(fields);
        let pairs: Vec<_> = fields
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        let options: Vec<_> = pairs
            .iter()
            .flat_map(|pair| ["--data-urlencode", pair])
            .collect();
        self.send(path, &options)
    }

    /// Waits until a path is served with a text in it.
    pub(super) fn wait_for_text(&self, path: &str, text: &str) {
        self.forge.wait_for(&format!("{text} in {path}"), || {
            let response = self.try_send(path, &[]);
            (response.status == 200 && response.text().contains(text)).then_some(())
        });
    }
}

/// Returns what follows `start`, up to `end` or the end of the text.
pub(super) fn between<'a>(text: &'a str, start: &str, end: char) -> &'a str {
    let Some((_, rest)) = text.split_once(start) else {
        panic!("no {start} in {text}");
    };
    rest.split(end).next().unwrap()
}

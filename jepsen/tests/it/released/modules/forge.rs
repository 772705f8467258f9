//! Today's `devflow serve` with the settings of an unpacked archive.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, thread};

use jepsen::harness::Process;
use serde_json::Value;

use super::client::Client;
use super::proxy::Proxy;
use crate::released::forge::PASSWORD;

/// The address that the forge had when the archive was made. Requests for it are routed to today's port.
pub(super) const ORIGIN: &str = "http://localhost:3000";

/// How long background work may take on a busy machine.
const DEADLINE: Duration = Duration::from_secs(120);

pub(super) struct Forge {
    pub(super) directory: PathBuf,
    pub(super) process: Process,
    pub(super) proxy: Proxy,
}

impl Forge {
    /// Serves the data directory `data` below `directory`.
    pub(super) fn start(directory: &Path, data: &str) -> Self {
        let proxy = Proxy::start(read_json(&directory.join("services.json")));
        let data = format!("--data={}", directory.join(data).display());
        let config = format!("--config={}", directory.join("devflow.toml").display());
        let arguments = [
            "serve",
            &data,
            &config,
            "--http=127.0.0.1:0",
            "--ssh=127.0.0.1:0",
        ];
        let variables = [
            ("http_proxy", proxy.address.as_str()),
            ("no_proxy", ""),
            ("NO_PROXY", ""),
        ];
        let process = Process::start_with("forge", &arguments, &variables, 2, directory).unwrap();
        let forge = Self {
            directory: directory.to_owned(),
            process,
            proxy,
        };
        forge.proxy.forward_to(forge.address());
        forge
    }

    /// Returns the host and port on which it listens.
    pub(super) fn address(&self) -> &str {
        let url = self.process.listener("http").unwrap();
        url.trim_start_matches("http://")
    }

    /// Reads a file of the archive.
    pub(super) fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.directory.join(file)).unwrap()
    }

    pub(super) fn read_json(&self, file: &str) -> Value {
        read_json(&self.directory.join(file))
    }

    /// Reads a stored token.
    pub(super) fn token(&self, name: &str) -> String {
        String::from_utf8(self.read(&format!("client/{name}-token"))).unwrap()
    }

    /// Returns a client with a user's stored token.
    pub(super) fn user(&self, name: &str) -> Client<'_> {
        let token = self.token(name);
        Client::new(self, &["--user", &format!("{name}:{token}")])
    }

    /// Returns a signed-out client that keeps cookies.
    pub(super) fn browser(&self) -> Client<'_> {
        let cookies = tempfile::tempdir_in(&self.directory)
            .unwrap()
            .keep()
            .join("cookies");
        let cookies = cookies.to_str().unwrap();
        Client::new(self, &["--cookie", cookies, "--cookie-jar", cookies])
    }

    /// Returns a browser that has entered a user's password.
    pub(super) fn sign_in(&self, name: &str) -> Client<'_> {
        let browser = self.browser();
        browser.submit("/login", &[("name", name), ("password", PASSWORD)]);
        browser
    }

    /// Polls until `probe` returns a value.
    pub(super) fn wait_for<T>(&self, what: &str, probe: impl Fn() -> Option<T>) -> T {
        let start = Instant::now();
        while start.elapsed() < DEADLINE {
            if let Some(value) = probe() {
                return value;
            }
            thread::sleep(Duration::from_millis(250));
        }
        let log = fs::read_to_string(self.process.log()).unwrap();
        panic!("timed out waiting for {what}; the server logged:\n{log}");
    }
}

fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

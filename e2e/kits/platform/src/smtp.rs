//! A real SMTP server, and a forge that sends mail through it.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;

use frontend::Config;
use platform_outbound::{Encryption, MailConfig, Password};
use runtime::ManualClock;
use serde::Deserialize;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use crate::{TestForge, manual_clock};

/// The public URL of a forge that sends mail.
pub const PUBLIC_URL: &str = "http://code.example.org";

/// A mail that the server accepted.
#[derive(Debug, Deserialize)]
pub struct Received {
    /// The recipients of the envelope.
    pub to: String,
    /// The sender.
    pub from: String,
    /// The decoded subject.
    pub subject: String,
    /// The decoded text.
    pub body: String,
    /// All header fields, by their lower-case names.
    pub headers: BTreeMap<String, String>,
}

impl Received {
    /// Returns the path and query of the first link, which must begin with the public URL.
    pub fn link(&self) -> &str {
        let url = self.body.lines().find(|line| line.starts_with("http"));
        url.unwrap().strip_prefix(PUBLIC_URL).unwrap()
    }

    /// Returns the `code` parameter of the first link.
    pub fn code(&self) -> &str {
        self.link().split_once("?code=").unwrap().1
    }
}

/// An SMTP server on loopback.
pub struct Sink {
    /// The settings for sending mail to it.
    pub config: MailConfig,
    lines: Lines<BufReader<ChildStdout>>,
    _process: Child,
    _files: TempDir,
}

impl Sink {
    /// Starts the server, or reports the test as skipped.
    #[expect(clippy::print_stdout, reason = "the test runner reads this line")]
    #[boxed::future]
    pub async fn start(encryption: &str) -> Option<Self> {
        if !Path::new("/usr/lib/python3/dist-packages/aiosmtpd").exists() {
            println!("SKIPPED: python3-aiosmtpd is not installed");
            return None;
        }
        let files = TempDir::new().unwrap();
        let [certificate, key] = ["certificate", "key"].map(|name| files.path().join(name));
        let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        std::fs::write(&certificate, pair.cert.pem()).unwrap();
        std::fs::write(&key, pair.signing_key.serialize_pem()).unwrap();
        let mut process = Command::new("/usr/bin/python3")
            .args([
                "-W",
                "ignore",
                "-c",
                include_str!("smtp_sink.py"),
                encryption,
            ])
            .args([&certificate, &key])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let port = lines.next_line().await.unwrap().unwrap().parse().unwrap();
        let is_encrypted = encryption != "none";
        let config = MailConfig {
            host: Some("127.0.0.1".to_owned()),
            port: Some(port),
            encryption: Encryption::try_from(encryption.to_owned()).unwrap(),
            ca_file: Some(certificate),
            user: is_encrypted.then(|| "code".to_owned()),
            password: is_encrypted.then(|| Password("smtp secret".to_owned())),
            from: Some("Code <code@example.org>".to_owned()),
            ..MailConfig::default()
        };
        Some(Self {
            config,
            lines,
            _process: process,
            _files: files,
        })
    }

    /// Starts a forge with a manual clock that sends mail to this server.
    #[boxed::future]
    pub async fn forge(&self, change: fn(&mut Config)) -> (TestForge, ManualClock) {
        let (runtime, clock) = manual_clock();
        let forge = TestForge::builder().runtime(runtime).start_with(|config| {
            config.public_url = Some(PUBLIC_URL.to_owned());
            config.mail = self.config.clone();
            change(config);
        });
        (forge.await, clock)
    }

    /// Returns the oldest mail that was not read yet.
    #[boxed::future]
    pub async fn next(&mut self) -> Received {
        let line =
            tokio::time::timeout(std::time::Duration::from_secs(120), self.lines.next_line());
        serde_json::from_str(&line.await.expect("no mail").unwrap().unwrap()).unwrap()
    }

    /// Runs the forge's jobs and returns the oldest unread mail, which must be for `to`.
    #[boxed::future]
    pub async fn receive(&mut self, forge: &TestForge, to: &str) -> Received {
        forge.run_jobs().await;
        let mail = self.next().await;
        assert_eq!(mail.to, to, "{mail:?}");
        mail
    }
}

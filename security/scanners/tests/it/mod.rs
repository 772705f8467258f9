//! Tests of `review-security`.

mod evidence;
mod gate;
mod local;
mod markers;
mod push;
mod rules;
#[path = "../../../../forge/scan/secrets/tests/it/samples.rs"]
mod samples;
mod scans;

use std::fmt::Write;
use std::path::Path;

use domain::audit::Event;
use review_findings::{Holder, PushProtection, Settings};
use review_security::SecurityModule;
use review_testkit::Harness;

/// A function with an SQL injection on its second line.
const UNSAFE: &str = "def find(cursor, request):\n    \
    cursor.execute(\"SELECT * FROM t WHERE a = '\" + request.args['a'] + \"'\")\n";

async fn start() -> Harness {
    Harness::start(|findings, _| {
        let module = SecurityModule::new(findings);
        (module.scanners(), vec![Box::new(module)])
    })
    .await
}

/// Returns a line with a fake token.
fn token(seed: u64) -> String {
    samples::expand("t = 'ghp_<a36>'\n", seed)
}

async fn set_mode(harness: &Harness, mode: PushProtection) {
    let holder = Holder::Owner(harness.repository().await.owner.id);
    let settings = Settings {
        push_protection: Some(mode),
        ..Settings::default()
    };
    let saved = harness
        .findings
        .save_settings(holder, &settings, Event::new("test.edit", ""));
    saved.await.unwrap();
}

/// Creates the branch `long` with a commit for each path and content.
fn import(directory: &Path, files: impl Iterator<Item = (String, String)>) {
    let mut script = String::new();
    for ((path, text), time) in files.zip(1_700_000_001..) {
        let commit = format!("commit refs/heads/long\ncommitter alice <> {time} +0000\ndata 0");
        writeln!(
            script,
            "{commit}\nM 644 inline {path}\ndata {}\n{text}",
            text.len()
        )
        .unwrap();
    }
    std::fs::write(directory.join(".git/script"), script).unwrap();
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", "git fast-import --quiet < .git/script"]);
    assert!(shell.current_dir(directory).status().unwrap().success());
}

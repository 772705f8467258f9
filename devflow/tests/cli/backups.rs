//! Scheduled backups: their key, their destination and what administrators are told.

use std::fs;

use jepsen::harness::{ADMINISTRATOR, Http, PASSWORD, Process};
use platform_testkit::Browser;
use platform_testkit::smtp::Sink;
use serde_json::{Value, json};

use crate::secrets::host_key;
use crate::support::{Sandbox, http_address, wait_for};

const SERVE: &str = "serve --config @/site.toml --http 127.0.0.1:0 --ssh 127.0.0.1:0";

/// Writes a configuration whose backups go to a directory of the sandbox, and start only on request.
fn configure(sandbox: &Sandbox, destination: &str, more: &str) {
    let destination = sandbox.root().join(destination);
    let text = format!(
        "[backup]\ndestination = '{}'\nschedule = '@every 1000h'\n{more}",
        destination.display()
    );
    fs::write(sandbox.root().join("site.toml"), text).unwrap();
}

fn start(sandbox: &Sandbox, data: &str) -> Process {
    sandbox.start(&format!("{SERVE} --data @/{data}"), &[], 2)
}

fn http(server: &Process) -> Http {
    Http::new(server.listener("http").unwrap())
}

fn runs(server: &Process) -> Value {
    let runs = http(server).call("GET", "/api/v1/admin/backups", None);
    runs.unwrap()
}

/// Starts backups until the newest finished run is of the wanted kind, and returns it.
fn back_up(server: &Process, is_wanted: fn(&Value) -> bool) -> Value {
    wait_for("a run", || {
        let runs = runs(server);
        let mut finished = runs.as_array()?.iter();
        let last = finished.find(|it| it["finished_at"].is_string());
        let found = last.filter(|it| is_wanted(it)).cloned();
        if found.is_none() {
            let path = "/api/v1/admin/cron/backup.take";
            http(server).send("POST", path, None).unwrap();
        }
        found
    })
}

async fn overview(server: &Process) -> String {
    let browser = Browser::connect(http_address(server));
    let fields = [("name", ADMINISTRATOR), ("password", PASSWORD)];
    assert_eq!(
        browser.submit("/login", "/login", &fields).await.status,
        303
    );
    browser.page("/-/admin").await
}

#[tokio::test]
async fn a_schedule_without_a_choice_about_the_key_takes_backups_and_reports_that_they_lack_it() {
    let sandbox = Sandbox::new();
    configure(&sandbox, "plain", "");
    let mut server = start(&sandbox, "data");
    assert!(overview(&server).await.contains("lack the encryption key"));
    let run = back_up(&server, |it| it["backup"].is_string());
    assert!(run["error"].as_str().unwrap().contains("passphrase_file"));
    assert!(!sandbox.root().join("plain/secrets").exists());

    // The runs of the first destination say nothing about the second.
    server.stop().unwrap();
    configure(
        &sandbox,
        "encrypted",
        "passphrase = 'correct horse battery'",
    );
    server.restart().unwrap();
    let listed = runs(&server);
    let mut listed = listed.as_array().unwrap().iter();
    assert!(listed.all(|it| it["backup"] != run["backup"]));
    back_up(&server, |it| it["error"].is_null());
    let listed = runs(&server);
    let mut listed = listed.as_array().unwrap().iter();
    let first = listed.rfind(|it| it["backup"].is_string()).unwrap();
    assert_eq!(first["verified"], true);
    assert!(!overview(&server).await.contains("Show backups"));

    sandbox.run("admin restore @/encrypted --config @/site.toml --data @/restored");
    let restored = start(&sandbox, "restored");
    assert_eq!(host_key(&restored), host_key(&server));
    assert!(
        overview(&restored)
            .await
            .contains("a restore has paused: 1")
    );
}

#[tokio::test]
async fn administrators_are_told_once_that_backups_fail_and_once_that_they_work_again() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let sandbox = Sandbox::new();
    let settings = format!(
        "encryption_key = 'omit'\n[frontend]\nlink_url = 'http://127.0.0.1'\n\
         [mail]\nhost = '127.0.0.1'\nport = {}\nencryption = 'none'\nfrom = 'code@example.org'",
        sink.config.port.unwrap()
    );
    configure(&sandbox, "store", &settings);
    let server = start(&sandbox, "data");
    let path = format!("/api/v1/admin/users/{ADMINISTRATOR}");
    let change = json!({"email": "root@example.org"});
    http(&server).call("PATCH", &path, Some(&change)).unwrap();

    // A file takes the place of the directory.
    let store = sandbox.root().join("store");
    fs::write(&store, "").unwrap();
    back_up(&server, |it| it["error"].is_string());
    let mail = sink.next().await;
    assert_eq!(mail.to, "root@example.org");
    assert_eq!(mail.subject, "Backups are failing");
    assert!(overview(&server).await.contains("The last backup failed"));

    fs::remove_file(&store).unwrap();
    back_up(&server, |it| it["error"].is_null());
    assert_eq!(sink.next().await.subject, "Backups work again");
    assert!(!overview(&server).await.contains("Show backups"));
}

//! Scheduled backups: their key, their destination and what administrators are told.

use std::fs;
use std::time::Duration;

use frontend_core::Module;
use integrations_backups::BackupsModule;
use jepsen::harness::{ADMINISTRATOR, Http, PASSWORD, Process};
use platform_db::sql;
use platform_testkit::smtp::Sink;
use platform_testkit::{Browser, Request, TestForge};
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

/// Starts a server that backs up to `store`, and whose administrator gets mail.
fn start_with_mail(sandbox: &Sandbox, sink: &Sink) -> Process {
    let settings = format!(
        "encryption_key = 'omit'\n[frontend]\nlink_url = 'http://127.0.0.1'\n\
         [mail]\nhost = '127.0.0.1'\nport = {}\nencryption = 'none'\nfrom = 'code@example.org'",
        sink.config.port.unwrap()
    );
    configure(sandbox, "store", &settings);
    let server = start(sandbox, "data");
    let path = format!("/api/v1/admin/users/{ADMINISTRATOR}");
    let change = json!({"email": "root@example.org"});
    http(&server).call("PATCH", &path, Some(&change)).unwrap();
    server
}

#[tokio::test]
async fn administrators_are_told_once_that_backups_fail_and_once_that_they_work_again() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let sandbox = Sandbox::new();
    let server = start_with_mail(&sandbox, &sink);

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

#[tokio::test]
async fn administrators_are_told_of_a_backup_that_never_ends() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let sandbox = Sandbox::new();
    let mut server = start_with_mail(&sandbox, &sink);
    server.stop().unwrap();
    let file = sandbox.root().join("site.toml");
    let settings = fs::read_to_string(&file).unwrap();
    let slow = "'@every 1s'\nbytes_per_second = 1";
    fs::write(file, settings.replace("'@every 1000h'", slow)).unwrap();
    server.restart().unwrap();
    let mail = sink.next().await;
    assert_eq!(mail.subject, "Backups are failing");
    assert!(mail.body.contains("Backups are overdue"), "{}", mail.body);
    assert!(overview(&server).await.contains("Backups are overdue"));
}

/// Release 1.1.0 recorded runs without their destination.
#[tokio::test(flavor = "multi_thread")]
async fn recorded_runs_belong_to_a_destination_from_the_first_backup_that_it_has() {
    let sandbox = Sandbox::new();
    configure(&sandbox, "store", "encryption_key = 'omit'");
    start(&sandbox, "data").stop().unwrap();
    sandbox.run("admin backup @/old --data @/data --encryption-key omit");
    let listed = sandbox.run("admin backup list @/old");
    let present = listed.split(' ').next().unwrap();
    for (destination, expected) in [("old", json!([null, present])), ("new", json!([]))] {
        let config = json!({"destination": sandbox.root().join(destination), "encryption_key": "omit", "schedule": "@every 1000h"});
        let config: integrations_backups::Config = serde_json::from_value(config).unwrap();
        let own = config.clone();
        let builder = TestForge::builder().modules(move |state| {
            let module = BackupsModule::new(state, own.clone(), Vec::new(), None);
            vec![Box::new(module.unwrap())]
        });
        let mut forge = builder.start().await;
        forge.account("root", true).await;
        let insert = "INSERT INTO backup_runs (started, finished, backup, written_bytes, is_verified, is_removed) \
            VALUES (1000, 1001, 'elsewhere', 1, 1, 0), (2000, 2001, $1, 1, 1, 0), (3000, 3001, NULL, 0, 0, 0)";
        let db = forge.forge.db.clone();
        db.execute(sql!(insert, present)).await.unwrap();

        let module =
            BackupsModule::new(forge.frontend().state(), config, Vec::new(), None).unwrap();
        let assigned = async {
            let open = "SELECT count(*) FROM backup_runs WHERE destination IS NULL";
            while db.fetch_one::<u64>(sql!(open)).await.unwrap() > 0 {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::select! {
            () = module.run_background() => panic!("the module has stopped"),
            result = tokio::time::timeout(Duration::from_secs(60), assigned) => result.unwrap(),
        }
        let request = Request::get("/api/v1/admin/backups").by("root");
        let runs = forge.send(request).await.json();
        let backups = runs
            .as_array()
            .unwrap()
            .iter()
            .map(|it| it["backup"].clone());
        assert_eq!(Value::from_iter(backups), expected, "{destination}");
        forge.stop().await;
    }
}

#[tokio::test]
async fn administrators_are_told_what_is_lost_and_a_scheduled_backup_saves_the_rest() {
    let Some(mut sink) = Sink::start("none").await else {
        return;
    };
    let sandbox = Sandbox::new();
    let mut server = start_with_mail(&sandbox, &sink);
    let files = crate::damage::store(http_address(&server)).await;
    server.stop().unwrap();
    crate::damage::damage(&sandbox, &files[..1]);
    server.restart().unwrap();
    let run = back_up(&server, |_| true);
    assert!(run["backup"].is_string(), "{run}");
    assert!(
        run["error"].as_str().unwrap().contains("widget.bin"),
        "{run}"
    );
    let mails = [sink.next().await, sink.next().await].map(|it| format!("{it:?}"));
    let is_about_loss = |it: &String| it.contains("Content is lost") && it.contains("widget");
    assert!(mails.iter().any(is_about_loss), "{mails:?}");
    assert!(
        overview(&server)
            .await
            .contains("Content is lost: generic package")
    );
}

//! Stored settings, policies and scheduled backups, through REST.
//!
//! A line of a script is `METHOD PATH [JSON] => STATUS [TEXT]`. The response must contain the text, or lack it after `!`.

use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process};
use platform_postgres::testing::TestServer;
use platform_testkit::{Request, Response};
use serde_json::json;

use crate::support::{Sandbox, http_address};

struct Site {
    server: Process,
    token: String,
    sandbox: Sandbox,
    /// The line of the configuration that names the database, with `--postgres`.
    database: String,
}

impl Site {
    async fn start(config: &str) -> Self {
        let sandbox = Sandbox::new();
        #[expect(clippy::disallowed_methods, reason = "`./dev test --postgres` sets it")]
        let on_postgres = std::env::var("TEST_DATABASE").is_ok_and(|it| it == "postgres");
        let postgres = on_postgres.then(|| TestServer::shared().unwrap());
        let database = postgres.map_or_else(String::new, |it| {
            format!("database.url = '{}'\n", it.url(&it.create_database("")))
        });
        std::fs::write(
            sandbox.root().join("site.toml"),
            database.clone() + &config.replace("ROOT", sandbox.root().to_str().unwrap()),
        )
        .unwrap();
        let server = sandbox.start(
            "serve --config @/site.toml --data @/data --http localhost:0 --ssh localhost:0",
            &[],
            2,
        );
        let request =
            Request::new("POST", "/api/v1/users/root-admin/tokens").basic(ADMINISTRATOR, PASSWORD);
        let token = request
            .json(&json!({ "name": "all", "scopes": ["all"] }))
            .send(http_address(&server))
            .await
            .json();
        Self {
            token: token["sha1"].as_str().unwrap().to_owned(),
            server,
            sandbox,
            database,
        }
    }

    async fn send(&self, line: &str) -> Response {
        let words = Vec::from_iter(line.splitn(3, ' '));
        let request = Request::new(words[0], &words[1].replace('~', "/api/v1"))
            .body("application/json", *words.get(2).unwrap_or(&""));
        let request = match words[1].ends_with("/tokens") {
            true => request.basic(ADMINISTRATOR, PASSWORD),
            false => request.token(&self.token),
        };
        request.send(http_address(&self.server)).await
    }

    async fn run(&self, script: &str) {
        let mut wrong = Vec::new();
        for line in std::fs::read_to_string(format!("tests/cli/site_settings/{script}.txt"))
            .unwrap()
            .lines()
        {
            let Some((request, expected)) = line.split_once(" => ") else {
                continue;
            };
            let ((status, text), response) = (
                expected.split_once(' ').unwrap_or((expected, "")),
                self.send(request).await,
            );
            if response.status.to_string() != status
                || response.text().contains(text.trim_start_matches('!')) == text.starts_with('!')
            {
                wrong.push(format!(
                    "{line}\n    {} {:.400}",
                    response.status,
                    response.text()
                ));
            }
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }
}

#[tokio::test]
async fn stored_settings_apply_at_once_keep_their_secrets_and_yield_to_a_file() {
    let mut site = Site::start("frontend.quotas.lfs_bytes = '2 GiB'").await;
    site.run("settings").await;
    site.server.stop().unwrap();
    let mut search = std::process::Command::new("grep");
    assert_eq!(
        search
            .args(["-rl", "hunter2"])
            .arg(site.sandbox.root())
            .output()
            .unwrap()
            .status
            .code(),
        Some(1)
    );
    let pins = "frontend.announcement = 'From the file'\nfrontend.sign_in.passwords = 'off'\nreview.api_key = 'of the file'";
    std::fs::write(
        site.sandbox.root().join("site.toml"),
        site.database.clone() + pins,
    )
    .unwrap();
    site.server.restart().unwrap();
    site.run("pinned").await;
}

#[tokio::test]
async fn no_interface_lifts_a_restriction_from_above() {
    Site::start("").await.run("policies").await;
}

#[tokio::test]
async fn a_scheduled_backup_brings_one_repository_back_without_its_grants() {
    let site =
        Site::start("[backup]\ndestination = 'ROOT/backups'\nkeep = 2\nencryption_key = 'omit'\nschedule = '@every 1000h'")
            .await;
    site.run("before_backup").await;
    for count in 1..=3 {
        if count == 3 {
            assert_eq!(site.send("DELETE ~/repos/acme/app").await.status, 204);
        }
        // A request is ignored while the job of the last run is still ending.
        for attempt in 0.. {
            let runs = site.send("GET ~/admin/backups").await.json();
            assert!(attempt < 1200 && runs[0]["error"].is_null(), "{runs}");
            if runs.as_array().unwrap().len() < count && attempt % 50 == 0 {
                site.send("POST ~/admin/cron/backup.take").await;
            } else if runs.as_array().unwrap().len() >= count && runs[0]["finished_at"].is_string()
            {
                break;
            }
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
    }
    let runs = site.send("GET ~/admin/backups").await.json();
    assert_eq!(
        json!([
            runs[2]["verified"],
            runs[2]["removed"],
            runs[1]["verified"],
            runs[1]["removed"]
        ]),
        json!([true, true, false, false])
    );

    let undefined = site.send("DELETE /api/v3/orgs/acme/properties/schema/gone");
    assert_eq!(undefined.await.status, 204);
    let restore = "admin restore --config @/site.toml --data @/data --repository";
    let report = site.sandbox.run(&format!("{restore} Acme/App"));
    let left_out = report.split_once("left out:").unwrap().1;
    assert!(
        [
            "collaborators: 1",
            "webhooks: 1",
            "custom property gone=soon"
        ]
        .iter()
        .all(|it| left_out.contains(it)),
        "{report}"
    );
    for (arguments, error) in [
        ("acme/app", "exists"),
        ("acme/none", "found no backup"),
        ("app", "OWNER/NAME"),
        ("acme/app --as nobody/app", "no user"),
    ] {
        assert!(
            site.sandbox
                .fail(&format!("{restore} {arguments}"), &[])
                .contains(error),
            "{arguments}"
        );
    }
    site.sandbox
        .run(&format!("{restore} acme/app --as root-admin/copy"));
    site.run("after_restore").await;
}

//! An encrypted backup of a forge in which many modules have data. After a restore, every route that
//! reads gives the same response as before.

use std::collections::BTreeMap;
use std::fs;

use jepsen::harness::{ADMINISTRATOR, Process};
use platform_testkit::Request;
use serde_json::json;

use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::operation::Operation;
use crate::secrets::host_key;
use crate::support::{Sandbox, http_address};

/// The parts of the paths whose responses change by themselves, or by being read. The index of code
/// is built again in the background.
const VOLATILE: [&str; 6] = [
    "/admin/cron",
    "/admin/jobs",
    "/audit/export",
    "/sbom",
    "/search/code",
    "/search/symbols",
];

/// Response bodies by URL.
type Bodies = BTreeMap<String, String>;

fn start(sandbox: &Sandbox, data: &str) -> Process {
    let line = format!("serve --data @/{data} --http 127.0.0.1:0 --ssh 127.0.0.1:0");
    let url = ("DEVFLOW_FRONTEND__PUBLIC_URL", "http://localhost");
    // A delayed scan could run after the backup and change the restored forge's responses.
    let scan_delay = ("DEVFLOW_SECURITY__SCAN_DELAY", "0s");
    sandbox.start(&line, &[url, scan_delay], 2)
}

/// Adds what the fixture lacks: a wiki, a CI run, an encrypted secret and a stored file.
async fn add_more(fixture: &Fixture, token: &str) {
    let repository = format!("/repos/{SECRET}/{SECRET}-app");
    // on: push, and one job that waits for a runner
    let workflow = "b246IHB1c2gKam9iczoge2E6IHtydW5zLW9uOiB4LCBzdGVwczogW3tydW46IGxzfV19fQo=";
    for (line, body) in [
        (
            "POST ~/wiki/new",
            json!({ "title": "main", "content_base64": "YQo=" }),
        ),
        ("PUT ~/actions/secrets/MAIN", json!({ "data": "value" })),
        ("POST ~/actions/variables/MAIN", json!({ "value": "value" })),
        (
            "POST ~/contents/.github/workflows/a.yml",
            json!({ "content": workflow }),
        ),
        ("POST ~/statuses/main", json!({ "state": "success" })),
        ("POST ~/branch_protections", json!({ "rule_name": "main" })),
    ] {
        fixture
            .call(token, &line.replace('~', &repository), body)
            .await;
    }
}

/// Returns the body of each route that can be read.
pub(super) async fn read_all(fixture: &Fixture, token: &str) -> Bodies {
    let description = fixture.description().await;
    let mut bodies = BTreeMap::new();
    for operation in Operation::all(&description) {
        if operation.is_change() || VOLATILE.iter().any(|part| operation.path.contains(part)) {
            continue;
        }
        let url = operation.url(|name| fixture.parameter(operation.path, name));
        let response = fixture.send(Request::get(&url), token).await;
        if response.status == 200 {
            bodies.insert(url, without_times_of_use(&response.text()));
        }
    }
    bodies
}

/// Empties each `last_used_at`. Reading uses the token, and a timer stores that at any later moment.
fn without_times_of_use(body: &str) -> String {
    const FIELD: &str = r#""last_used_at":""#;
    let mut parts = body.split(FIELD);
    let mut kept = Vec::from_iter(parts.next());
    kept.extend(parts.map(|part| part.trim_start_matches(|c| c != '"')));
    kept.join(FIELD)
}

/// Describes the responses that differ.
pub(super) fn differences(before: &Bodies, after: &Bodies) -> String {
    let changed = before
        .iter()
        .filter(|(url, body)| after.get(*url) != Some(body));
    let describe = |(url, body): (&String, &String)| {
        format!(
            "{url}\n  before: {body}\n  after:  {}",
            after.get(url).map_or("", |it| it)
        )
    };
    Vec::from_iter(changed.map(describe)).join("\n")
}

/// Takes backups until background jobs change nothing around one, and returns the responses then.
async fn back_up(sandbox: &Sandbox, fixture: &Fixture, token: &str) -> Bodies {
    let (mut before, mut changes) = (read_all(fixture, token).await, String::new());
    for _ in 0..10 {
        let output = sandbox.run("admin backup @/backups --data @/data --passphrase-file @/unix");
        assert!(output.contains("contains the encryption key"), "{output}");
        let after = read_all(fixture, token).await;
        if after == before {
            return after;
        }
        changes = differences(&before, &after);
        before = after;
    }
    panic!("the responses keep changing:\n{changes}");
}

#[tokio::test]
async fn an_encrypted_backup_restores_every_module_and_the_encryption_key() {
    let sandbox = Sandbox::new();
    let mut server = start(&sandbox, "data");
    let mut fixture = Fixture::create(http_address(&server)).await;
    let token = fixture.token(ADMINISTRATOR, "all write:admin").await;
    add_more(&fixture, &token).await;
    let write = |name: &str, text: &str| fs::write(sandbox.root().join(name), text).unwrap();
    write("unix", "correct horse battery\n");
    write("windows", "\u{feff}correct horse battery\r\n");
    let (before, key) = (back_up(&sandbox, &fixture, &token).await, host_key(&server));
    assert!(before.len() > 150, "{}", before.len());
    let error = sandbox.fail("admin backup @/backups --data @/data", &[]);
    assert!(error.contains("--passphrase-file"), "{error}");
    server.stop().unwrap();
    let files = walkdir::WalkDir::new(sandbox.root().join("backups"));
    for bytes in files
        .into_iter()
        .flat_map(|it| fs::read(it.unwrap().path()))
    {
        let text = String::from_utf8_lossy(&bytes);
        assert!(!text.contains(SECRET) && !text.contains("CREATE TABLE"));
    }

    let restore = "admin restore @/backups --data @/restored";
    assert!(sandbox.fail(restore, &[]).contains("are encrypted"));
    sandbox.run("admin verify @/backups --passphrase-file @/windows");
    let output = sandbox.run(&format!("{restore} --passphrase-file @/windows"));
    assert!(
        output.contains("the encryption key is restored"),
        "{output}"
    );
    let restored = start(&sandbox, "restored");
    assert_eq!(host_key(&restored), key);
    fixture.address = http_address(&restored);
    // Resuming the automations adds to the audit log.
    let mut audit = read_all(&fixture, &token).await;
    audit.retain(|url, _| url.contains("/audit"));
    let resume = "POST /admin/automations/resume";
    assert_eq!(
        fixture.call(&token, resume, json!({})).await["remaining"],
        0
    );
    let mut after = read_all(&fixture, &token).await;
    after.extend(audit);
    let ssh = |server: &Process| {
        server
            .listener("ssh")
            .unwrap()
            .rsplit(':')
            .next()
            .unwrap()
            .to_owned()
    };
    let (old_port, new_port) = (
        format!(":{}/", ssh(&server)),
        format!(":{}/", ssh(&restored)),
    );
    let at_old_port = |(url, body): (String, String)| (url, body.replace(&new_port, &old_port));
    let changes = differences(&before, &after.into_iter().map(at_old_port).collect());
    assert!(changes.is_empty(), "{changes}");
}

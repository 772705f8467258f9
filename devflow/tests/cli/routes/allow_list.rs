//! Visits every protocol from inside and outside an organisation's IP allow list.

use std::process::Command;

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::{Browser, Request};
use serde_json::json;

use super::account_policies::SERVE;
use super::fixture::{Fixture, SECRET};
use super::token_age::assert_refused_everywhere;
use crate::support::{Sandbox, http_address};

/// The test is a trusted proxy, and names one of these as its client.
const INSIDE: &str = "192.0.2.7";
const OUTSIDE: &str = "2001:db8::7";
const NAMED: &str = "does not include your address 2001:db8::7";

fn from(address: &str, request: Request) -> Request {
    request.header("X-Forwarded-For", address)
}

fn get(path: &str) -> Request {
    Request::get(&path.replace('@', SECRET))
}

fn set_list(networks: &[&str]) -> Request {
    Request::new("PUT", &format!("/api/v1/orgs/{SECRET}/ip_allow_list"))
        .json(&json!({ "networks": networks }))
}

/// Returns a read of each protocol that takes a token.
fn reads() -> Vec<Request> {
    let repository = format!("{SECRET}-app");
    let query = format!(r#"{{ repository(owner: "{SECRET}", name: "{repository}") {{ name }} }}"#);
    let arguments = json!({ "owner": SECRET, "repo": repository, "path": "README.md" });
    let call = json!({ "name": "read_file", "arguments": arguments });
    let batch =
        json!({ "operation": "download", "objects": [{ "oid": "a".repeat(64), "size": 1 }] });
    let lfs = "application/vnd.git-lfs+json";
    vec![
        get("/api/v1/repos/@/@-app"),
        get("/api/v1/orgs/@/labels"),
        get("/api/v3/repos/@/@-app/issues/1"),
        get("/@/@-app.git/info/refs?service=git-upload-pack"),
        get("/api/packages/@/generic/@-tool/1/a"),
        get("/v2/@/@-image/manifests/v1"),
        Request::new("POST", "/api/graphql").json(&json!({ "query": query })),
        Request::new("POST", "/mcp")
            .header("Accept", "application/json, text/event-stream")
            .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call })),
        Request::new(
            "POST",
            &format!("/{SECRET}/{repository}.git/info/lfs/objects/batch"),
        )
        .header("Accept", lfs)
        .body(lfs, batch.to_string()),
    ]
}

async fn check_tokens(fixture: &Fixture, member: &str) {
    let outsider = fixture.token("outsider", "read:repository").await;
    for (inside, outside) in reads().into_iter().zip(reads()) {
        let line = inside.head().lines().next().unwrap().to_owned();
        let served = fixture.send(from(INSIDE, inside), member).await;
        assert_eq!(served.status, 200, "{line}: {}", served.text());
        assert!(!served.text().contains("allow list"), "{line}");
        let refused = fixture.send(from(OUTSIDE, outside), member).await.text();
        assert!(refused.contains(NAMED), "{line}: {refused}");
    }
    let repository = || from(OUTSIDE, get("/api/v1/repos/@/@-app"));
    assert_eq!(fixture.send(repository(), &outsider).await.status, 404);
    let by_password = repository().basic("colleague", PASSWORD);
    assert!(fixture.send(by_password, "").await.text().contains(NAMED));
}

async fn check_pages(fixture: &Fixture, issue: &str) {
    let browser = Browser::connect(fixture.address);
    let fields = [("name", "colleague"), ("password", PASSWORD)];
    assert_eq!(
        browser.submit("/login", "/login", &fields).await.status,
        303
    );
    let open = async |address: &str, path: &str| browser.send(from(address, get(path))).await;
    for path in [
        "/@/@-app",
        "/@/@-app/issues/1",
        "/org/@/settings/ip_allow_list",
    ] {
        assert_eq!(open(INSIDE, path).await.status, 200, "{path}");
        let refused = open(OUTSIDE, path).await;
        assert!(
            refused.status == 403 && refused.text().contains(NAMED),
            "{path}"
        );
    }
    assert!(open(OUTSIDE, "/@").await.text().contains(NAMED));
    let name = format!("{SECRET}-");
    for path in ["/", "/@", "/@/-/packages", "/explore/repos"] {
        assert!(open(INSIDE, path).await.text().contains(&name), "{path}");
    }
    for path in [
        "/",
        "/@",
        "/@/-/packages",
        "/explore/repos",
        "/issues",
        "/pulls",
        "/notifications",
        "/search?q=@",
        "/colleague",
    ] {
        let page = open(OUTSIDE, path).await;
        assert!(page.status < 500 && !page.text().contains(&name), "{path}");
    }
    let live = format!("/-/live?once=true&topics=issue.{issue}");
    for (address, is_reported) in [(INSIDE, true), (OUTSIDE, false)] {
        let events = open(address, &live).await.text();
        assert_eq!(events.contains("data: issue."), is_reported, "{events}");
    }
}

/// Runs a shell script in the sandbox, and returns its output and errors.
fn shell(sandbox: &Sandbox, script: &str) -> String {
    let mut command = Command::new("timeout");
    command
        .args(["30", "sh", "-ec", script])
        .current_dir(sandbox.root());
    let output = command.output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test]
async fn no_protocol_serves_a_client_outside_the_allow_list() {
    let sandbox = Sandbox::new();
    let proxies = [("DEVFLOW_FRONTEND__TRUSTED_PROXIES", "127.0.0.0/8,::1")];
    let server = sandbox.start(SERVE, &proxies, 2);
    let fixture = Fixture::create(http_address(&server)).await;
    let member = fixture.token("colleague", "all").await;
    let repository = format!("/repos/{SECRET}/{SECRET}-app");
    let issue = fixture
        .call(&member, &format!("GET {repository}/issues/1"), json!({}))
        .await;
    let upload = Request::new(
        "PUT",
        &format!("/api/packages/{SECRET}/generic/{SECRET}-tool/1/a"),
    );
    assert_eq!(
        fixture
            .send(upload.body("text/plain", "a"), &member)
            .await
            .status,
        201
    );
    let ssh = server.listener("ssh").unwrap();
    let ssh = ssh.rsplit(['/', '@']).next().unwrap();
    let list_refs = |key: &str| {
        let options = "-F none -o IdentitiesOnly=yes -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null";
        let url = format!("ssh://git@{ssh}/{SECRET}/{SECRET}-app.git");
        shell(
            &sandbox,
            &format!("GIT_SSH_COMMAND=\"ssh {options} -i $PWD/{key}\" git ls-remote '{url}'"),
        )
    };
    for (name, parent) in [("personal", "/user"), ("deploy", repository.as_str())] {
        let key = shell(
            &sandbox,
            &format!("ssh-keygen -q -t ed25519 -N '' -f {name}; cat {name}.pub"),
        );
        let key = json!({ "title": name, "key": key, "read_only": name == "deploy" });
        fixture
            .call(&member, &format!("POST {parent}/keys"), key)
            .await;
        assert!(list_refs(name).contains("refs/heads/main"), "{name}");
    }

    let refused = fixture
        .send(from(OUTSIDE, set_list(&["192.0.2.0/24"])), &member)
        .await;
    assert!(
        refused.status == 422 && refused.message().contains(OUTSIDE),
        "{}",
        refused.text()
    );
    let saved = fixture
        .send(from(INSIDE, set_list(&["192.0.2.0/24"])), &member)
        .await;
    assert_eq!(saved.json()["networks"], json!(["192.0.2.0/24"]));

    Box::pin(check_tokens(&fixture, &member)).await;
    Box::pin(check_pages(&fixture, &issue["id"].to_string())).await;
    // Without a header, the client is the test's own address.
    Box::pin(assert_refused_everywhere(&fixture, &member)).await;
    for key in ["personal", "deploy"] {
        let error = list_refs(key);
        assert!(error.contains("IP allow list does not include"), "{error}");
    }
    Box::pin(check_administrator(&fixture, &member)).await;
}

/// The list binds an administrator too, who alone can lift it from outside.
async fn check_administrator(fixture: &Fixture, member: &str) {
    let administrator = fixture
        .token(
            ADMINISTRATOR,
            "write:admin write:organization read:repository",
        )
        .await;
    let read = || get("/api/v1/repos/@/@-app");
    assert_eq!(fixture.send(read(), &administrator).await.status, 403);
    assert_eq!(fixture.send(set_list(&[]), member).await.status, 403);
    assert_eq!(
        fixture.send(set_list(&[]), &administrator).await.status,
        200
    );
    assert_eq!(fixture.send(read(), member).await.status, 200);
    let log = fixture
        .send(get("/api/v1/admin/audit"), &administrator)
        .await;
    assert!(log.text().contains("organization.update_ip_allow_list"));
}

//! Every protocol holds back its changes while the job backlog is full.

use std::net::SocketAddr;
use std::process::Command;
use std::time::Duration;

use platform_testkit::{Request, Response};
use serde_json::json;

use crate::support::{Sandbox, http_address};

const PASSWORD: &str = "correct-horse";
const REFUSAL: &str = "behind on background jobs";

/// The frontend runs only scans, so the first other job fills the backlog for good.
const SETTINGS: [(&str, &str); 5] = [
    ("DEVFLOW_ADMIN__NAME", "admin"),
    ("DEVFLOW_ADMIN__PASSWORD", PASSWORD),
    ("DEVFLOW_FRONTEND__JOB_ROLE", "scans"),
    ("DEVFLOW_FRONTEND__JOB_BACKLOG_LIMIT", "1"),
    ("DEVFLOW_FRONTEND__JOB_BACKLOG_WAIT_SECONDS", "0"),
];

async fn send(address: SocketAddr, request: Request) -> Response {
    request.basic("admin", PASSWORD).send(address).await
}

/// Creates the repository `admin/code`, and issues until one is refused.
async fn fill_backlog(address: SocketAddr) {
    let repository = Request::new("POST", "/api/v1/user/repos").json(&json!({ "name": "code" }));
    assert_eq!(send(address, repository).await.status, 201);
    for _ in 0..600 {
        let issue = Request::new("POST", "/api/v1/repos/admin/code/issues");
        let response = send(address, issue.json(&json!({ "title": "Load" }))).await;
        if response.status == 429 {
            return;
        }
        assert_eq!(response.status, 201, "{}", response.text());
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    panic!("the backlog never filled");
}

/// Adds a key to the account, and returns the error of a push with it.
async fn push_over_ssh(sandbox: &Sandbox, http: SocketAddr, ssh: &str) -> String {
    let run = |script: &str| {
        let mut command = Command::new("sh");
        command.args(["-ec", script]).current_dir(sandbox.root());
        command.env("URL", ssh).output().unwrap()
    };
    let key = run("ssh-keygen -q -t ed25519 -N '' -f key; cat key.pub");
    let key = json!({ "title": "key", "key": String::from_utf8(key.stdout).unwrap() });
    let added = send(http, Request::new("POST", "/api/v1/user/keys").json(&key)).await;
    assert_eq!(added.status, 201, "{}", added.text());
    let push = run(r#"
        export GIT_SSH_COMMAND="ssh -F none -i $PWD/key -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
        git init -q work
        git -C work -c user.name=admin -c user.email=admin@example.org commit -q --allow-empty -m first
        git -C work push "$URL/admin/code.git" HEAD:refs/heads/main
    "#);
    assert!(!push.status.success());
    String::from_utf8(push.stderr).unwrap()
}

#[tokio::test]
async fn packages_images_graphql_and_ssh_are_refused_while_the_backlog_is_full() {
    let sandbox = Sandbox::new();
    let line = "serve --data @/data --http 127.0.0.1:0 --ssh 127.0.0.1:0";
    let server = sandbox.start(line, &SETTINGS, 2);
    let http = http_address(&server);
    fill_backlog(http).await;

    let graphql =
        |query: &str| Request::new("POST", "/api/graphql").json(&json!({ "query": query }));
    let manifest = "application/vnd.oci.image.manifest.v1+json";
    for change in [
        Request::new("PUT", "/api/packages/admin/generic/tool/1/tool.bin")
            .body("application/octet-stream", "content"),
        Request::new("PUT", "/v2/admin/image/manifests/latest").body(manifest, "{}"),
        graphql(r#"mutation { closeIssue(input: { issueId: "I" }) { clientMutationId } }"#),
    ] {
        let refused = send(http, change).await;
        assert_eq!(refused.status, 429, "{}", refused.text());
        assert!(refused.text().contains(REFUSAL) && refused.header("retry-after").is_some());
    }
    let viewer = send(http, graphql("{ viewer { login } }")).await;
    assert_eq!(viewer.json()["data"]["viewer"]["login"], "admin");

    let ssh = server.listener("ssh").unwrap();
    let ssh = format!("ssh://git@{}", ssh.rsplit(['/', '@']).next().unwrap());
    let error = push_over_ssh(&sandbox, http, &ssh).await;
    assert!(error.contains(REFUSAL), "{error}");
}

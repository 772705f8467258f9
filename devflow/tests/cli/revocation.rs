//! Access that is revoked through one frontend ends at the next request to another.

use std::net::SocketAddr;

use jepsen::harness::free_address;
use platform_postgres::testing::TestServer;
use platform_testkit::{Request, Response};
use serde_json::{Value, json};

use crate::support::{Sandbox, http_address};

const PASSWORD: &str = "correct-horse";
const FILE: &str = "/api/packages/admin/generic/tool/1/tool.bin";
const REFS: &str = "/admin/code.git/info/refs?service=git-upload-pack";
/// The SHA-256 of `{}`.
const DIGEST: &str = "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

/// Sends a request that must succeed as the administrator.
async fn send_as_admin(address: SocketAddr, request: Request) -> Response {
    let response = request.basic("admin", PASSWORD).send(address).await;
    assert!(response.status < 300, "{}", response.text());
    response
}

async fn send_json(address: SocketAddr, method: &str, route: &str, body: Value) -> Response {
    let request = Request::new(method, &format!("/api/v1{route}"));
    send_as_admin(address, request.json(&body)).await
}

/// Reads a path several times, so that whatever can be cached is cached.
async fn assert_status(address: SocketAddr, path: &str, token: Option<&str>, expected: u16) {
    for _ in 0..3 {
        let mut request = Request::get(path);
        if let Some(token) = token {
            request = request.header("Authorization", &format!("Bearer {token}"));
        }
        let response = request.send(address).await;
        assert_eq!(response.status, expected, "{path}: {}", response.text());
    }
}

async fn revoke_across_frontends(flags: &str) {
    let sandbox = Sandbox::new();
    let (listen, bulk) = (free_address().unwrap(), free_address().unwrap());
    sandbox.run(&format!(
        "cluster init --data @/node --listen {listen} --bulk {bulk}"
    ));
    let _node = sandbox.start("storage-node --data @/node", &[], 2);
    let admin = [
        ("DEVFLOW_ADMIN__NAME", "admin"),
        ("DEVFLOW_ADMIN__PASSWORD", PASSWORD),
    ];
    let frontends = ["first", "second"].map(|name| {
        let invitation = format!("@/{name}.invitation");
        sandbox.run(&format!(
            "cluster invite frontend --data @/node --out {invitation}"
        ));
        sandbox.run(&format!(
            "cluster join --data @/{name} --invitation {invitation}"
        ));
        let line = format!("frontend --data @/{name} --http 127.0.0.1:0 --ssh 127.0.0.1:0{flags}");
        sandbox.start(&line, &admin, 2)
    });
    let [writer, reader] = frontends.each_ref().map(http_address);

    let public = json!({ "name": "code", "private": false });
    send_json(writer, "POST", "/user/repos", public).await;
    assert_status(reader, REFS, None, 200).await;
    let private = json!({ "private": true });
    send_json(writer, "PATCH", "/repos/admin/code", private).await;
    assert_status(reader, REFS, None, 401).await;

    let upload = format!("/v2/admin/image/blobs/uploads/?digest={DIGEST}");
    for request in [Request::new("PUT", FILE), Request::new("POST", &upload)] {
        send_as_admin(writer, request.body("application/octet-stream", "{}")).await;
    }
    let new_token = json!({ "name": "ci", "scopes": ["all"] });
    let created = send_json(writer, "POST", "/users/admin/tokens", new_token).await;
    let created = created.json();
    let token = created["sha1"].as_str().unwrap();
    let login = Request::get("/v2/token").basic("admin", token);
    let login = login.send(reader).await.json();
    let blob = format!("/v2/admin/image/blobs/{DIGEST}");
    let reads = [
        (FILE, token),
        (REFS, token),
        (blob.as_str(), login["token"].as_str().unwrap()),
    ];
    for (path, token) in reads {
        assert_status(reader, path, Some(token), 200).await;
    }
    let revoke = Request::new("DELETE", "/api/v1/users/admin/tokens/ci");
    send_as_admin(writer, revoke).await;
    for (path, token) in reads {
        assert_status(reader, path, Some(token), 401).await;
    }
}

#[tokio::test]
async fn revoked_access_ends_at_the_next_request_on_sqlite() {
    revoke_across_frontends("").await;
}

#[tokio::test]
async fn revoked_access_ends_at_the_next_request_on_postgres() {
    let Some(postgres) = TestServer::shared() else {
        return;
    };
    let url = postgres.url(&postgres.create_database(""));
    revoke_across_frontends(&format!(" --database {url}")).await;
}

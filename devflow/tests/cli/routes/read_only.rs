//! Sends every change of both REST APIs, and one of each other protocol, to a read-only site and a read-only owner.

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::{Browser, Request};
use serde_json::json;

use crate::routes::backup::{differences, read_all};
use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::github::route::Route;
use crate::routes::operation::Operation;
use crate::support::{Sandbox, http_address};

const MESSAGE: &str = "back at noon";
const SWITCH: &str = "/admin/read-only";

/// The reads that report on the server itself.
const VOLATILE: [&str; 4] = ["/admin/", "/rate_limit", "/registry/storage", "/search"];

/// `~` is the repository, and `@` its owner.
fn expand(path: &str) -> String {
    path.replace('~', "/@/@-app").replace('@', SECRET)
}

fn first_line(request: &Request) -> String {
    request.head().lines().next().unwrap().to_owned()
}

async fn rest_changes(fixture: &Fixture) -> Vec<Request> {
    let description = fixture.description().await;
    let mut changes = Vec::new();
    for it in Operation::all(&description) {
        if it.is_change() && !it.path.starts_with(SWITCH) {
            changes.push(it.request(&it.url(|name| fixture.parameter(it.path, name))));
        }
    }
    for it in Route::all(fixture.address).await {
        if it.is_change() {
            changes.push(it.request(&it.url(fixture)));
        }
    }
    changes
}

/// Sends requests, and returns the first lines of those that the window has refused.
async fn refused(fixture: &Fixture, token: &str, requests: Vec<Request>) -> Vec<String> {
    let mut lines = Vec::new();
    for request in requests {
        let line = first_line(&request);
        let response = fixture.send(request, token).await;
        if response.status == 503 && response.text().contains(MESSAGE) {
            lines.push(line);
        }
    }
    lines
}

/// Checks that each client finds the message where it looks for errors.
async fn check_protocols(fixture: &Fixture, token: &str) {
    let graphql =
        |query: &str| Request::new("POST", "/api/graphql").json(&json!({ "query": expand(query) }));
    let query = r#"{ repository(owner: "@", name: "@-app") { issue(number: 1) { id } } }"#;
    let found = fixture.send(graphql(query), token).await.json();
    let id = &found["data"]["repository"]["issue"]["id"];
    assert!(id.is_string(), "{found}");
    let comment = format!(
        r#"mutation {{ addComment(input: {{subjectId: {id}, body: "x"}}) {{ clientMutationId }} }}"#
    );
    let arguments = json!({ "owner": SECRET, "repo": expand("@-app"), "title": "x" });
    let call = json!({ "name": "create_issue", "arguments": arguments });
    let mcp = Request::new("POST", "/mcp")
        .header("Accept", "application/json, text/event-stream")
        .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call }));
    let lfs = |operation: &str| {
        let objects = [json!({ "oid": "0".repeat(64), "size": 1 })];
        let batch = json!({ "operation": operation, "objects": objects });
        Request::new("POST", &expand("~.git/info/lfs/objects/batch"))
            .header("Accept", "application/vnd.git-lfs+json")
            .body("application/vnd.git-lfs+json", batch.to_string())
    };
    let image = Request::new("POST", &expand("/v2/@/@-image/blobs/uploads/"));
    let yank = expand("/api/packages/@/cargo/api/v1/crates/tool/1.0.0/yank");
    for (request, status, pointer) in [
        (graphql(&comment), 200, "/errors/0/message"),
        (mcp, 200, "/result/content/0/text"),
        (lfs("upload"), 403, "/message"),
        (image, 403, "/errors/0/message"),
        (Request::new("DELETE", &yank), 403, "/errors/0/detail"),
    ] {
        let line = first_line(&request);
        let response = fixture.send(request, token).await;
        assert_eq!(response.status, status, "{line}: {}", response.text());
        let body = response.json();
        let shown = body.pointer(pointer).and_then(|it| it.as_str());
        assert!(
            shown.is_some_and(|it| it.contains(MESSAGE)),
            "{line}: {body}"
        );
    }
    let preview = Request::new("POST", "/api/v1/markdown").json(&json!({ "text": "a" }));
    for request in [lfs("download"), preview] {
        assert_eq!(fixture.send(request, token).await.status, 200);
    }
}

async fn check_pages(fixture: &Fixture) {
    let browser = Browser::connect(fixture.address);
    let account = [("name", "colleague"), ("password", PASSWORD)];
    assert_eq!(
        browser.submit("/login", "/login", &account).await.status,
        303
    );
    let form = expand("~/issues/new");
    assert!(browser.page(&form).await.contains(MESSAGE));
    let text = [("title", "An hour of <work>")];
    let refusal = browser.upload(&form, &form, &text, &[]).await;
    assert_eq!(refusal.status, 503);
    assert!(refusal.text().contains("An hour of &lt;work&gt;"));
}

#[tokio::test]
async fn a_read_only_site_or_owner_refuses_every_change() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &[("DEVFLOW_ADVISORIES__OSV_ECOSYSTEMS", "[]")],
        1,
    );
    let fixture = &Fixture::create(http_address(&server)).await;
    let token = &fixture.token(ADMINISTRATOR, "all write:admin").await;
    let switch = async |method: &str, owner: &str| {
        let line = format!("{method} {SWITCH}{owner}");
        fixture
            .call(token, &line, json!({ "message": MESSAGE }))
            .await
    };
    let read = async || {
        let mut bodies = read_all(fixture, token).await;
        bodies.retain(|url, _| !VOLATILE.iter().any(|it| url.contains(it)));
        for body in bodies.values_mut() {
            // Storage maintenance goes on, and changes the size of a repository.
            let fields = body.split(',').filter(|it| !it.starts_with(r#""size":"#));
            *body = Vec::from_iter(fields).join(",");
        }
        bodies
    };

    switch("PUT", "").await;
    // The first reads may still store what they compute.
    read().await;
    let before = read().await;
    let mut by_site = refused(fixture, token, rest_changes(fixture).await).await;
    assert!(by_site.len() > 100, "{by_site:#?}");
    assert_eq!(differences(&before, &read().await), "");
    Box::pin(check_protocols(fixture, token)).await;
    Box::pin(check_pages(fixture)).await;

    // Whatever tried to write there and concerns the organisation must be refused for it alone.
    switch("PUT", &expand("/@")).await;
    switch("DELETE", "").await;
    let by_id = [
        "/teams/",
        "/repositories/",
        "/deleted/",
        "/registry/packages/",
    ];
    by_site.retain(|line| {
        (line.contains(SECRET) || by_id.iter().any(|it| line.contains(it)))
            && !line.contains("/admin/")
    });
    let mut changes = rest_changes(fixture).await;
    changes.retain(|it| by_site.contains(&first_line(it)));
    let by_owner = refused(fixture, token, changes).await;
    by_site.retain(|line| !by_owner.contains(line));
    assert!(by_site.is_empty(), "{by_site:#?}");
    Box::pin(check_protocols(fixture, token)).await;
    Box::pin(check_pages(fixture)).await;
    let repository = json!({ "name": "elsewhere" });
    fixture.call(token, "POST /user/repos", repository).await;
    let path = format!("/api/v1/repos/{ADMINISTRATOR}/elsewhere/transfer");
    let transfer = Request::new("POST", &path).json(&json!({ "new_owner": SECRET }));
    assert_eq!(refused(fixture, token, vec![transfer]).await.len(), 1);

    switch("DELETE", &expand("/@")).await;
    let issue = expand("POST /repos~/issues");
    fixture.call(token, &issue, json!({ "title": "x" })).await;
    let log = fixture.call(token, "GET /admin/audit", json!({})).await;
    assert!(log.to_string().contains("read_only.disable"), "{log}");
}

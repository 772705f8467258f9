//! Walks every protocol of a site that requires signing in, with all of its content public.

use std::collections::BTreeSet;

use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::{Browser, Request, git};
use serde_json::json;

use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::github::route::Route;
use crate::routes::operation::Operation;
use crate::support::{Sandbox, http_address};

/// `~` is the repository, and `@` its owner.
const PROTOCOL_READS: &str = "~.git/info/refs?service=git-upload-pack ~/raw/branch/main/README.md ~/archive/main.zip \
    /v2/@/@-image/manifests/v1 /v2/@/@-image/tags/list /api/packages/@/generic/tool/1/a.txt \
    /api/packages/@/cargo/config.json ~/releases.atom /reader.keys";

/// The routes that a sign-in needs, and those that describe only the product.
const OPEN: [&str; 7] = [
    "/-/assets/",
    "/-/theme",
    "/login",
    "/user/forgot_password",
    "/user/login",
    "/api/openapi.json",
    "/api/v1/version",
];

fn expand(path: &str) -> String {
    path.replace('~', "/@/@-app").replace('@', SECRET)
}

/// Returns the addresses that an anonymous client can read, by following links.
async fn crawl(fixture: &Fixture) -> BTreeSet<String> {
    let mut queue = Vec::from_iter(PROTOCOL_READS.split(' ').chain(["/", "~"]).map(expand));
    let (mut seen, mut served) = (BTreeSet::new(), BTreeSet::new());
    while let Some(path) = queue.pop() {
        let shape = Vec::from_iter(path.split('/').filter(|it| it.len() != 40).take(6)).join("/");
        if path.starts_with("/-/help/")
            || OPEN.iter().any(|it| path.starts_with(it))
            || !seen.insert(shape)
        {
            continue;
        }
        let response = fixture.send(Request::get(&path), "").await;
        if response.status == 200 {
            let text = response.text();
            let links = text
                .split(" href=\"")
                .skip(1)
                .filter_map(|it| it.split(['"', '?', '#']).next());
            queue.extend(links.filter(|it| it.starts_with('/')).map(str::to_owned));
            served.insert(path);
        }
    }
    served
}

/// Returns a request for every route of the REST APIs, and for each protocol that is not read with a plain `GET`.
async fn requests(fixture: &Fixture) -> Vec<Request> {
    let description = fixture.description().await;
    let operations = Operation::all(&description)
        .into_iter()
        .filter(|it| it.path != "/version");
    let mut all = Vec::from_iter(
        operations.map(|it| it.request(&it.url(|name| fixture.parameter(it.path, name)))),
    );
    all.extend(
        Route::all(fixture.address)
            .await
            .iter()
            .map(|it| it.request(&it.url(fixture))),
    );
    let token = fixture.send(Request::get("/v2/token"), "").await.json()["token"].take();
    let batch =
        json!({ "operation": "download", "objects": [{ "oid": "0".repeat(64), "size": 1 }] });
    all.extend([
        Request::new("POST", "/api/graphql").json(&json!({ "query": "{ __typename }" })),
        Request::new("POST", "/mcp")
            .json(&json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/list" })),
        Request::new("POST", &expand("~.git/info/lfs/objects/batch"))
            .header("Accept", "application/vnd.git-lfs+json")
            .body("application/vnd.git-lfs+json", batch.to_string()),
        Request::new("POST", &expand("~.git/git-upload-pack"))
            .body("application/x-git-upload-pack-request", "0000"),
        Request::get(&expand("/v2/@/@-image/manifests/v1")).header(
            "Authorization",
            &format!("Bearer {}", token.as_str().unwrap()),
        ),
        Request::get("/v2/_catalog"),
        Request::get("/-/live?topics=issue.1&once=true"),
    ]);
    let formats = [
        registry_huggingface::ALL,
        registry_infrastructure::ALL,
        registry_languages::ALL,
        registry_models::ALL,
        registry_systems::ALL,
    ]
    .concat();
    all.extend(
        formats
            .iter()
            .map(|it| Request::get(&format!("/api/packages/{SECRET}/{}/tool", it.name()))),
    );
    all
}

#[tokio::test]
async fn a_site_that_requires_signing_in_refuses_anonymous_clients_of_every_protocol() {
    let sandbox = Sandbox::new();
    let mut server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &[],
        2,
    );
    let mut fixture = Fixture::create(http_address(&server)).await;
    let token = fixture.token(ADMINISTRATOR, "all write:admin").await;
    let upload = Request::new("PUT", &expand("/api/packages/@/generic/tool/1/a.txt"))
        .body("text/plain", "a");
    assert_eq!(fixture.send(upload, &token).await.status, 201);
    for path in [
        "/orgs/@",
        "/repos~",
        "/packages/@/generic/tool/-/settings",
        "/packages/@/container/@-image/-/settings",
    ] {
        fixture
            .call(
                &token,
                &format!("PATCH {}", expand(path)),
                json!({ "visibility": "public" }),
            )
            .await;
    }
    let (served, mut requests) = (crawl(&fixture).await, requests(&fixture).await);
    let unreadable = Vec::from_iter(
        PROTOCOL_READS
            .split(' ')
            .filter(|it| !served.contains(&expand(it))),
    );
    assert!(
        served.len() > 60 && unreadable.is_empty(),
        "{} {unreadable:?}",
        served.len()
    );
    requests.extend(served.iter().map(|it| Request::get(it)));

    fixture
        .call(
            &token,
            "PATCH /admin/settings/policy",
            json!({ "require_sign_in": true }),
        )
        .await;
    server.kill().unwrap();
    server.restart().unwrap();
    fixture.address = http_address(&server);
    let mut open = Vec::new();
    for request in requests {
        let line = request.head().lines().next().unwrap().to_owned();
        let response = fixture.send(request, "").await;
        if response.status != 401
            && !response
                .header("location")
                .is_some_and(|it| it.starts_with("/login"))
        {
            open.push(format!("{} {line}", response.status));
        }
    }
    assert!(open.is_empty(), "{}", open.join("\n"));

    check_signed_in(&sandbox, &fixture, token).await;
}

async fn check_signed_in(sandbox: &Sandbox, fixture: &Fixture, token: String) {
    for path in PROTOCOL_READS.split(' ') {
        let response = fixture.send(Request::get(&expand(path)), &token).await;
        assert_eq!(response.status, 200, "{path}");
        assert!(
            !response
                .header("cache-control")
                .unwrap_or_default()
                .contains("public"),
            "{path}"
        );
        assert!(!path.contains("cargo") || response.json()["auth-required"] == true);
    }
    let url = format!("{}{}", fixture.address, expand("~.git"));
    git::fails(sandbox.root(), &["clone", &format!("http://{url}")]).await;
    git::git(
        sandbox.root(),
        &["clone", &format!("http://git:{token}@{url}")],
    )
    .await;
    let browser = Browser::connect(fixture.address);
    browser
        .submit(
            "/login",
            "/login",
            &[("name", "outsider"), ("password", PASSWORD)],
        )
        .await;
    assert!(browser.page(&expand("~")).await.contains("README.md"));
}

//! Walks every route with a token that is older than the organisation allows.

use jepsen::harness::ADMINISTRATOR;
use platform_postgres::testing::TestServer;
use platform_testkit::Request;
use serde_json::json;

use super::account_policies::SERVE;
use super::fixture::{Fixture, SECRET};
use super::github::route::Route;
use super::operation::Operation;
use crate::support::{Sandbox, http_address};

/// The routes of the account's own memberships and past actions.
const PERSONAL: [&str; 6] = [
    "/user/audit",
    "/user/teams",
    "/user/memberships/",
    "/members/colleague",
    "/public_members/colleague",
    "/memberships/colleague",
];

async fn requests(fixture: &Fixture) -> Vec<Request> {
    let description = fixture.description().await;
    let mut all = Vec::from_iter(
        Operation::all(&description)
            .iter()
            .map(|it| it.request(&it.url(|name| fixture.parameter(it.path, name)))),
    );
    all.extend(
        Route::all(fixture.address)
            .await
            .iter()
            .map(|it| it.request(&it.url(fixture))),
    );
    for path in [
        "/@/@-app.git/info/refs?service=git-upload-pack",
        "/@/@-app/raw/branch/main/README.md",
        "/v2/@/@-image/manifests/v1",
        "/v2/_catalog",
    ] {
        all.push(Request::get(&path.replace('@', SECRET)));
    }
    all.push(
        Request::new("PUT", &format!("/api/packages/{SECRET}/generic/tool/1/a"))
            .body("text/plain", "a"),
    );
    all
}

/// Checks that a token of `colleague` neither reads nor changes anything of the organisation.
pub(super) async fn assert_refused_everywhere(fixture: &Fixture, token: &str) {
    let (mut violations, mut refused) = (Vec::new(), 0);
    for request in requests(fixture).await {
        let line = request.head().lines().next().unwrap().to_owned();
        let is_change = !line.starts_with("GET") && !line.starts_with("HEAD");
        if PERSONAL.iter().any(|it| line.contains(it))
            || is_change && !line.contains(SECRET) && !line.contains("/teams/")
        {
            continue;
        }
        let response = fixture.send(request, token).await;
        let (status, text) = (response.status, response.text());
        refused += usize::from(status == 403);
        let is_right =
            match is_change || line.contains(&format!("{SECRET}-")) || line.contains("/projects/1")
            {
                // GitHub's search refuses a hidden repository as invalid.
                true if line.contains("/v3/search/") && status == 422 => true,
                true => [401, 403, 404].contains(&status),
                false => status < 500 && !text.contains(&format!("{SECRET}-")),
            };
        if !is_right {
            violations.push(format!("{line}: {status} {text:.120}"));
        }
    }
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
    assert!(refused > 400, "{refused}");
}

#[tokio::test]
async fn no_route_serves_a_token_that_is_older_than_the_organisation_allows() {
    // Only there can the test change the token's age from outside.
    let Some(postgres) = TestServer::shared() else {
        return;
    };
    let (sandbox, database) = (Sandbox::new(), postgres.create_database(""));
    let server = sandbox.start(
        SERVE,
        &[("DEVFLOW_DATABASE__URL", &postgres.url(&database))],
        1,
    );
    let fixture = Fixture::create(http_address(&server)).await;
    let old = fixture.token("colleague", "all").await;
    postgres.sql(
        &database,
        "UPDATE devflow.tokens SET created = created - 864000000",
    );
    let new = fixture.token(ADMINISTRATOR, "write:organization").await;
    fixture
        .call(
            &new,
            &format!("PATCH /orgs/{SECRET}/policy"),
            json!({ "max_token_days": 7 }),
        )
        .await;
    assert_refused_everywhere(&fixture, &old).await;
    let key = Request::new("POST", "/api/v1/user/keys").body(
        "application/json",
        format!("{{{}}}", super::token_limits::KEY),
    );
    assert_eq!(fixture.send(key, &old).await.status, 403);
}

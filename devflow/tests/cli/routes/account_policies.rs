//! Required two-factor authentication and service accounts, across all modules.

use std::time::Duration;

use frontend_core::time::rfc3339;
use jepsen::harness::{ADMINISTRATOR, PASSWORD};
use platform_testkit::Browser;
use platform_testkit::two_factor::enroll;
use runtime::Runtime;
use serde_json::json;

use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::operation::Operation;
use crate::support::{Sandbox, http_address};

pub(super) const SERVE: &str = "serve --data @/data --http localhost:0 --ssh localhost:0";

/// The routes of a member's own memberships and past actions, which stay open.
const PERSONAL: [&str; 5] = [
    "/user/audit",
    "/user/audit/export",
    "/user/teams",
    "/orgs/{org}/members/{username}",
    "/orgs/{org}/public_members/{username}",
];

async fn enroll_user(fixture: &Fixture, name: &str) {
    let browser = Browser::connect(fixture.address);
    browser
        .post("/login", &[("name", name), ("password", PASSWORD)])
        .await;
    enroll(&browser, PASSWORD, Runtime::real().clock.now()).await;
}

pub(super) async fn require_two_factor(fixture: &Fixture) {
    let token = fixture.token(ADMINISTRATOR, "write:organization").await;
    enroll_user(fixture, ADMINISTRATOR).await;
    let line = format!("PUT /orgs/{SECRET}/two_factor");
    fixture
        .call(&token, &line, json!({ "required": true }))
        .await;
}

#[tokio::test]
async fn no_route_serves_an_owner_who_lacks_a_required_second_factor() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 1);
    let fixture = Fixture::create(http_address(&server)).await;
    let token = fixture.token("colleague", "all").await;
    require_two_factor(&fixture).await;
    let description = fixture.description().await;
    let (mut violations, mut explained) = (Vec::new(), 0);
    for operation in Operation::all(&description) {
        let (method, path) = (operation.method, operation.path);
        let url = operation.url(|name| fixture.parameter(path, name));
        let is_inside = url.contains(SECRET) || path.starts_with("/teams/");
        if PERSONAL.contains(&path) || (operation.is_change() && !is_inside) {
            continue;
        }
        let response = fixture.send(operation.request(&url), &token).await;
        let (status, text) = (response.status, response.text());
        explained += usize::from(text.contains("two-factor authentication is required"));
        let is_right = match operation.is_change() || path.contains("{repo}") {
            true => [401, 403, 404].contains(&status),
            // The organisation's name stays known, but not those of its parts.
            false => status < 500 && !text.contains(&format!("{SECRET}-")),
        };
        if !is_right {
            violations.push(format!("{method} {path}: {status} {text:.120}"));
        }
    }
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
    assert!(explained > 200, "{explained}");
}

#[tokio::test]
async fn a_required_approval_needs_a_second_person_who_complies() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 1);
    let fixture = Fixture::create(http_address(&server)).await;
    let call = async |token: &str, line: &str, body| {
        let line = line.replace('~', &format!("/repos/{SECRET}/{SECRET}-app"));
        fixture.call(token, &line, body).await
    };
    let owner = fixture.token("colleague", "all").await;
    let accounts = format!("POST /orgs/{SECRET}/service_accounts");
    call(&owner, &accounts, json!({ "username": "robot" })).await;
    for name in ["robot", "reader"] {
        call(&owner, &format!("PUT ~/collaborators/{name}"), json!({})).await;
    }
    let expires = rfc3339(Runtime::real().clock.now().plus(Duration::from_secs(3600)));
    let options = json!({ "name": "ci", "scopes": ["write:repository"], "expires_at": expires });
    let robot = call(&owner, &format!("{accounts}/robot/tokens"), options).await;
    let robot = robot["sha1"].as_str().unwrap();
    call(
        robot,
        "POST ~/contents/lock",
        json!({ "content": "YQo=", "new_branch": "update" }),
    )
    .await;
    call(
        robot,
        "POST ~/pulls",
        json!({ "title": "Update", "head": "update", "base": "main" }),
    )
    .await;
    call(
        &owner,
        "POST ~/branch_protections",
        json!({ "rule_name": "main", "required_approvals": 1 }),
    )
    .await;
    let is_approved = async |number: u64| {
        let found = call(
            robot,
            &format!("GET ~/pulls/{number}/merge/requirements"),
            json!({}),
        )
        .await;
        let mut items = found["requirements"].as_array().unwrap().iter();
        items.find(|item| item["kind"] == "approvals").unwrap()["met"] == true
    };
    let reader = fixture.token("reader", "write:repository").await;
    for (token, number, counts) in [
        (robot, 2, false),
        (owner.as_str(), 3, false),
        (reader.as_str(), 3, true),
    ] {
        call(
            token,
            &format!("POST ~/pulls/{number}/reviews"),
            json!({ "event": "APPROVED" }),
        )
        .await;
        assert_eq!(is_approved(number).await, counts, "pull request {number}");
    }
    require_two_factor(&fixture).await;
    assert!(!is_approved(3).await);
    enroll_user(&fixture, "reader").await;
    assert!(is_approved(3).await);
}

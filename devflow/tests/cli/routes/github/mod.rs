//! The same walk over every route of `/api/v3`, which the server lists itself.

mod docs;
pub(super) mod route;

use crate::routes::account_policies::{SERVE, require_two_factor};
use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::github::route::Route;
use crate::routes::{Caller, Expected, violation};
use crate::support::{Sandbox, http_address};

/// The routes that concern no account or repository.
const PUBLIC: &[&str] = &[
    "/",
    "/gitignore/*",
    "/licenses*",
    "/markdown*",
    "/meta",
    "/rate_limit",
];

/// The routes on which a token of any scope reads public accounts.
const PUBLIC_PROFILES: &[&str] = &[
    "/apps/{app_slug}",
    "/user/{account_id}",
    "/users/{username}",
    "/users/{username}/keys",
    "/users/{username}/ssh_signing_keys",
];

/// The routes that change nothing, whatever their method.
const WITHOUT_EFFECT: &[&str] = &["/repositories/{repository_id}/{path}"];

/// The changes by which readers take part. None of them changes what others wrote.
const PARTICIPATION: &[&str] = &[
    "/user/memberships/orgs/{org}",
    "/user/starred/*",
    "~/subscription",
    "~/notifications",
    "POST ~/actions/runs/{run_id}/pending_deployments",
    "POST ~/forks",
    "POST ~/generate",
    "POST ~/issues",
    "POST ~/issues/{issue_number}/comments",
    "POST ~/pulls",
    "POST ~/pulls/{pull_number}/comments",
    "POST ~/pulls/{pull_number}/comments/{comment_id}/replies",
    "POST ~/pulls/{pull_number}/reviews",
    "~/issues/comments/{comment_id}/reactions*",
    "~/issues/{issue_number}/reactions*",
    "~/pulls/comments/{comment_id}/reactions*",
];

/// The parts of the paths of settings that readers may not see either.
const SETTINGS: &[&str] = &[
    "/actions/permissions",
    "/environments",
    "/hooks",
    "/keys",
    "/runner",
    "secrets",
    "variables",
];

/// The routes of a member's own memberships, which stay open without a required second factor.
const PERSONAL: &[&str] = &[
    "/user/teams",
    "/user/memberships/orgs/{org}",
    "/orgs/{org}/members/{username}",
    "DELETE /orgs/{org}/memberships/{username}",
    "/orgs/{org}/public_members/{username}",
];

fn expected(caller: Caller, route: &Route) -> Expected {
    let is_change = route.is_change() && !route.is_among(WITHOUT_EFFECT);
    let is_setting = SETTINGS.iter().any(|part| route.path.contains(part));
    let is_stranger = matches!(
        caller,
        Caller::Anonymous | Caller::Outsider | Caller::PublicOnly
    );
    match caller {
        _ if route.is_among(PUBLIC) => Expected::NoSecret,
        Caller::WrongScope if route.is_among(PUBLIC_PROFILES) => Expected::NoSecret,
        Caller::WrongScope => Expected::Forbidden,
        Caller::ReadOnly | Caller::Anonymous if is_change => Expected::Forbidden,
        _ if is_stranger && route.is_private() => Expected::Hidden,
        _ if is_stranger && !is_change => Expected::NoSecret,
        Caller::Reader if route.is_among(PARTICIPATION) => Expected::Permitted,
        Caller::Reader if route.is_private() && (is_change || is_setting) => Expected::Forbidden,
        _ => Expected::Permitted,
    }
}

/// Sends the routes with a token, and describes each response that `caller` must not get.
async fn walk(fixture: &Fixture, routes: &[Route], caller: Caller, token: &str) -> Vec<String> {
    let mut violations = Vec::new();
    for route in routes {
        let (url, request) = (route.url(fixture), |url: &str| route.request(url));
        let found = violation(
            fixture,
            caller,
            token,
            expected(caller, route),
            &url,
            &request,
        )
        .await;
        violations.extend(found.map(|text| format!("{} {} {text}", route.method, route.path)));
    }
    violations
}

#[tokio::test]
async fn every_route_checks_its_permission_and_its_token_scope() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 1);
    let fixture = Fixture::create(http_address(&server)).await;
    let mut routes = Route::all(fixture.address).await;
    let mut violations = Vec::new();
    // A refusal proves nothing if another route gave it.
    for route in &routes {
        let response = fixture.send(route.request(&route.url(&fixture)), "").await;
        let answered = response.header("x-devflow-route");
        if answered != Some(&route.path.replace('~', "/repos/{owner}/{repo}")) {
            violations.push(format!("{} is answered by {answered:?}", route.path));
        }
    }
    for (caller, token) in &fixture.tokens {
        violations.extend(walk(&fixture, &routes, *caller, token).await);
    }

    // The walk reaches real resources: with a reader's token, an outsider is reported for them.
    routes.retain(|route| !route.is_change());
    let (_, token) = fixture
        .tokens
        .iter()
        .find(|it| it.0 == Caller::Reader)
        .unwrap();
    let served = walk(&fixture, &routes, Caller::Outsider, token).await;
    for path in [
        "/orgs/{org}/teams/{team_slug}",
        "/search/code",
        "/search/commits",
        "/search/issues",
        "/search/repositories",
        "/search/users",
        "~/contents/{path}",
        "~/git/ref/{ref}",
        "~/issues/comments/{comment_id}",
        "~/labels/{name}",
        "~/milestones/{milestone_number}",
        "~/pulls/comments/{comment_id}",
        "~/pulls/{pull_number}/reviews/{review_id}",
        "~/releases/{release_id}",
    ] {
        let start = format!("GET {path} as");
        if !served
            .iter()
            .any(|line| line.starts_with(&start) && line.contains("but 200"))
        {
            violations.push(format!("{path} reaches nothing"));
        }
    }
    violations.extend(served.into_iter().filter(|line| line.contains("but 50")));
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
}

#[tokio::test]
async fn no_route_serves_an_owner_who_lacks_a_required_second_factor() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(SERVE, &[], 1);
    let fixture = Fixture::create(http_address(&server)).await;
    let token = fixture.token("colleague", "all").await;
    require_two_factor(&fixture).await;
    let (mut violations, mut explained) = (Vec::new(), 0);
    for route in Route::all(fixture.address).await {
        if route.is_among(PERSONAL) || (route.is_change() && !route.is_private()) {
            continue;
        }
        let response = fixture
            .send(route.request(&route.url(&fixture)), &token)
            .await;
        let (status, text) = (response.status, response.text());
        explained += usize::from(text.contains("two-factor authentication is required"));
        let is_right = match route.is_change() || route.path.starts_with('~') {
            true => [401, 403, 404].contains(&status),
            // The organisation's name stays known, but not those of its parts.
            false => status < 500 && !text.contains(&format!("{SECRET}-")),
        };
        if !is_right {
            violations.push(format!(
                "{} {}: {status} {text:.120}",
                route.method, route.path
            ));
        }
    }
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));
    assert!(explained > 200, "{explained}");
}

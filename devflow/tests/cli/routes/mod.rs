//! Walks every operation in the served OpenAPI file against a private organisation and repository.
//!
//! No route is listed here, so those of a new module are covered as soon as it is mounted. A request
//! that must be refused has to get 401, 403 or 404: a 422 means that its input was examined first.
//! Callers who may see the resource must not get 404 either, so a route without a check cannot pass
//! by not finding the made-up id of one of its parts.

mod account_policies;
mod allow_list;
mod backup;
mod fixture;
mod github;
mod operation;
mod permissions;
mod read_only;
mod reads;
mod site_policy;
mod token_age;
mod token_limits;

use platform_testkit::Request;

use crate::routes::fixture::{Fixture, SECRET};
use crate::routes::operation::Operation;
use crate::support::{Sandbox, http_address};

/// The changes that reading a repository permits.
const CHANGES_BY_READERS: [&str; 4] = ["/forks", "/generate", "/subscription", "/user/starred/"];

/// The operations below a repository by which its readers take part. They may not change what others
/// wrote, so no operation on the fixture's own texts is listed.
const PARTICIPATION: [(&str, &str); 14] = [
    ("post", "/actions/runs/{run}/pending_deployments"),
    ("post", "/file-contents"),
    ("post", "/issues"),
    ("post", "/issues/{index}/comments"),
    ("post", "/issues/{index}/reactions"),
    ("delete", "/issues/{index}/reactions"),
    ("post", "/issues/comments/{comment_id}/reactions"),
    ("delete", "/issues/comments/{comment_id}/reactions"),
    ("put", "/notifications"),
    ("post", "/pulls"),
    ("post", "/pulls/{index}/comments"),
    ("post", "/pulls/{index}/comments/{id}/replies"),
    ("post", "/pulls/{index}/reviews"),
    ("put", "/pulls/{index}/viewed_files"),
];

/// The parts of the paths of settings that readers may not see either.
const SETTINGS: [&str; 13] = [
    "/automations",
    "/devflow/status",
    "/devflow/tasks",
    "/pull_mirror",
    "/purges",
    "/push_mirrors",
    "/security/settings",
    "/hooks",
    "/actions/secrets",
    "/actions/variables",
    "/actions/runner",
    "/actions/policy",
    "/environments",
];

/// The routes on which a token of any scope reads public accounts.
const PUBLIC_PROFILES: [&str; 2] = ["/users/{name}", "/users/{name}/keys"];

/// The tags of the operations that concern no account or repository.
const PUBLIC_TAGS: [&str; 2] = ["miscellaneous", "settings"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Caller {
    Anonymous,
    /// A user with no part in the organisation.
    Outsider,
    /// A member of a team that reads everything.
    Reader,
    /// The owner, who is also a site administrator, with a token for a category that no route uses.
    WrongScope,
    /// The owner with a token that reads every category.
    ReadOnly,
    /// The owner with a `public-only` token.
    PublicOnly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expected {
    /// The caller may do this, or it concerns the caller's own account; it is not sent.
    Permitted,
    /// Any response that reveals nothing private.
    NoSecret,
    /// 401, 403 or 404, the same as for an organisation that does not exist.
    Hidden,
    /// 403, or 401 from a route that accepts no token at all.
    Forbidden,
}

fn expected(caller: Caller, operation: &Operation<'_>) -> Expected {
    let path = operation.path;
    let is_admin = path.starts_with("/admin/") || path.starts_with("/registry/storage/");
    let is_private = is_admin
        || ["{org}", "{owner}", "{repo}"]
            .iter()
            .any(|name| path.contains(name))
        || [
            "/teams/",
            "/repositories/",
            "/deleted/",
            "/registry/packages/",
        ]
        .iter()
        .any(|start| path.starts_with(start));
    let is_public = !is_private && PUBLIC_TAGS.contains(&operation.tag());
    let is_of_other_user = path.starts_with("/users/");
    let is_change = operation.is_change() && !is_public;
    let below_repository = path
        .strip_prefix("/repos/{owner}/{repo}")
        .unwrap_or_default();
    let is_for_readers = PARTICIPATION.contains(&(operation.method, below_repository))
        || CHANGES_BY_READERS
            .iter()
            .any(|part| path.contains(part) && !path.contains("/issues/"));
    match caller {
        // It would revoke the token that the rest of the walk needs.
        _ if (operation.method, path) == ("delete", "/token") => Expected::Permitted,
        _ if is_public => Expected::NoSecret,
        Caller::WrongScope if PUBLIC_PROFILES.contains(&path) && !is_change => Expected::NoSecret,
        Caller::WrongScope => Expected::Forbidden,
        Caller::ReadOnly if is_change => Expected::Forbidden,
        Caller::Anonymous | Caller::Outsider | Caller::PublicOnly if is_private => Expected::Hidden,
        Caller::Anonymous if is_change => Expected::Hidden,
        Caller::Outsider | Caller::Reader if is_change && is_of_other_user => Expected::Hidden,
        Caller::Anonymous | Caller::Outsider | Caller::PublicOnly if !is_change => {
            Expected::NoSecret
        }
        Caller::Reader if is_for_readers => Expected::Permitted,
        Caller::Reader if is_private && SETTINGS.iter().any(|part| path.contains(part)) => {
            Expected::Forbidden
        }
        // Only its owners know of a deleted repository.
        Caller::Reader if path.contains("/deleted/") && is_private => Expected::Hidden,
        Caller::Reader if is_admin || (is_private && is_change) => Expected::Forbidden,
        _ => Expected::Permitted,
    }
}

/// Sends the operations with a token, and describes each response that `caller` must not get.
async fn walk(
    fixture: &Fixture,
    operations: &[Operation<'_>],
    caller: Caller,
    token: &str,
) -> Vec<String> {
    let mut violations = Vec::new();
    for operation in operations {
        let expected = expected(caller, operation);
        let url = operation.url(|name| fixture.parameter(operation.path, name));
        let request = |url: &str| operation.request(url);
        let found = violation(fixture, caller, token, expected, &url, &request).await;
        let (method, path) = (operation.method, operation.path);
        violations.extend(found.map(|text| format!("{method} {path} {text}")));
    }
    violations
}

/// Sends a request unless it is permitted, and describes the response if it is not as expected.
async fn violation(
    fixture: &Fixture,
    caller: Caller,
    token: &str,
    expected: Expected,
    url: &str,
    request: &dyn Fn(&str) -> Request,
) -> Option<String> {
    if expected == Expected::Permitted {
        return None;
    }
    let response = fixture.send(request(url), token).await;
    let (status, text) = (response.status, response.text());
    let mut is_right = !text.contains(SECRET);
    is_right &= match expected {
        Expected::Forbidden => [401, 403].contains(&status),
        Expected::Hidden => [401, 403, 404].contains(&status),
        _ => status < 500,
    };
    if expected == Expected::Hidden && caller != Caller::Reader && url.contains(SECRET) {
        let missing = request(&url.replace(SECRET, "missing"));
        is_right &= fixture.send(missing, token).await.status == status;
    }
    (!is_right).then(|| format!("as {caller:?}: {expected:?}, but {status} {text:.120}"))
}

#[tokio::test]
async fn every_route_checks_its_permission_and_its_token_scope() {
    let sandbox = Sandbox::new();
    let server = sandbox.start(
        "serve --data @/data --http localhost:0 --ssh localhost:0",
        &[],
        1,
    );
    let fixture = Fixture::create(http_address(&server)).await;
    let description = fixture.description().await;
    let mut operations = Operation::all(&description);
    let mut violations = Vec::new();
    for (caller, token) in &fixture.tokens {
        violations.extend(walk(&fixture, &operations, *caller, token).await);
    }
    assert!(violations.is_empty(), "\n{}", violations.join("\n"));

    // The walk reaches real resources and notices when they are served: given the token of a reader,
    // an outsider is reported for many routes.
    operations.retain(|operation| !operation.is_change());
    let (_, token) = fixture
        .tokens
        .iter()
        .find(|(caller, _)| *caller == Caller::Reader)
        .unwrap();
    let served = walk(&fixture, &operations, Caller::Outsider, token).await;
    for path in [
        "/repos/{owner}/{repo}",
        "/repos/search",
        "/repos/issues/search",
        "/repos/{owner}/{repo}/issues/{index}",
        "/repos/{owner}/{repo}/issues/comments/{comment_id}",
        "/repos/{owner}/{repo}/pulls/{index}",
        "/repos/{owner}/{repo}/pulls/{index}/reviews/{id}",
        "/repos/{owner}/{repo}/projects/{project}/cards",
        "/orgs/{org}/projects/{project}/export",
        "/teams/{id}",
        "/packages/{owner}",
        "/registry/search",
        "/registry/packages/{type}/{namespace}/{name}",
        "/registry/packages/{id}/versions/{version}",
        "/registry/registries/{owner}/{name}",
    ] {
        let start = format!("get {path} as");
        assert!(served.iter().any(|line| line.starts_with(&start)), "{path}");
    }
    assert!(served.len() > 40, "{}", served.len());
}

//! Runs each HTTP request in the [gate](platform_db::read_only) of read-only windows.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use frontend_core::AppState;
use http::header;
use platform_db::read_only::Gate;

use crate::reads::{is_below, json_refusal};

/// The paths below which writes go on: signing in and out, the results of running CI jobs, and backups.
const EXEMPT: [&str; 14] = [
    "/login",
    "/logout",
    "/user/login",
    "/user/logout",
    "/user/oauth2",
    "/user/saml",
    "/user/sso",
    "/user/two_factor",
    "/v2/token",
    "/api/actions",
    "/api/actions_pipeline",
    "/twirp/github.actions.results.api.v1.ArtifactService",
    "/twirp/github.actions.results.api.v1.CacheService",
    "/-/admin/backups",
];

/// The route below those by which a CI job opens pull requests.
const PROPOSALS: &str = "/api/actions/devflow/proposals";

/// The roots of the REST APIs.
const REST: [&str; 3] = ["/api/v1", "/api/v3", "/api/uploads"];

fn is_exempt(path: &str) -> bool {
    let is_app_token = (path.strip_prefix("/api/v3/app/installations/"))
        .and_then(|rest| rest.split_once('/'))
        .is_some_and(|(_, rest)| rest == "access_tokens");
    is_app_token || (is_below(path, &EXEMPT) && !is_below(path, &[PROPOSALS]))
}

/// Serves a request in a gate. Pages and native protocols word a refusal themselves.
pub(crate) async fn enforce(
    State(state): State<Arc<AppState>>,
    request: Request,
    next: Next,
) -> Response {
    let path = request.uri().path();
    let is_change = !request.method().is_safe() && !is_exempt(path);
    let is_rest = is_below(path, &REST);
    let gate = Gate::new(&state.forge.db, is_change);
    let response = gate.enter(next.run(request)).await;
    let has_failed = response.status().as_u16() >= 400;
    let Some(window) = gate.refusal().filter(|_| is_rest && has_failed) else {
        return response;
    };
    // A handler can report a refused write as any error, so only its headers are kept.
    let mut refusal = json_refusal(&window.to_string());
    let mut headers = response.into_parts().0.headers;
    for name in [header::CONTENT_LENGTH, header::CONTENT_ENCODING] {
        headers.remove(name);
    }
    headers.extend(std::mem::take(refusal.headers_mut()));
    *refusal.headers_mut() = headers;
    refusal
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_whole_routes_are_exempt() {
        for (path, is_exempt) in [
            ("/login/oauth/access_token", true),
            ("/api/actions/runner.v1.RunnerService/UpdateLog", true),
            ("/api/v3/app/installations/7/access_tokens", true),
            ("/api/v3/app/installations/7/suspended", false),
            ("/api/actions/devflow/proposals", false),
            ("/logins/app/issues/new", false),
            ("/api/v1/repos/a/b/contents/v2/token", false),
        ] {
            assert_eq!(super::is_exempt(path), is_exempt, "{path}");
        }
    }
}

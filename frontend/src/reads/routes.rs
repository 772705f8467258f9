//! Which requests run in a read scope.
//!
//! A scope refuses writes, so a wrong entry costs a second attempt. A route must be excluded only if it has
//! another effect before its first write, or if its client writes on the strength of the response.

use http::{Method, Uri};

/// The routes that need no storage, or report on it.
const PROBES: [&str; 4] = ["/healthz", "/readyz", "/metrics", "/robots.txt"];

/// The paths below which nothing is scoped: administration, sign-in flows, runners and event streams.
const UNSCOPED: [&str; 13] = [
    "/-/admin",
    "/-/live",
    "/api/actions",
    "/api/actions_pipeline",
    "/api/scim",
    "/api/v1/admin",
    "/api/v3/admin",
    "/login/device",
    "/login/oauth",
    "/repo/migrate",
    "/user/oauth2",
    "/user/saml",
    "/user/sso",
];

/// The paths below which packages are served.
const PACKAGES: [&str; 4] = ["/v2", "/api/packages", "/api/registries", "/registry"];

/// The ends of the paths to which reading requests are posted.
const POSTED_READS: [&str; 6] = [
    "/git-upload-pack",
    "/info/lfs/objects/batch",
    "/api/graphql",
    "/v2/token",
    "/security/advisories/bulk",
    "/security/audits/quick",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Probe,
    Unscoped,
    /// It reads rows and blobs.
    Files,
    /// It may also read refs.
    Repositories,
}

/// Returns whether a path is one of `roots` or below one.
pub(crate) fn is_below(path: &str, roots: &[&str]) -> bool {
    roots
        .iter()
        .filter_map(|root| path.strip_prefix(root))
        .any(|rest| rest.is_empty() || rest.starts_with('/'))
}

pub(super) fn classify(method: &Method, uri: &Uri) -> Kind {
    let (path, query) = (uri.path(), uri.query().unwrap_or_default());
    let is_read = match *method {
        Method::GET | Method::HEAD => true,
        Method::POST => POSTED_READS.iter().any(|end| path.ends_with(end)),
        _ => false,
    };
    let (is_package, is_lfs) = (is_below(path, &PACKAGES), path.contains("/info/lfs/"));
    let prepares_write = query.contains("service=git-receive-pack")
        || (is_package && (path.contains("/blobs/uploads/") || query.contains("write=true")))
        || (is_lfs && method == Method::HEAD);
    if PROBES.contains(&path) {
        Kind::Probe
    } else if !is_read || prepares_write || is_below(path, &UNSCOPED) {
        Kind::Unscoped
    } else if is_package || is_lfs {
        Kind::Files
    } else {
        Kind::Repositories
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::{Files, Probe, Repositories, Unscoped};

    #[test]
    fn reads_are_scoped_unless_they_prepare_a_write_or_sign_in() {
        for (request, kind) in [
            ("GET /readyz?write", Probe),
            ("GET /v2x/app", Repositories),
            ("POST /a/b.git/git-upload-pack", Repositories),
            ("POST /a/b.git/info/lfs/objects/batch", Files),
            ("HEAD /v2/a/b/manifests/1", Files),
            ("GET /v2/a/b/blobs/uploads/1", Unscoped),
            ("GET /api/packages/a/npm/b?write=true", Unscoped),
            ("GET /a/b.git/info/refs?service=git-receive-pack", Unscoped),
            ("GET /user/oauth2/a/callback", Unscoped),
            ("POST /api/v1/user/repos", Unscoped),
        ] {
            let (method, uri) = request.split_once(' ').unwrap();
            assert_eq!(
                super::classify(&method.parse().unwrap(), &uri.parse().unwrap()),
                kind,
                "{request}"
            );
        }
    }
}

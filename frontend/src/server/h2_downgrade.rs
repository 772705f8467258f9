//! Moves git's large uploads from HTTP/2 to HTTP/1.1.
//!
//! Once their socket is full, libcurl 7.88 (Debian 12) and 8.0 corrupt HTTP/2 uploads, give up or
//! hang. `HTTP_1_1_REQUIRED` (RFC 9113, section 7) makes git retry over HTTP/1.1 transparently. Git
//! does not report its libcurl version, so this applies to every git, and only before it has sent
//! data: curl itself reacts to the same error by sending half a file.

use http::{Request, Uri, Version, header};

/// The length of the lone flush packet with which git probes before it sends more than
/// `http.postBuffer`.
const PROBE: &str = "4";

/// Returns whether a request starts such an upload.
pub(super) fn needs_http1<B>(request: &Request<B>) -> bool {
    let text = |name| request.headers().get(name)?.to_str().ok();
    request.version() == Version::HTTP_2
        && text(header::USER_AGENT).is_some_and(is_git)
        && (is_push(request.uri()) || text(header::CONTENT_LENGTH) == Some(PROBE))
}

/// The client of push mirrors also calls itself `git/2.0`, but has no libcurl and does not retry.
fn is_git(agent: &str) -> bool {
    agent.starts_with("git/2.") && !agent.contains("(DevFlow Code ")
}

fn is_push(uri: &Uri) -> bool {
    let is_advertisement = uri.path().ends_with("/info/refs");
    let query = uri.query().unwrap_or_default();
    is_advertisement && query.contains("service=git-receive-pack")
        || uri.path().ends_with("/git-receive-pack")
}

#[cfg(test)]
mod tests {
    use http::{Request, Version};

    use super::needs_http1;

    #[test]
    fn only_long_uploads_by_git_are_sent_away() {
        let (git, pushes) = ("git/2.39.5", "/a/b.git/info/refs?service=git-receive-pack");
        for (agent, path, length, expected) in [
            (git, pushes, "", true),
            (git, "/a/b.git/git-receive-pack", "900", true),
            (git, "/a/b.git/git-upload-pack", "4", true),
            (git, "/a/b.git/git-upload-pack", "900", false),
            (git, "/a/b.git/info/refs?service=git-upload-pack", "", false),
            ("go-git/5.x", pushes, "", false),
            ("git/2.0 (DevFlow Code 0.1.0)", pushes, "", false),
            ("curl/7.88.1", "/a/b.git/info/lfs/objects/1", "900", false),
        ] {
            let request = |version| {
                let request = Request::put(path).version(version);
                let request = request.header("user-agent", agent);
                request.header("content-length", length).body(()).unwrap()
            };
            let downgrades = needs_http1(&request(Version::HTTP_2));
            assert_eq!(downgrades, expected, "{agent} {path} {length}");
            assert!(!needs_http1(&request(Version::HTTP_11)));
        }
    }
}

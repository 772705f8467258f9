//! Uploads that git would spoil over HTTP/2.
//!
//! Once their socket is full, libcurl 7.88 and 8.0 send damaged data over HTTP/2, give up, or wait for
//! ever. Debian 12 has the first, and git there pushes by it. `HTTP_1_1_REQUIRED` (RFC 9113, section 7)
//! makes git ask again over HTTP/1.1 at once, with nobody the wiser. It says nothing of its libcurl, so
//! every git is told, while it has sent nothing yet: the same answer to an upload by curl itself makes
//! it send half a file.

use http::{Request, Uri, Version, header};

/// Before git sends more than `http.postBuffer` it sends a flush packet alone, to learn whether it may.
const PROBE: &str = "4";

/// Whether a request begins such an upload: it must come over HTTP/1.1.
pub(super) fn would_be_spoiled<B>(request: &Request<B>) -> bool {
    let text = |name| request.headers().get(name)?.to_str().ok();
    request.version() == Version::HTTP_2
        && text(header::USER_AGENT).is_some_and(|agent| agent.starts_with("git/2."))
        && (is_push(request.uri()) || text(header::CONTENT_LENGTH) == Some(PROBE))
}

fn is_push(uri: &Uri) -> bool {
    let asks = uri.path().ends_with("/info/refs");
    let query = uri.query().unwrap_or_default();
    asks && query.contains("service=git-receive-pack") || uri.path().ends_with("/git-receive-pack")
}

#[cfg(test)]
mod tests {
    use http::{Request, Version};

    use super::would_be_spoiled;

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
            ("curl/7.88.1", "/a/b.git/info/lfs/objects/1", "900", false),
        ] {
            let request = |version| {
                let request = Request::put(path).version(version);
                let request = request.header("user-agent", agent);
                request.header("content-length", length).body(()).unwrap()
            };
            let truncate_lossy = would_be_spoiled(&request(Version::HTTP_2));
            assert_eq!(truncate_lossy, expected, "{agent} {path} {length}");
            assert!(!would_be_spoiled(&request(Version::HTTP_11)));
        }
    }
}

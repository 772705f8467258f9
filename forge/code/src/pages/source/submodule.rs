use std::collections::HashMap;

use frontend_code_ui::CodePage;
use frontend_content::TreeNode;
use git_id::ObjectId;

/// The longest URL of a submodule that is used, in bytes.
const MAX_URL_BYTES: usize = 400;

/// A commit of another repository.
pub(super) struct Submodule {
    pub(super) commit: ObjectId,
    /// The URL in `.gitmodules`; empty if there is none.
    url: String,
}

impl Submodule {
    pub(super) fn new(node: &TreeNode, urls: &HashMap<Vec<u8>, Vec<u8>>) -> Self {
        let url = urls
            .get(&node.path)
            .filter(|url| url.len() <= MAX_URL_BYTES);
        Self {
            commit: node.id,
            url: url
                .map(|url| String::from_utf8_lossy(url).into_owned())
                .unwrap_or_default(),
        }
    }

    /// Returns the web page of the commit. GitHub, GitLab, Gitea and this server all serve `/tree/`.
    pub(super) fn target(&self, page: &CodePage) -> Option<String> {
        let home = web_address(&self.url, &page.url, page.visitor.base().origin())?;
        Some(format!("{home}/tree/{}", self.commit))
    }
}

/// Converts a clone URL to the address of a web page, without credentials. A relative URL starts from
/// `repository`, and an SSH URL with the host of `origin` leads to this server.
fn web_address(url: &str, repository: &str, origin: &str) -> Option<String> {
    let url = url.trim().trim_end_matches('/');
    let url = url.strip_suffix(".git").unwrap_or(url);
    if url.contains(|found: char| found.is_whitespace() || found == '\\') {
        return None;
    }
    if url.starts_with("../") || url.starts_with("./") {
        let mut segments = Vec::new();
        for segment in repository.split('/').chain(url.split('/')) {
            match segment {
                "" | "." => {}
                ".." => _ = segments.pop()?,
                _ => segments.push(segment),
            }
        }
        return (segments.len() == 2).then(|| format!("/{}", segments.join("/")));
    }
    let (scheme, (authority, path)) = match url.split_once("://") {
        Some((scheme, rest)) => (scheme, rest.split_once('/')?),
        None => ("ssh", url.split_once(':')?),
    };
    let host_and_port = authority
        .rsplit('@')
        .next()
        .filter(|host| !host.is_empty() && !host.contains('/'))?;
    let (host, path) = (
        host_and_port.split(':').next()?,
        path.trim_start_matches('/'),
    );
    let own_host = origin.split(['/', ':']).nth(3);
    match scheme {
        _ if path.is_empty() => None,
        "http" | "https" => Some(format!("{scheme}://{host_and_port}/{path}")),
        "ssh" | "git" | "git+ssh" if Some(host) == own_host => Some(format!("/{path}")),
        "ssh" | "git" | "git+ssh" => Some(format!("https://{host}/{path}")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::web_address;

    #[test]
    fn clone_urls_lead_to_web_pages() {
        for (url, expected) in [
            ("../lib.git", Some("/alice/lib")),
            ("../../bob/lib/", Some("/bob/lib")),
            (
                "https://bob:secret@example.org:8443/a/b.git",
                Some("https://example.org:8443/a/b"),
            ),
            ("git@example.org:a/b.git", Some("https://example.org/a/b")),
            ("ssh://git@forge.example:2222/bob/lib.git", Some("/bob/lib")),
            ("../../../../lib", None),
            ("javascript://a/%0aalert(1)", None),
            ("file:///srv/lib.git", None),
            ("/srv/lib.git", None),
            ("", None),
        ] {
            let address = web_address(url, "/alice/app", "http://forge.example:3000");
            assert_eq!(address.as_deref(), expected, "{url}");
        }
    }
}

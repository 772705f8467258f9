//! Resolves the relative links of a document.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::Options;

/// The characters that are percent-encoded in a path.
const PATH: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'/')
    .remove(b'_')
    .remove(b'~');

/// The purpose of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind {
    /// A link to the page of a file or directory.
    Page,
    /// The content of a file: an image, a video, or a link with `?raw=true`.
    Media,
    /// A `[[wiki link]]`. Its path is the page's title.
    Wiki,
}

/// A relative link, without its query and fragment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The link's purpose.
    pub kind: LinkKind,
    /// The decoded path from the root, without `.`, `..` and surrounding slashes.
    pub path: String,
    /// The number of `..` segments by which the link leaves the root before `path` begins.
    pub levels_above_root: usize,
}

impl Link {
    /// Returns the address of the uploaded file that it names, if any.
    pub fn upload(&self) -> Option<String> {
        let uuid = self.path.strip_prefix("attachments/")?;
        (uuid.len() == 36 && uuid.bytes().all(|it| it.is_ascii_hexdigit() || it == b'-'))
            .then(|| format!("/{}", self.path))
    }

    /// Returns the path, percent-encoded.
    pub fn encoded_path(&self) -> String {
        encode(&self.path)
    }
}

/// Turns relative links into URLs. Closures implement it.
pub trait Resolver {
    /// Returns a link's URL. The renderer appends the query and the fragment, and escapes it.
    fn resolve(&self, link: &Link) -> String;
}

impl<F: Fn(&Link) -> String> Resolver for F {
    fn resolve(&self, link: &Link) -> String {
        self(link)
    }
}

/// Resolves links to the files of a repository.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RepositoryLinks {
    /// The repository's URL, such as `/alice/project`.
    pub repository: String,
    /// The percent-encoded revision, such as `branch/main` or `tag/v1.0`.
    pub revision: String,
}

impl Resolver for RepositoryLinks {
    fn resolve(&self, link: &Link) -> String {
        let (repository, path) = (&self.repository, link.encoded_path());
        let page = match link.kind {
            LinkKind::Media => "media",
            LinkKind::Page | LinkKind::Wiki => "src",
        };
        // On GitHub a file is at `/owner/name/blob/main/`, so `../../releases` is a usual link.
        let url = match (link.levels_above_root, path.split_once('/')) {
            (0, _) if link.kind == LinkKind::Wiki => format!("{repository}/wiki/{path}"),
            (0, _) => format!("{repository}/{page}/{}/{path}", self.revision),
            (1, _) => format!("{repository}/{page}/{path}"),
            (2, Some(("blob" | "tree", rest))) => format!("{repository}/{page}/{rest}"),
            (2, _) => format!("{repository}/{path}"),
            (levels, _) => {
                let base = repository.rsplitn(levels.min(4) - 1, '/').last();
                format!("{}/{path}", base.unwrap_or_default())
            }
        };
        match url.strip_suffix('/') {
            Some(trimmed) if !trimmed.is_empty() => trimmed.to_owned(),
            _ => url,
        }
    }
}

pub(super) fn encode(path: &str) -> String {
    utf8_percent_encode(path, PATH).to_string()
}

pub(super) fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// Returns whether a URL has a scheme or a host.
pub(super) fn is_absolute(url: &str) -> bool {
    let is_scheme = |scheme: &str| {
        let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte);
        scheme.starts_with(|first: char| first.is_ascii_alphabetic())
            && scheme.bytes().all(is_valid)
    };
    url.starts_with("//")
        || url
            .split_once(':')
            .is_some_and(|(scheme, _)| is_scheme(scheme))
}

/// Turns the target of a wiki link into a URL, so that `:` and `?` can be part of a title.
pub(super) fn wiki_target(target: &str) -> String {
    if target.starts_with('#') || target.starts_with("http://") || target.starts_with("https://") {
        return target.to_owned();
    }
    let (title, fragment) = target.split_at(target.find('#').unwrap_or(target.len()));
    format!(
        "/{}{fragment}",
        encode(title.trim().trim_start_matches('/'))
    )
}

/// Resolves a URL that the sanitiser has accepted.
pub(super) fn resolve(url: &str, mut kind: LinkKind, options: &Options<'_>) -> String {
    if url.is_empty() || is_absolute(url) {
        return url.to_owned();
    }
    let (url, fragment) = url.split_at(url.find('#').unwrap_or(url.len()));
    let (path, mut query) = url.split_at(url.find('?').unwrap_or(url.len()));
    if matches!(query, "?raw=true" | "?raw=1") {
        (kind, query) = (LinkKind::Media, "");
    } else if path.is_empty() {
        return [query, fragment].concat();
    }
    let path = decode(path).replace('\\', "/");
    let directory = if path.starts_with('/') {
        ""
    } else {
        options.directory
    };
    let (mut segments, mut levels_above_root) = (Vec::new(), 0);
    for segment in directory.split('/').chain(path.split('/')) {
        match segment {
            "" | "." => {}
            ".." => levels_above_root += usize::from(segments.pop().is_none()),
            segment => segments.push(segment),
        }
    }
    let link = Link {
        kind,
        path: segments.join("/"),
        levels_above_root,
    };
    [&options.resolver.resolve(&link), query, fragment].concat()
}

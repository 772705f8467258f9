//! The ref and path that a page URL names.

use frontend_core::request::encode_path;
use git_id::{ObjectId, RefName};
use git_store::View;

/// The kind of revision in a page URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RefKind {
    Branch,
    Tag,
    /// A commit id instead of a ref.
    Commit,
}

impl RefKind {
    /// Parses the `{kind}` segment of a URL.
    pub(super) fn parse(text: &str) -> Option<Self> {
        match text {
            "branch" => Some(Self::Branch),
            "tag" => Some(Self::Tag),
            "commit" => Some(Self::Commit),
            _ => None,
        }
    }

    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Branch => "branch",
            Self::Tag => "tag",
            Self::Commit => "commit",
        }
    }

    fn ref_name(self, short: &str) -> Option<RefName> {
        match self {
            Self::Branch => RefName::branch(short).ok(),
            Self::Tag => RefName::tag(short).ok(),
            Self::Commit => None,
        }
    }
}

/// A path at a branch, tag or commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Location {
    pub(super) kind: RefKind,
    /// The short name of the branch or tag.
    pub(super) name: String,
    /// The object after peeling tags, usually a commit.
    pub(super) tip: ObjectId,
    /// The path from the root, without leading or trailing slashes.
    pub(super) path: String,
}

impl Location {
    /// Splits `name/of/ref/path/to/file` into a ref and a path. The split is unambiguous, because
    /// no ref name is a directory prefix of another.
    pub(super) fn find(view: &View, kind: RefKind, rest: &str) -> Option<Self> {
        let rest = rest.trim_matches('/');
        if kind == RefKind::Commit {
            let (name, path) = rest.split_once('/').unwrap_or((rest, ""));
            return Some(Self {
                kind,
                name: name.to_owned(),
                tip: name.parse().ok()?,
                path: path.trim_matches('/').to_owned(),
            });
        }
        let ends = rest
            .match_indices('/')
            .map(|(at, _)| at)
            .chain([rest.len()]);
        for end in ends {
            let Some(ref_name) = kind.ref_name(&rest[..end]) else {
                continue;
            };
            if let Some(entry) = view.refs().get(&ref_name) {
                let path = rest[end..].trim_matches('/').to_owned();
                let tip = entry.peeled.unwrap_or(entry.id);
                return Some(Self {
                    kind,
                    name: rest[..end].to_owned(),
                    tip,
                    path,
                });
            }
        }
        None
    }

    /// Returns the root of the default branch, if that branch exists.
    pub(super) fn default_branch(view: &View) -> Option<Self> {
        let head = view.refs().head_target()?.as_branch()?;
        Self::find(view, RefKind::Branch, head)
    }

    /// Returns the URL of a page for a path at this ref, relative to the repository's URL.
    pub(super) fn url(&self, page: &str, path: &str) -> String {
        let mut url = format!("{page}/{}/{}", self.kind.as_str(), encode_path(&self.name));
        if !path.is_empty() {
            url.push('/');
            url.push_str(&encode_path(path));
        }
        url
    }
}

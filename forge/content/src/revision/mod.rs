//! Resolves the revisions in URLs and requests as git does. Every route and page goes through here.

mod resolver;
mod spec;

use domain::Failure;
use frontend_core::api::ApiError;
use frontend_core::error::ToFailure;
use git_id::{ObjectId, RefName};
use git_serve::{RefSnapshot, Reference};
use git_store::{View, ViewError};
use resolver::{Resolution, Resolver};
use spec::{Spec, Start, find_ref};

use crate::limits::{MAX_REF_SEGMENTS, MAX_SHOWN_CANDIDATES};

/// The kind of object that a revision must lead to. It also decides between objects that share an
/// abbreviated id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expected {
    /// A commit.
    Commit,
    /// A tree or a commit.
    Tree,
    /// A blob.
    Blob,
    /// An annotated tag.
    Tag,
    /// Any object.
    Any,
}

/// The kind of revision in a page URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RefKind {
    /// A branch.
    Branch,
    /// A tag.
    Tag,
    /// A commit id instead of a ref.
    Commit,
}

impl RefKind {
    /// Returns the segment that names the kind in a URL.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Branch => "branch",
            Self::Tag => "tag",
            Self::Commit => "commit",
        }
    }
}

/// A resolved revision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Revision {
    /// An unambiguous name for use in URLs: that of the ref, or else the full object id.
    pub name: String,
    /// The ref, if the revision is just the name of one.
    pub reference: Option<RefName>,
    /// The named object, which may be an annotated tag.
    pub id: ObjectId,
    /// The object after peeling tags.
    pub tip: ObjectId,
}

/// The reason why a revision could not be resolved.
#[derive(Debug, thiserror::Error)]
pub enum RevisionError {
    /// No ref or object has the name.
    #[error("revision {0:?} was not found")]
    NotFound(String),
    /// An abbreviated id matches several objects.
    #[error("the short object id in {name:?} is ambiguous; it matches {candidates}")]
    Ambiguous {
        /// The revision as it was given.
        name: String,
        /// The objects that match.
        candidates: String,
    },
    /// The repository could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
}

impl ToFailure for RevisionError {
    fn failure(&self) -> Failure {
        match self {
            Self::NotFound(_) => Failure::NotFound,
            Self::Ambiguous { .. } => Failure::Invalid,
            Self::View(error) => error.failure(),
        }
    }
}

impl Revision {
    /// Resolves a revision. Empty text stands for the default branch.
    #[boxed::future]
    pub async fn resolve(
        view: &View,
        text: &str,
        expected: Expected,
    ) -> Result<Self, RevisionError> {
        let text = if text.is_empty() { "HEAD" } else { text };
        evaluate(view, Spec::parse(view.refs(), text), text, expected).await
    }

    /// Like [`Self::resolve`], but a branch wins over a tag of its name. Fields of write requests
    /// are documented as branches.
    #[boxed::future]
    pub async fn resolve_branch_first(
        view: &View,
        text: &str,
        expected: Expected,
    ) -> Result<Self, RevisionError> {
        let branch = format!("refs/heads/{text}");
        let exists = RefName::new(&branch).is_ok_and(|name| view.refs().get(&name).is_some());
        Self::resolve(view, if exists { &branch } else { text }, expected).await
    }

    /// Resolves the commit at the start of `revision/path/to/file`, and returns it with the path.
    /// The longest name that fits is taken.
    #[boxed::future]
    pub async fn split<'a>(view: &View, text: &'a str) -> Result<(Self, &'a str), RevisionError> {
        split_with(view, text, |name| Spec::parse(view.refs(), name)).await
    }

    /// Like [`Self::split`], but takes only the name of a ref in `namespace`, such as `refs/tags/`.
    #[boxed::future]
    pub async fn split_ref<'a>(
        view: &View,
        namespace: &str,
        text: &'a str,
    ) -> Result<(Self, &'a str), RevisionError> {
        let parse = |name: &str| {
            let name = RefName::new(&format!("{namespace}{name}")).ok()?;
            Some(Spec {
                start: Start::Ref(view.refs().get(&name)?.clone()),
                steps: Vec::new(),
            })
        };
        split_with(view, text, parse).await
    }

    /// Like [`Self::split`], but takes no ref other than `HEAD`.
    #[boxed::future]
    pub async fn split_id<'a>(
        view: &View,
        text: &'a str,
    ) -> Result<(Self, &'a str), RevisionError> {
        let no_refs = RefSnapshot::default();
        let parse = |name: &str| match name.split(['~', '^']).next() {
            Some("HEAD") => Spec::parse(view.refs(), name),
            _ => Spec::parse(&no_refs, name),
        };
        split_with(view, text, parse).await
    }

    /// Describes a ref that points to `id`, which peels to `tip`.
    pub fn of_ref(refs: &RefSnapshot, name: &RefName, id: ObjectId, tip: ObjectId) -> Self {
        Self {
            name: unambiguous_name(refs, name).to_owned(),
            reference: Some(name.clone()),
            id,
            tip,
        }
    }

    /// Returns the name of the branch or tag, even if it is ambiguous; otherwise [`Self::name`].
    pub(crate) fn short_name(&self) -> &str {
        let short = self.reference.as_ref().and_then(short_name);
        short.unwrap_or(&self.name)
    }

    /// Returns the kind and name by which page URLs refer to the revision.
    pub fn page_name(&self) -> (RefKind, String) {
        let kind = match &self.reference {
            Some(name) if name.as_branch().is_some() => RefKind::Branch,
            Some(name) if name.as_tag().is_some() => RefKind::Tag,
            _ => return (RefKind::Commit, self.tip.to_string()),
        };
        (kind, self.short_name().to_owned())
    }
}

fn short_name(name: &RefName) -> Option<&str> {
    name.as_branch().or_else(|| name.as_tag())
}

/// Returns the short name of a ref, or its full name if the short one stands for something else.
pub fn unambiguous_name<'a>(refs: &RefSnapshot, name: &'a RefName) -> &'a str {
    let is_same = |found: &Reference| found.name == *name;
    short_name(name)
        .filter(|short| short.parse::<ObjectId>().is_err())
        .filter(|short| find_ref(refs, short).is_some_and(is_same))
        .unwrap_or(name.as_str())
}

async fn split_with<'a>(
    view: &View,
    text: &'a str,
    parse: impl Fn(&str) -> Option<Spec>,
) -> Result<(Revision, &'a str), RevisionError> {
    let text = text.trim_matches('/');
    let slashes = text.match_indices('/').map(|(at, _)| at);
    let ends: Vec<usize> = slashes.take(MAX_REF_SEGMENTS).chain([text.len()]).collect();
    let mut longest_first = ends.iter().rev();
    let found = longest_first.find_map(|end| Some((parse(&text[..*end])?, *end)));
    let (spec, end) = found.unzip();
    let (name, path) = text.split_at(end.unwrap_or(ends[0]));
    let revision = evaluate(view, spec, name, Expected::Commit).await?;
    Ok((revision, path.trim_matches('/')))
}

async fn evaluate(
    view: &View,
    spec: Option<Spec>,
    text: &str,
    expected: Expected,
) -> Result<Revision, RevisionError> {
    let not_found = || RevisionError::NotFound(text.to_owned());
    let (spec, refs) = (spec.ok_or_else(not_found)?, view.snapshot());
    // A push ensures that a branch points to a commit, so the usual case needs no objects.
    if let (Start::Ref(branch), [], Expected::Commit) = (&spec.start, &spec.steps[..], expected)
        && branch.name.as_branch().is_some()
    {
        return Ok(Revision::of_ref(&refs, &branch.name, branch.id, branch.id));
    }
    let resolution = view.run(move |services| {
        let resolver = Resolver {
            refs: &refs,
            objects: services.objects,
            cancel: services.cancel,
        };
        resolver.resolve(&spec, expected)
    });
    match resolution.await? {
        Resolution::Found(revision) => Ok(revision),
        Resolution::Missing => Err(not_found()),
        Resolution::Ambiguous(ids) => {
            let shown = ids.iter().take(MAX_SHOWN_CANDIDATES);
            let mut shown: Vec<String> = shown.map(ObjectId::to_string).collect();
            if ids.len() > shown.len() {
                shown.push(format!("{} more", ids.len() - shown.len()));
            }
            Err(RevisionError::Ambiguous {
                name: text.to_owned(),
                candidates: shown.join(", "),
            })
        }
    }
}

/// Resolves a branch, tag or other revision to a commit, as git does.
#[boxed::future]
pub async fn resolve_commit(view: &View, revision: &str) -> Result<ObjectId, ApiError> {
    Ok(Revision::resolve(view, revision, Expected::Commit)
        .await?
        .tip)
}

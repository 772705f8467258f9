use git_id::{ObjectId, RefName};
use git_store::View;

/// A resolved branch, tag or object id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Revision {
    /// The name as the client wrote it.
    pub(crate) name: String,
    /// `branch` or `tag`; `None` for other refs and for object ids.
    pub(crate) kind: Option<&'static str>,
    /// The object that the name points to, which may be an annotated tag.
    pub(crate) id: ObjectId,
    /// The object after peeling tags, usually a commit.
    pub(crate) tip: ObjectId,
}

/// Resolves a revision, or the default branch if the text is absent or empty.
pub(crate) fn resolve_or_default(view: &View, text: Option<&str>) -> Option<Revision> {
    match text.filter(|text| !text.is_empty()) {
        Some(text) => resolve_revision(view, text),
        None => {
            let head = view.refs().head_target()?;
            resolve_ref(view, head, head.as_branch()?)
        }
    }
}

/// Resolves `HEAD`, a branch, a tag, a full ref name or a full object id, in this order. Does not
/// check that the object exists.
pub(crate) fn resolve_revision(view: &View, text: &str) -> Option<Revision> {
    if text == "HEAD" {
        return resolve_or_default(view, None);
    }
    let names = [
        RefName::branch(text).ok(),
        RefName::tag(text).ok(),
        text.starts_with("refs/")
            .then(|| RefName::new(text).ok())
            .flatten(),
    ];
    let revision = names
        .iter()
        .flatten()
        .find_map(|name| resolve_ref(view, name, text));
    if revision.is_some() {
        return revision;
    }
    let id = text.parse().ok()?;
    Some(Revision {
        name: text.to_owned(),
        kind: None,
        id,
        tip: id,
    })
}

/// Resolves a full ref name. `text` becomes the revision's name.
fn resolve_ref(view: &View, name: &RefName, text: &str) -> Option<Revision> {
    let entry = view.refs().get(name)?;
    Some(Revision {
        name: text.to_owned(),
        kind: match (name.as_branch(), name.as_tag()) {
            (Some(_), _) => Some("branch"),
            (_, Some(_)) => Some("tag"),
            _ => None,
        },
        id: entry.id,
        tip: entry.peeled.unwrap_or(entry.id),
    })
}

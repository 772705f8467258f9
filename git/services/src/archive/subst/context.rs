use git_id::{ObjectId, RefName};

/// A ref that `%d`, `%D` and `%(describe)` may name.
#[derive(Clone, Debug)]
pub struct FormatRef {
    /// The full name.
    pub name: RefName,
    /// The object that it points to.
    pub id: ObjectId,
    /// The final target, if that object is an annotated tag.
    pub peeled: Option<ObjectId>,
}

impl FormatRef {
    pub(super) fn target(&self) -> ObjectId {
        self.peeled.unwrap_or(self.id)
    }
}

/// The inputs of `export-subst` that are not objects: refs and the time.
#[derive(Clone, Debug, Default)]
pub struct FormatContext {
    /// Branches and tags, sorted by name.
    pub(super) refs: Vec<FormatRef>,
    head: Option<RefName>,
    /// Seconds since the epoch.
    pub(super) now: i64,
}

impl FormatContext {
    /// Takes the refs, the branch that `HEAD` points to, and the time in seconds since the epoch.
    /// Only branches and tags are kept, so no archive names any other ref.
    pub fn new(refs: impl Iterator<Item = FormatRef>, head: Option<RefName>, now: i64) -> Self {
        let is_public = |it: &FormatRef| it.name.as_branch().or(it.name.as_tag()).is_some();
        let mut refs: Vec<_> = refs.filter(is_public).collect();
        refs.sort_by(|one, other| one.name.cmp(&other.name));
        Self { refs, head, now }
    }

    /// Returns the default branch.
    pub(super) fn head(&self) -> Option<&FormatRef> {
        let head = self.head.as_ref()?;
        self.refs.iter().find(|it| it.name == *head)
    }

    /// Lists the refs at a commit as `%D` does: `HEAD` first, then the others in descending order.
    pub(super) fn decorations(&self, commit: &ObjectId) -> String {
        let mut names = Vec::new();
        for reference in self.refs.iter().rev().filter(|it| it.target() == *commit) {
            let name = &reference.name;
            match name.as_branch() {
                Some(branch) if self.head.as_ref() == Some(name) => {
                    names.insert(0, format!("HEAD -> {branch}"));
                }
                Some(branch) => names.push(branch.to_owned()),
                None => names.extend(name.as_tag().map(|tag| format!("tag: {tag}"))),
            }
        }
        names.join(", ")
    }
}

//! Which refs are transferred, and under which names.

use std::collections::BTreeMap;

use git_id::{HashKind, ObjectId, RefName};
use git_serve::RefCommand;

/// Maps names of the source to names of the destination. Updates are always forced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refspec {
    source: String,
    destination: String,
}

impl Refspec {
    /// Maps one full name to another, or two patterns with one `*` each.
    pub fn new(source: impl Into<String>, destination: impl Into<String>) -> Self {
        Self {
            source: source.into(),
            destination: destination.into(),
        }
    }

    /// Returns the refspecs that copy all branches and tags.
    pub fn branches_and_tags() -> Vec<Self> {
        Vec::from(["refs/heads/*", "refs/tags/*"].map(|pattern| Self::new(pattern, pattern)))
    }

    /// Returns the destination of a name of the source, if it matches.
    pub(crate) fn map(&self, name: &str) -> Option<String> {
        let matched = match_pattern(&self.source, name)?;
        Some(self.destination.replacen('*', matched, 1))
    }
}

/// Returns the part of a name that the pattern's `*` stands for.
fn match_pattern<'a>(pattern: &str, name: &'a str) -> Option<&'a str> {
    match pattern.split_once('*') {
        Some((prefix, suffix)) => name.strip_prefix(prefix)?.strip_suffix(suffix),
        None => (pattern == name).then_some(""),
    }
}

/// Returns the commands that make the destination's refs equal to the source's. Deletions come
/// first, so that `a` can give way to `a/b`. Of two refspecs with one destination, the first counts.
pub(crate) fn commands(
    refspecs: &[Refspec],
    source: &BTreeMap<RefName, ObjectId>,
    destination: &BTreeMap<RefName, ObjectId>,
    prune: bool,
    hash: HashKind,
) -> Vec<RefCommand> {
    let null = ObjectId::null(hash);
    let mut wanted = BTreeMap::new();
    for refspec in refspecs {
        for (name, id) in source {
            let mapped = refspec.map(name.as_str());
            if let Some(name) = mapped.and_then(|name| RefName::new(&name).ok()) {
                wanted.entry(name).or_insert(*id);
            }
        }
    }
    let mut commands = Vec::new();
    for (name, &old) in destination {
        let covers = |it: &Refspec| match_pattern(&it.destination, name.as_str()).is_some();
        if prune && !wanted.contains_key(name) && refspecs.iter().any(covers) {
            let (name, new) = (name.clone(), null);
            commands.push(RefCommand { name, old, new });
        }
    }
    for (name, new) in wanted {
        let old = destination.get(&name).copied().unwrap_or(null);
        if old != new {
            commands.push(RefCommand { name, old, new });
        }
    }
    commands
}

/// Returns the names and targets of a repository's refs.
pub(crate) fn by_name(snapshot: &git_serve::RefSnapshot) -> BTreeMap<RefName, ObjectId> {
    let refs = snapshot.refs().iter();
    refs.map(|it| (it.name.clone(), it.id)).collect()
}

//! Versions in build files that have no lockfile, written in place or through variables.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::{Edits, File, Result, Update};

/// The version of a package, or the value of a variable.
#[derive(Clone, Copy)]
pub(super) enum Version<'a> {
    /// A slice of a file.
    Literal(File<'a>, &'a str),
    Variable(&'a str),
}

impl<'a> Version<'a> {
    /// Reads `1.0`, `[1.0]`, `$name`, `${name}` or `$(name)`.
    pub(super) fn parse(file: File<'a>, text: &'a str) -> Self {
        let text = text.trim().trim_matches(['[', ']']);
        match text.strip_prefix('$') {
            Some(name) => Self::Variable(name.trim_matches(['{', '}', '(', ')'])),
            None => Self::Literal(file, text),
        }
    }
}

/// The packages and variables of all build files of one kind.
#[derive(Default)]
pub(super) struct Declarations<'a> {
    pub(super) packages: Vec<(String, Version<'a>)>,
    pub(super) variables: Vec<(&'a str, Version<'a>)>,
}

impl Declarations<'_> {
    /// Replaces the old version wherever the package gets it from. Packages that share a variable move too, so
    /// the registry must have their new versions. `document` gives the path that proves it.
    pub(super) fn plan(
        &self,
        update: Update<'_>,
        document: fn(&str, &str) -> String,
    ) -> Result<Edits> {
        let mut values = HashMap::<_, Vec<_>>::new();
        for (name, value) in &self.variables {
            values.entry(*name).or_default().push(*value);
        }
        let is_own = |name: &str| name.eq_ignore_ascii_case(update.name);
        let mut pending = Vec::from_iter(
            self.packages
                .iter()
                .filter(|it| is_own(&it.0))
                .map(|it| it.1),
        );
        let (mut edits, mut used) = (Edits::default(), HashSet::new());
        while let Some(version) = pending.pop() {
            match version {
                Version::Literal(file, text) if text == update.from => {
                    edits.replace(file, text, update.to)
                }
                Version::Variable(name) if used.insert(name) => {
                    pending.extend(values.remove(name).unwrap_or_default())
                }
                _ => {}
            }
        }
        if edits.0.is_empty() {
            return update.undeclared();
        }
        let is_moved = |version: &Version<'_>| matches!(version, Version::Variable(name) if used.contains(name));
        if self
            .variables
            .iter()
            .any(|(name, value)| is_moved(value) && !used.contains(name))
        {
            return update.needs_resolver("a variable from which others are derived");
        }
        let others = self
            .packages
            .iter()
            .filter(|it| is_moved(&it.1) && !is_own(&it.0));
        let names = others
            .map(|it| it.0.as_str())
            .chain(update.inputs.has_registry.then_some(update.name));
        let paths = BTreeSet::from_iter(names.map(|name| document(name, update.to)));
        update.inputs.fetch(paths.clone())?;
        for path in paths {
            update.inputs.document(&path)?;
        }
        Ok(edits)
    }
}

/// Returns the path of an artifact's POM in a Maven repository.
pub(super) fn pom_path(name: &str, version: &str) -> String {
    let (group, artifact) = name.split_once(':').unwrap_or_default();
    format!(
        "{}/{artifact}/{version}/{artifact}-{version}.pom",
        group.replace('.', "/")
    )
}

//! Collects the tables that a crate reads and writes.
//!
//! Where a table's name is computed, the statement counts for every table that a literal names in the
//! same file, or in a constant that the file uses. If there is none, it counts for the tables that start
//! a longer fragment anywhere in the crate, such as `issues (id, title)`. A write that still has no
//! table is a fault.

use std::collections::BTreeSet;

use super::rules::Rules;
use super::source::{Literal, Source};
use super::sql::{self, Access, Target};
use super::{Crate, Owners};

/// One reference to a table.
pub(super) struct Usage<'a> {
    pub(super) source: &'a Source,
    pub(super) line: usize,
    pub(super) access: Access,
    pub(super) target: Target,
}

/// Returns the references in a crate's literals and in its calls of helpers.
pub(super) fn collect<'a>(krate: &'a Crate, rules: &Rules) -> Vec<Usage<'a>> {
    // A crate's own function hides a helper of the same name.
    let helpers = rules
        .helpers
        .iter()
        .filter(|(path, name)| *path == krate.path || !krate.defines(name));
    let helpers = Vec::from_iter(helpers.map(|helper| helper.1));
    let mut usages = Vec::new();
    for source in &krate.sources {
        let mut add = |line, access, target| {
            usages.push(Usage {
                source,
                line,
                access,
                target,
            })
        };
        for literal in &source.literals {
            for (access, target) in sql::references(&literal.text) {
                let function = source.function_at(literal.line);
                let is_helper = function.is_some_and(|name| helpers.contains(&name));
                if !is_helper || matches!(target, Target::Named(_)) {
                    add(literal.line, access, target);
                }
            }
        }
        for (name, line) in &source.calls {
            if helpers.contains(&name.as_str()) {
                add(*line, Access::Write, Target::Computed);
            }
        }
    }
    usages
}

impl Usage<'_> {
    /// Returns the known tables that it may refer to.
    pub(super) fn tables<'a>(&'a self, krate: &'a Crate, owners: &Owners<'_>) -> BTreeSet<&'a str> {
        let is_known = |name: &&str| owners.contains_key(name);
        if let Target::Named(name) = &self.target {
            return BTreeSet::from_iter(Some(name.as_str()).filter(is_known));
        }
        let table = |literal: &'a Literal| {
            let text = match self.target {
                Target::ComputedFrom => literal.text.trim_start().strip_prefix("FROM")?,
                _ => &literal.text,
            };
            sql::leading_name(text).filter(is_known)
        };
        let all = || krate.sources.iter().flat_map(|source| &source.literals);
        let is_used = |name: &String| self.source.constants.contains(name);
        let constants = all().filter(|literal| literal.constant.as_ref().is_some_and(is_used));
        let near = BTreeSet::from_iter(
            self.source
                .literals
                .iter()
                .chain(constants)
                .filter_map(table),
        );
        if near.is_empty() {
            all()
                .filter(|literal| literal.text.contains(' '))
                .filter_map(table)
                .collect()
        } else {
            near
        }
    }
}

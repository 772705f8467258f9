//! The stored metadata of a version: the parts of its `Gem::Specification` that indexes carry.

use std::collections::BTreeMap;

use registry_common::file_names::is_plain;
use registry_protocol::{Error, Result};
use serde::{Deserialize, Serialize};

use super::version;

/// The constraint that every version meets.
pub(super) const ANY_VERSION: &str = ">= 0";

/// A specification. One from an upstream has only what the compact index lists.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Spec {
    pub(super) dependencies: Vec<GemDependency>,
    /// The constraints on the version of Ruby.
    pub(super) ruby: Vec<String>,
    /// The constraints on the version of RubyGems.
    pub(super) rubygems: Vec<String>,
    /// The number of its line in an upstream's index.
    pub(super) position: usize,
    pub(super) summary: String,
    pub(super) description: String,
    pub(super) authors: Vec<String>,
    pub(super) email: Vec<String>,
    pub(super) homepage: String,
    pub(super) licenses: Vec<String>,
    pub(super) metadata: BTreeMap<String, String>,
    pub(super) date: String,
    /// The version of RubyGems that built the gem.
    pub(super) built_with: String,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct GemDependency {
    pub(super) name: String,
    pub(super) constraints: Vec<String>,
    pub(super) is_development: bool,
}

impl GemDependency {
    pub(super) fn kind(&self) -> &'static str {
        match self.is_development {
            true => "development",
            false => "runtime",
        }
    }
}

impl Spec {
    /// Fails if a dependency or constraint is malformed, and so could break a line of an index.
    pub(super) fn check(&self) -> Result<()> {
        if let Some(bad) = self.dependencies.iter().find(|it| !is_plain(&it.name)) {
            let message = format!("the dependency name {:?} is invalid", bad.name);
            return Err(Error::invalid(message));
        }
        let of_dependencies = self.dependencies.iter().flat_map(|it| &it.constraints);
        let mut constraints = of_dependencies.chain(&self.ruby).chain(&self.rubygems);
        match constraints.find(|it| !version::is_constraint(it)) {
            Some(bad) => Err(Error::invalid(format!(
                "the requirement {bad:?} is invalid"
            ))),
            None => Ok(()),
        }
    }
}

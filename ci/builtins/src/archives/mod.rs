//! The actions that upload and download artifacts, and that save and restore caches.

mod cache;
mod download;
mod files;
mod merge;
mod name_pattern;
mod service;
mod staging;
mod tarball;
mod upload;

use std::collections::BTreeMap;

pub(crate) use self::cache::Cache;
pub(crate) use self::download::DownloadArtifact;
pub(crate) use self::merge::MergeArtifacts;
pub(crate) use self::service::{Failure, Service};
pub(crate) use self::upload::UploadArtifact;
use crate::{Error, Invocation};

/// The inputs and variables of a step.
struct Inputs<'a>(&'a Invocation<'a>);

impl<'a> Inputs<'a> {
    /// Returns an input unless it is empty.
    fn get(&self, name: &str) -> Option<&'a str> {
        let value = self.0.inputs.get(name).map(|it| it.trim());
        value.filter(|it| !it.is_empty())
    }

    fn required(&self, name: &str) -> Result<&'a str, Error> {
        (self.get(name)).ok_or_else(|| Error(format!("the input `{name}` is required")))
    }

    /// Returns an input that must be one of `choices`, by default the first.
    fn choice(&self, name: &str, choices: &[&'static str]) -> Result<&'static str, Error> {
        let value = self.get(name).unwrap_or(choices[0]);
        let choice = choices.iter().find(|it| it.eq_ignore_ascii_case(value));
        let invalid = || invalid(name, value, &format!("one of {}", choices.join(", ")));
        choice.copied().ok_or_else(invalid)
    }

    fn flag(&self, name: &str) -> Result<bool, Error> {
        Ok(self.choice(name, &["false", "true"])? == "true")
    }

    fn number(&self, name: &str) -> Result<Option<u64>, Error> {
        let parse = |value: &str| value.parse().map_err(|_| invalid(name, value, "a number"));
        self.get(name).map(parse).transpose()
    }

    fn variable(&self, name: &str) -> &'a str {
        self.0.env.get(name).map_or("", String::as_str)
    }

    /// Turns an invalid input into a warning, where the real action ignores it.
    fn or_default<T: Default>(&self, input: Result<T, Error>) -> T {
        input.unwrap_or_else(|cause| {
            self.0.step.warn(&format!("An input is ignored: {cause}"));
            T::default()
        })
    }
}

fn invalid(name: &str, value: &str, expected: &str) -> Error {
    Error(format!(
        "the input `{name}` must be {expected}, not {value:?}"
    ))
}

/// Returns the first input that is not among the space-separated `known` ones.
fn unknown_input(inputs: &BTreeMap<String, String>, known: &str) -> Option<String> {
    let is_known = |name: &String| known.split(' ').any(|it| it == name);
    inputs.keys().find(|name| !is_known(name)).cloned()
}

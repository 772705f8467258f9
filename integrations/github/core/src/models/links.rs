//! The many URL fields of GitHub's models.

use serde::{Serialize, Serializer};

/// Fields whose values are URLs below one base. Use it with `#[serde(flatten)]`.
#[derive(Clone, Debug)]
pub struct Links {
    base: String,
    fields: &'static [(&'static str, &'static str)],
}

impl Links {
    /// Takes the name of each field, and what follows the base in its value.
    pub fn new(base: String, fields: &'static [(&'static str, &'static str)]) -> Self {
        Self { base, fields }
    }
}

impl Serialize for Links {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let fields = self.fields.iter();
        serializer
            .collect_map(fields.map(|&(name, rest)| (name, [self.base.as_str(), rest].concat())))
    }
}

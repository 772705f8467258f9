//! Everything that navigation needs to know about one file.

use crate::identifiers::{Identifiers, Occurrence};
use crate::{Definition, NoOutline, parse, walker};

/// The outline and the identifiers of a file.
#[derive(Debug)]
pub struct Symbols {
    outline: Vec<Definition>,
    identifiers: Identifiers,
    has_errors: bool,
}

impl Symbols {
    /// Parses a file.
    pub fn parse(path: &str, text: &str) -> Result<Self, NoOutline> {
        parse(path, text, |root, text, language| Self {
            outline: walker::outline(root, text, language),
            identifiers: Identifiers::collect(root, text, language),
            has_errors: root.has_error(),
        })
    }

    /// Returns the definitions and `impl` blocks, in source order.
    pub fn outline(&self) -> &[Definition] {
        &self.outline
    }

    /// Returns the uses and declarations of a name outside comments and strings, in source order.
    pub fn occurrences(&self, name: &str) -> &[Occurrence] {
        self.identifiers.get(name)
    }

    /// Returns whether the grammar rejected some of the text, so that the outline may have gaps.
    pub fn has_errors(&self) -> bool {
        self.has_errors
    }

    /// Returns the approximate size in memory, in bytes.
    pub fn size(&self) -> usize {
        let size = |it: &Definition| {
            size_of::<Definition>() + it.name.len() + it.container.as_ref().map_or(0, String::len)
        };
        self.outline.iter().map(size).sum::<usize>() + self.identifiers.size()
    }
}

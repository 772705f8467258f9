//! The patterns of `branches`, `tags` and `paths`.

/// An ordered list of patterns, of which those that start with `!` exclude.
#[derive(Clone, Debug)]
pub struct Filter {}

impl Filter {
    /// Compiles the patterns of a key such as `branches`, or with `is_ignore` of `branches-ignore`.
    pub fn new(_patterns: &[String], _is_ignore: bool) -> Result<Self, String> {
        unimplemented!()
    }

    /// Returns whether a branch, a tag or one changed path passes the filter.
    pub fn accepts(&self, _name: &str) -> bool {
        unimplemented!()
    }
}

//! The parameters of a search.

use domain::{AccountId, RepositoryKey, Slice};

/// The repositories that are searched. Only those whose code the viewer may read count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All of the site.
    Site,
    /// Those of a user or an organisation.
    Owner(AccountId),
    /// One repository.
    Repository(RepositoryKey),
}

/// A search in the contents and paths of files.
#[derive(Clone, Copy, Debug)]
pub struct CodeRequest<'a> {
    /// The query, in the language of `docs/search.md`.
    pub query: &'a str,
    /// The repositories to search.
    pub scope: Scope,
    /// The page of files.
    pub slice: Slice,
    /// A [`Results::next_cursor`](crate::Results::next_cursor) to continue from, or 0. The offset
    /// and the total count from there.
    pub cursor: u64,
    /// The most matching lines of each file. Definitions are chosen first.
    pub max_lines: usize,
    /// The number of lines before and after each matching line.
    pub context_lines: usize,
}

impl<'a> CodeRequest<'a> {
    /// Creates a request for five matching lines of each file, with one line of context.
    pub fn new(query: &'a str, scope: Scope, slice: Slice) -> Self {
        Self {
            query,
            scope,
            slice,
            cursor: 0,
            max_lines: 5,
            context_lines: 1,
        }
    }
}

/// How a symbol's name is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameMatch {
    /// The whole name, in the same case.
    Exact,
    /// The start of the name, in any case of ASCII letters. Whole names come first.
    Prefix,
}

//! The results of a search.

use std::sync::Arc;

use domain::Repository;
use frontend_core::request::encode_path;
use git_id::ObjectId;
use search_index::Line;
use search_symbols::SymbolKind;

/// A page of results, best first.
#[derive(Clone, Debug)]
pub struct Results<T> {
    /// The page.
    pub items: Vec<T>,
    /// The number of results on all pages. It exceeds the end of this page if there is another.
    pub total: u64,
    /// Whether `total` is exact. Otherwise counting stopped early, and there are at least as many.
    pub is_total_exact: bool,
    /// Where a code search continues after this page, unless it is the last.
    pub next_cursor: Option<u64>,
    /// The parts of the scope that were not searched.
    pub coverage: Coverage,
}

impl<T> Results<T> {
    pub(crate) fn empty(coverage: Coverage) -> Self {
        Self {
            items: Vec::new(),
            total: 0,
            is_total_exact: true,
            next_cursor: None,
            coverage,
        }
    }
}

/// The omissions of a search. It counts only what the viewer may read, within the scope.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// The repositories in the scope.
    pub repositories: u64,
    /// Those whose latest commit is not indexed yet. An earlier one may have been searched.
    pub pending_repositories: u64,
    /// Those that do not fit into the index.
    pub omitted_repositories: u64,
    /// Those of the omitted ones that only another region may index.
    pub confined_repositories: u64,
    /// The binary files and those over 4 MiB, which are found only by their paths.
    pub unsearched_files: u64,
    /// Whether the search reached its time limit.
    pub timed_out: bool,
}

impl Coverage {
    /// Returns whether all text files in the scope were searched, at their latest commits.
    pub fn is_complete(&self) -> bool {
        self.pending_repositories == 0 && self.omitted_repositories == 0 && !self.timed_out
    }

    /// Returns a sentence for each reason why the results are incomplete.
    pub fn warnings(&self) -> Vec<String> {
        let (pending, omitted) = (
            self.pending_repositories,
            self.omitted_repositories - self.confined_repositories,
        );
        let subject = |count: u64| match self.repositories {
            1 => "This repository is".to_owned(),
            all if count == 1 => format!("1 of {all} repositories is"),
            all => format!("{count} of {all} repositories are"),
        };
        let mut warnings = Vec::new();
        if pending > 0 {
            let subject = subject(pending);
            warnings.push(format!(
                "{subject} still being indexed, so results may be missing or outdated."
            ));
        }
        if omitted > 0 {
            let subject = subject(omitted);
            warnings.push(format!(
                "{subject} not fully searched, because the index has reached a size limit."
            ));
        }
        if self.confined_repositories > 0 {
            warnings.push(format!(
                "{} confined to another region, and can only be searched there.",
                subject(self.confined_repositories)
            ));
        }
        if self.timed_out {
            let advice = "The search took too long and was stopped. Add more literal text, or a \
                          qualifier such as repo: or path:.";
            warnings.push(advice.to_owned());
        }
        warnings
    }

    /// Returns a sentence about the files whose content is never searched, if there are any.
    pub fn unsearched_note(&self) -> Option<String> {
        match self.unsearched_files {
            0 => None,
            1 => Some("1 file is binary or over 4 MiB, and is found only by its path.".to_owned()),
            count => Some(format!(
                "{count} files are binary or over 4 MiB, and are found only by their paths."
            )),
        }
    }
}

/// A file on a default branch.
#[derive(Clone, Debug)]
pub struct File {
    /// Its repository, loaded for the viewer.
    pub repository: Arc<Repository>,
    /// The commit that was indexed.
    pub commit: ObjectId,
    /// Its path.
    pub path: String,
    /// Its blob.
    pub blob: ObjectId,
    /// Its language, such as `Rust` or `Markdown`.
    pub language: Option<String>,
}

impl File {
    /// Returns the address of its page at the indexed commit, from the site's root.
    pub fn link(&self) -> String {
        let (name, path) = (self.repository.full_name(), encode_path(&self.path));
        format!("/{name}/src/commit/{}/{path}", self.commit)
    }
}

/// A file that matches a query.
#[derive(Clone, Debug)]
pub struct CodeMatch {
    /// The file.
    pub file: File,
    /// Matching lines and their context, in order. It is empty if only the path matches.
    pub lines: Vec<Line>,
    /// The number of all its matching lines, which may be more than `lines` has.
    pub matching_lines: u64,
    /// Whether it defines a symbol that the query names.
    pub is_definition: bool,
    /// Whether its content was searched. A binary or very large file is found only by its path.
    pub is_content_searched: bool,
}

/// The definition of a symbol.
#[derive(Clone, Debug)]
pub struct SymbolMatch {
    /// The file that has it.
    pub file: File,
    /// Its name.
    pub name: String,
    /// The kind of the definition.
    pub kind: SymbolKind,
    /// The type or module that it belongs to.
    pub container: Option<String>,
    /// The line of its name, from 1.
    pub line: u32,
}

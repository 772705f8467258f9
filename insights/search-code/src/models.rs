//! The JSON of the REST routes.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::{CodeMatch, Coverage, File, Results, SymbolMatch};

/// The parameters of `GET /api/v1/search/code`, besides `page` and `limit`.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct CodeQuery {
    /// The query: terms, "phrases", /regular expressions/, AND, OR, NOT and qualifiers such as `repo:`.
    pub(crate) q: String,
    /// Only the repositories of this user or organisation.
    pub(crate) owner: Option<String>,
    /// The `next_cursor` of the previous response. For reading all results it is faster than `page`.
    pub(crate) cursor: Option<u64>,
    /// The most matching lines of each file: 10 by default, at most 100,000.
    pub(crate) max_lines: Option<usize>,
    /// The number of lines before and after each matching line: 0 by default, at most 10.
    pub(crate) context: Option<usize>,
}

/// The parameters of `GET /api/v1/search/symbols`, besides `page` and `limit`.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SymbolQuery {
    /// A name, `Container.name` or `Container::name`, with any qualifiers of a code search.
    pub(crate) q: String,
    /// Only the repositories of this user or organisation.
    pub(crate) owner: Option<String>,
    /// Whether the whole name must match, in the same case. By default its start must, in any case.
    #[serde(default)]
    pub(crate) exact: bool,
}

/// The count and the completeness of a search.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SearchSummary {
    /// The number of results on all pages, from `cursor` on.
    total_count: u64,
    /// Whether `total_count` is exact. Otherwise there are at least as many.
    total_is_exact: bool,
    /// Whether results may be missing. `warnings` says why.
    incomplete_results: bool,
    warnings: Vec<String>,
    /// Whether the search reached its time limit.
    timed_out: bool,
    #[serde(flatten)]
    index: CodeIndexStatus,
}

/// The state of this frontend's index, for the repositories whose code the caller may read.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CodeIndexStatus {
    /// The repositories in the scope.
    repositories: u64,
    /// Those whose latest commit is not indexed yet.
    pending_repositories: u64,
    /// Those that do not fit into the index.
    omitted_repositories: u64,
    /// The binary files and those over 4 MiB, which are found only by their paths.
    unsearched_files: u64,
}

impl From<Coverage> for CodeIndexStatus {
    fn from(coverage: Coverage) -> Self {
        Self {
            repositories: coverage.repositories,
            pending_repositories: coverage.pending_repositories,
            omitted_repositories: coverage.omitted_repositories,
            unsearched_files: coverage.unsearched_files,
        }
    }
}

impl SearchSummary {
    fn new<T>(results: &Results<T>) -> Self {
        Self {
            total_count: results.total,
            total_is_exact: results.is_total_exact,
            incomplete_results: !results.coverage.is_complete(),
            warnings: results.coverage.warnings(),
            timed_out: results.coverage.timed_out,
            index: results.coverage.into(),
        }
    }
}

/// A file on a default branch.
#[derive(Debug, Serialize, ToSchema)]
struct IndexedFile {
    /// `owner/name`.
    repository: String,
    /// The commit that was indexed.
    commit: String,
    path: String,
    /// The id of the blob.
    sha: String,
    language: Option<String>,
    html_url: String,
}

impl IndexedFile {
    fn new(base: &str, file: File) -> Self {
        Self {
            html_url: format!("{base}{}", file.link()),
            repository: file.repository.full_name(),
            commit: file.commit.to_string(),
            path: file.path,
            sha: file.blob.to_string(),
            language: file.language,
        }
    }
}

/// A page of files that match a query, best first.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct FileMatches {
    #[serde(flatten)]
    summary: SearchSummary,
    /// The `cursor` of the next page; null after the last.
    next_cursor: Option<u64>,
    items: Vec<FileMatch>,
}

/// A file that matches a query.
#[derive(Debug, Serialize, ToSchema)]
struct FileMatch {
    #[serde(flatten)]
    file: IndexedFile,
    /// Whether it defines a symbol that the query names.
    is_definition: bool,
    /// False for a binary or very large file, which is found only by its path.
    content_searched: bool,
    /// The number of all its matching lines.
    matching_lines: u64,
    /// Matching lines and their context, in order; empty if only the path matches.
    lines: Vec<FileMatchLine>,
}

/// A matching line, or a line of context.
#[derive(Debug, Serialize, ToSchema)]
struct FileMatchLine {
    /// The line number, from 1.
    line: u32,
    text: String,
    /// False for context.
    is_match: bool,
    /// The start and end of each match, in bytes of `text` as UTF-8.
    ranges: Vec<Vec<usize>>,
    is_definition: bool,
    /// Whether `text` is only a part of a very long line.
    truncated: bool,
}

impl FileMatches {
    pub(crate) fn new(base: &str, results: Results<CodeMatch>) -> Self {
        let summary = SearchSummary::new(&results);
        let items = results.items.into_iter().map(|item| {
            let lines = item.lines.into_iter().map(|line| FileMatchLine {
                line: line.number,
                text: line.text,
                is_match: line.is_match,
                ranges: Vec::from_iter(line.ranges.iter().map(|it| vec![it.start, it.end])),
                is_definition: line.is_definition,
                truncated: line.is_truncated,
            });
            FileMatch {
                file: IndexedFile::new(base, item.file),
                is_definition: item.is_definition,
                content_searched: item.is_content_searched,
                matching_lines: item.matching_lines,
                lines: lines.collect(),
            }
        });
        Self {
            summary,
            next_cursor: results.next_cursor,
            items: items.collect(),
        }
    }
}

/// A page of definitions, best first.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SymbolDefinitions {
    #[serde(flatten)]
    summary: SearchSummary,
    items: Vec<SymbolDefinition>,
}

/// The definition of a symbol.
#[derive(Debug, Serialize, ToSchema)]
struct SymbolDefinition {
    name: String,
    /// Such as `function`, `method` or `class`.
    kind: String,
    /// The type or module that it belongs to.
    container: Option<String>,
    /// The line of its name, from 1.
    line: u32,
    #[serde(flatten)]
    file: IndexedFile,
}

impl SymbolDefinitions {
    pub(crate) fn new(base: &str, results: Results<SymbolMatch>) -> Self {
        let summary = SearchSummary::new(&results);
        let items = results.items.into_iter().map(|item| SymbolDefinition {
            name: item.name,
            kind: item.kind.as_str().to_owned(),
            container: item.container,
            line: item.line,
            file: IndexedFile::new(base, item.file),
        });
        Self {
            summary,
            items: items.collect(),
        }
    }
}

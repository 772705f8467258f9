//! Analysis of a change without a model: complexity, breaking changes, performance, style, documentation
//! and coverage. No I/O.

mod breaking;
mod coverage;
mod functions;
mod grammar;
mod libraries;
mod outline;
mod reports;
mod rules;
mod signature;

use std::collections::HashSet;
use std::ops::RangeInclusive;

use scan_core::{ChangedFile, Finding, Skipped, TextFile, is_test_path, is_vendored_path};
use scan_syntax::{Language, Source};
use serde::{Deserialize, Serialize};

pub use crate::coverage::{Coverage, CoverageDelta};
pub use crate::libraries::Project;
use crate::outline::Outline;
pub use crate::reports::{CoverageError, MAX_REPORT_BYTES};

/// The most findings of one check in one file.
const MAX_FILE_FINDINGS: usize = 100;

/// The limits above which a function is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Thresholds {
    /// The cyclomatic complexity.
    pub complexity_max: u32,
    /// The number of lines of code.
    pub function_length_max: u32,
}

impl Default for Thresholds {
    fn default() -> Self {
        Self {
            complexity_max: 10,
            function_length_max: 50,
        }
    }
}

/// A public item that was removed or whose signature changed incompatibly.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BreakingChange {
    /// Its file: the new one, or the old one if that was deleted.
    pub path: String,
    /// Its name, such as `Client.send`.
    pub name: String,
    /// The signature before.
    pub before: String,
    /// The signature after, unless it was removed.
    pub after: Option<String>,
}

/// The result of [`analyze`].
#[derive(Clone, Debug, Default)]
pub struct Analysis {
    /// The problems. Each starts on an added line, except that a removed item has line 0.
    pub findings: Vec<Finding>,
    /// The source files that were left out.
    pub skipped: Vec<Skipped>,
    /// The highest cyclomatic complexity of a changed function.
    pub complexity_score: u32,
    /// The change of the total complexity of the changed files.
    pub complexity_delta: i64,
    /// The breaking changes, which are in `findings` too unless a changelog describes them.
    pub breaking_changes: Vec<BreakingChange>,
    /// Sentences about documentation or a migration guide that needs updating.
    pub notes: Vec<String>,
    /// Sentences about findings that were left out.
    pub warnings: Vec<String>,
}

/// A changed source file with the outlines of its sides. That of a missing side is empty.
struct Change<'a> {
    file: &'a ChangedFile,
    language: Language,
    old: Outline<'a>,
    new: Outline<'a>,
}

/// Returns whether [`analyze`] parses a file. It searches other files only for conflict markers.
pub fn applies_to(path: &str) -> bool {
    grammar::language(path).is_some() && !is_copy(path)
}

/// Returns whether a file is another project's code or the output of a build.
fn is_copy(path: &str) -> bool {
    is_vendored_path(path) || path.split('/').any(|part| part == "dist")
}

/// Analyses the changed files. `documents` are the repository's Markdown and similar files after the change,
/// as far as they were read, and `changed_paths` all paths that the change touches. `is_library` tells from
/// its old path whether a file has callers in other projects.
pub fn analyze(
    files: &[ChangedFile],
    documents: &[TextFile],
    changed_paths: &[String],
    thresholds: Thresholds,
    is_library: &dyn Fn(&str) -> bool,
) -> Analysis {
    let mut analysis = Analysis::default();
    let (mut changes, mut hits, mut old_hits) = (Vec::new(), Vec::new(), HashSet::new());
    for file in files.iter().filter(|file| !is_copy(file.path())) {
        let new = parse(file.new.as_ref());
        let source = new.as_ref().ok().and_then(Option::as_ref);
        analysis.findings.extend(rules::conflict(file, source));
        let Some(language) = grammar::language(file.path()).filter(|_| !is_test_path(file.path()))
        else {
            continue;
        };
        if let Err(skipped) = new {
            analysis.skipped.push(skipped);
            continue;
        }
        let new = source.map(Outline::of).unwrap_or_default();
        hits.extend(
            source
                .iter()
                .flat_map(|source| rules::check(source, &file.added, &new.tests)),
        );
        // Without the old side, everything in the file would look new.
        let Ok(source) = parse(file.old.as_ref()) else {
            continue;
        };
        let old = source.as_ref().map(Outline::of).unwrap_or_default();
        let removed = source
            .iter()
            .flat_map(|source| rules::check(source, &file.removed, &old.tests));
        old_hits.extend(removed.map(|hit| hit.identity()));
        changes.push(Change {
            file,
            language,
            old,
            new,
        });
    }
    // A problem that was only moved or indented is not new.
    hits.retain(|hit| !old_hits.contains(&hit.identity()));
    analysis
        .findings
        .extend(hits.into_iter().map(rules::Hit::into_finding));
    functions::check(&changes, thresholds, &mut analysis);
    breaking::check(&changes, is_library, &mut analysis);
    breaking::settle(files, &mut analysis);
    analysis.notes = breaking::notes(&analysis.breaking_changes, documents, changed_paths);
    analysis
        .findings
        .sort_by(|a, b| (&a.path, a.line).cmp(&(&b.path, b.line)));
    let by_file = analysis.findings.chunk_by(|a, b| a.path == b.path);
    let full = by_file.filter(|findings| findings.len() >= MAX_FILE_FINDINGS);
    analysis.warnings.extend(full.map(|findings| {
        let path = &findings[0].path;
        format!("{path} may have more findings: each check reports at most {MAX_FILE_FINDINGS} per file.")
    }));
    analysis
}

/// Returns the lines of each function in a file; none if the file cannot be parsed.
pub fn function_ranges(file: &TextFile) -> Vec<RangeInclusive<u32>> {
    let source = parse(Some(file)).ok().flatten();
    let outline = source.as_ref().map(Outline::of).unwrap_or_default();
    outline.functions().map(|item| item.lines.clone()).collect()
}

/// Returns the cyclomatic complexity of each function in a file; none if the file cannot be parsed.
pub fn function_complexities(file: &TextFile) -> Vec<u32> {
    let source = parse(Some(file)).ok().flatten();
    let outline = source.as_ref().map(Outline::of).unwrap_or_default();
    outline.functions().map(|item| item.complexity).collect()
}

fn parse(file: Option<&TextFile>) -> Result<Option<Source<'_>>, Skipped> {
    let source = file.and_then(|file| Some(Source::parse(file, grammar::language(&file.path)?)));
    source.transpose()
}

/// Returns whether a comment on a line or above it asks to ignore its findings. The store of findings decides whether it may.
fn is_ignored(file: &TextFile, line: u32) -> bool {
    (line.saturating_sub(1)..=line).any(|line| file.line(line).contains("devflow:ignore"))
}

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '_' | '$')
}

/// Returns the identifiers and numbers in a text.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|it| !is_word(it))
        .filter(|word| !word.is_empty())
}

/// Returns whether a file in a supported language cannot be parsed without errors.
pub fn has_syntax_errors(file: &TextFile) -> bool {
    parse(Some(file)).map_or(true, |source| {
        source.is_some_and(|it| it.root().has_error())
    })
}

//! Security rules for source code, workflows and actions. No I/O.
//!
//! `flow` follows values through the functions of a file and compares calls with the tables in `languages`.

mod causes;
mod flow;
mod languages;
mod rules;
mod unpinned;
mod value;
mod workflow;

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashSet};
use std::sync::LazyLock;

use regex::Regex;
use scan_core::{Category, Finding, LineSet, Skipped, TextFile, is_test_path, is_vendored_path};
use scan_syntax::{Language, Source};

pub use crate::causes::causes;
use crate::rules::{Hit, regex};
pub use crate::unpinned::fold_unpinned;

/// The version of the rules. Raising it makes servers scan everything again.
pub const VERSION: &str = "4";

/// The most findings of one file. The most severe ones are kept.
pub const MAX_FINDINGS: usize = 50;

static IGNORE: LazyLock<Regex> =
    LazyLock::new(|| regex(r"(#|//|/\*).*\b(devflow:ignore|nosec|nosemgrep)\b"));

/// Returns the ids of all rules.
pub fn rule_ids() -> Vec<String> {
    use Language::{CSharp, Go, Java, JavaScript, Php, Python, Rust};
    let code = [Python, JavaScript, Go, Rust, Java, CSharp, Php].map(|language| {
        let sinks = languages::tables(language).sinks.iter();
        let classes = BTreeSet::from_iter(sinks.map(|it| it.class as usize));
        classes
            .into_iter()
            .map(move |class| (language.rule_prefix(), &rules::CODE[class]))
    });
    let workflows = workflow::RULES.iter().map(|rule| ("workflow", *rule));
    let all = code.into_iter().flatten().chain(workflows);
    Vec::from_iter(all.map(|(prefix, rule)| format!("{prefix}/{}", rule.name)))
}

/// Returns whether [`scan`] reads a file.
pub fn applies_to(path: &str) -> bool {
    // Type declarations have no code that runs.
    let is_code =
        Language::of_path(path).is_some() && !path.ends_with(".d.ts") || workflow::is_action(path);
    workflow::is_workflow(path) || is_code && !is_vendored_path(path) && !is_test_path(path)
}

/// Returns whether [`scan`] reads a file as a workflow or an action.
pub fn is_automation(path: &str) -> bool {
    applies_to(path) && Language::of_path(path).is_none()
}

/// Returns the weaknesses in a whole file, in the order of their lines.
pub fn scan(file: &TextFile) -> Result<Vec<Finding>, Skipped> {
    if applies_to(&file.path) && !is_automation(&file.path) {
        file.require_handwritten()?;
    }
    scan_lines(file, &LineSet::from_iter(Some(1..=u32::MAX)))
}

/// Returns the weaknesses on some lines of a file. If one of them passes request data to a function whose
/// sink is on none of them, the finding is on that call. It reads generated and minified files too, because the
/// author of a change can make any file look like one.
pub fn scan_lines(file: &TextFile, lines: &LineSet) -> Result<Vec<Finding>, Skipped> {
    scan_change(None, file, lines)
}

/// Returns the prefix of a file's rules, and all their hits.
fn find_hits(file: &TextFile) -> Result<(&'static str, Vec<Hit>), Skipped> {
    Ok(match Language::of_path(&file.path) {
        _ if !applies_to(&file.path) => ("", Vec::new()),
        Some(language) => {
            let source = Source::parse_any(file, language)?;
            (language.rule_prefix(), flow::scan(&source)?)
        }
        None => ("workflow", workflow::scan(file)?),
    })
}

/// Like [`scan_lines`] for the changed lines, and also reports the other sinks to which the change leads new
/// request data.
pub fn scan_change(
    old: Option<&TextFile>,
    file: &TextFile,
    lines: &LineSet,
) -> Result<Vec<Finding>, Skipped> {
    let (prefix, mut hits) = find_hits(file)?;
    let reached = old.map(|old| causes::newly_reached(old, file, &hits, lines));
    let reached = reached.into_iter().flatten().map(|line| line..=line);
    let lines = LineSet::from_iter(reached.chain(lines.ranges().iter().cloned()));
    hits.retain_mut(|hit| place(file, &lines, hit));
    // Findings with the same line and CWE id would have the same fingerprint.
    let mut seen = HashSet::new();
    hits.sort_by_cached_key(|hit| (Reverse(hit.severity), is_marked(file, hit)));
    hits.retain(|hit| seen.insert((hit.line, hit.rule.cwe)));
    hits.truncate(MAX_FINDINGS);
    hits.sort_by_key(|hit| hit.line);
    Ok(Vec::from_iter(
        hits.into_iter().map(|hit| finding(file, prefix, hit)),
    ))
}

/// Moves a hit to a call if only that is among the lines. Returns whether it is to be reported.
fn place(file: &TextFile, lines: &LineSet, hit: &mut Hit) -> bool {
    // A new comment above an old line changes its finding.
    let is_changed = |line: &u32| {
        lines.contains(*line)
            || lines.contains(line.saturating_sub(1)) && is_marked_above(file, *line)
    };
    let Some(line) = path(hit).find(is_changed) else {
        return false;
    };
    if line != hit.line {
        hit.description += &format!(" This call passes it to line {}.", hit.line);
        hit.calls.push(hit.line);
        (hit.line, hit.fix) = (line, None);
    } else if let Some(call) = hit.calls.first() {
        hit.description += &format!(" It comes through the call on line {call}.");
    }
    true
}

/// Returns the line of a hit, and those of the calls that lead to it.
fn path(hit: &Hit) -> impl Iterator<Item = u32> {
    [hit.line].into_iter().chain(hit.calls.iter().copied())
}

/// Returns whether a comment on one of a hit's lines, or alone above it, asks to ignore it.
fn is_marked(file: &TextFile, hit: &Hit) -> bool {
    path(hit).any(|line| IGNORE.is_match(file.line(line)) || is_marked_above(file, line))
}

fn is_marked_above(file: &TextFile, line: u32) -> bool {
    let above = file.line(line.saturating_sub(1)).trim_start();
    IGNORE
        .find(above.trim_start_matches('{'))
        .is_some_and(|comment| comment.start() == 0)
}

fn finding(file: &TextFile, prefix: &str, hit: Hit) -> Finding {
    let (id, line) = (format!("{prefix}/{}", hit.rule.name), file.line(hit.line));
    let is_marked = is_marked(file, &hit);
    let fix = hit.fix.filter(|(old, _)| line.matches(old).count() == 1);
    // A fix repeats its line, and is stored.
    let fix = fix.filter(|_| scan_secrets::redact(&TextFile::new("", line)).text() == line);
    let finding = Finding::new(id, Category::Code, hit.severity, hit.rule.title);
    Finding {
        description: scan_core::excerpt(&hit.description, 500),
        is_marked,
        cwe: Some(hit.rule.cwe),
        url: Some(format!(
            "https://cwe.mitre.org/data/definitions/{}.html",
            hit.rule.cwe
        )),
        fix: fix.map(|(old, new)| line.replace(old, new)),
        ..finding.at(file, hit.line).remedy(hit.rule.remedy)
    }
}

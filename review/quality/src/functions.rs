//! Complexity, length, names and documentation of changed items.

use std::collections::{HashMap, HashSet};

use scan_core::{Category, Finding, Severity, TextFile};
use scan_syntax::Language;

use crate::outline::{Item, Kind, Outline, split_name};
use crate::{Analysis, Change, MAX_FILE_FINDINGS, Thresholds, is_ignored};

/// The growth, in percent of a threshold, at which a function that was above it is reported again.
const GROWTH_PERCENT: u64 = 30;

/// The number of other items from which a file has a convention.
const MIN_PEERS: usize = 3;

/// A complexity and a length.
type Size = [u32; 2];

fn size(item: &Item) -> Size {
    [item.complexity, item.length]
}

/// Returns the greatest size of each name.
fn sizes<'a>(items: impl Iterator<Item = (&'a str, &'a Item)>) -> HashMap<&'a str, Size> {
    let mut sizes = HashMap::<_, Size>::new();
    for (name, item) in items {
        let known = sizes.entry(name).or_default();
        *known = [known[0].max(item.complexity), known[1].max(item.length)];
    }
    sizes
}

/// Returns the items of an outline whose names another does not have.
pub(crate) fn only_in<'a>(
    own: &'a Outline<'_>,
    other: &'a Outline<'_>,
) -> impl Iterator<Item = &'a Item> {
    let names: HashSet<_> = other
        .items
        .iter()
        .map(|item| (&item.name, item.kind))
        .collect();
    own.items
        .iter()
        .filter(move |item| !names.contains(&(&item.name, item.kind)))
}

pub(crate) fn check(changes: &[Change<'_>], thresholds: Thresholds, analysis: &mut Analysis) {
    // A moved function keeps the last part of its name, and a renamed one its size.
    let gone = Vec::from_iter(changes.iter().flat_map(|it| only_in(&it.old, &it.new)));
    let moved = sizes(gone.iter().map(|item| (split_name(&item.name).1, *item)));
    let renamed: HashSet<_> = gone.iter().map(|item| size(item)).collect();
    for change in changes {
        let total = |outline: &Outline<'_>| {
            outline
                .functions()
                .map(|it| i64::from(it.complexity))
                .sum::<i64>()
        };
        analysis.complexity_delta += total(&change.new) - total(&change.old);
        let Some(file) = &change.file.new else {
            continue;
        };
        let old = sizes(change.old.functions().map(|item| (&*item.name, item)));
        let (mut findings, mut overloads) = (Vec::new(), HashMap::<_, u32>::new());
        for item in change.new.functions() {
            let ordinal = *overloads
                .entry(&item.name)
                .and_modify(|it| *it += 1)
                .or_default();
            let Some(line) = change.file.added.first_in(item.lines.clone()) else {
                continue;
            };
            analysis.complexity_score = analysis.complexity_score.max(item.complexity);
            let before = old.get(&*item.name).or(moved.get(split_name(&item.name).1));
            let before = before.or(renamed.get(&size(item))).copied();
            let finding = oversized(item, before.unwrap_or_default(), thresholds);
            // A new name above mostly unchanged lines belongs to an old body.
            let added = || {
                item.lines
                    .clone()
                    .filter(|it| change.file.added.contains(*it))
                    .count()
            };
            let is_renamed = || before.is_none() && added() * 2 < item.lines.clone().count();
            let finding = finding.filter(|_| !is_renamed());
            findings.extend(finding.map(|mut it| {
                it.is_marked = is_ignored(file, *item.lines.start());
                (
                    it,
                    line,
                    format!("{}{}", item.name, "'".repeat(ordinal.min(99) as usize)),
                )
            }));
        }
        let added = only_in(&change.new, &change.old).filter(|item| {
            change.file.added.contains(*item.lines.start())
                && !moved.contains_key(split_name(&item.name).1)
        });
        findings.extend(conventions(change, added));
        let findings =
            findings
                .into_iter()
                .take(MAX_FILE_FINDINGS)
                .map(|(mut it, line, anchor)| {
                    it.is_marked |= is_ignored(file, line);
                    place(it, file, line, anchor)
                });
        analysis.findings.extend(findings);
    }
}

/// Places a finding under an anchor other than its line.
pub(crate) fn place(finding: Finding, file: &TextFile, line: u32, anchor: String) -> Finding {
    Finding {
        path: file.path.clone(),
        line,
        end_line: line,
        anchor,
        ..finding
    }
}

/// Returns whether a measure grew by half, to at least twice its limit.
fn is_jump(before: u32, now: u32, limit: u32) -> bool {
    now / 2 >= limit && now >= before + before.div_ceil(2)
}

fn oversized(item: &Item, before: Size, thresholds: Thresholds) -> Option<Finding> {
    let limits = [thresholds.complexity_max, thresholds.function_length_max];
    // A long function with few decisions, such as a table or a template, is easy to read.
    let jump = (0..2).find(|it| {
        item.complexity > limits[0] && is_jump(before[*it], size(item)[*it], limits[*it])
    });
    let excess = (0..2).find(|index| {
        let [before, now, limit] = [before, size(item), limits].map(|it| u64::from(it[*index]));
        now > limit
            && (before <= limit || now > before && (now - before) * 100 >= limit * GROWTH_PERCENT)
    });
    let (index, severity) = match jump {
        Some(index) => (index, Severity::Medium),
        None => (excess?, Severity::Low),
    };
    let (rule, measure) = [
        (
            "quality/complexity",
            format!("a complexity of {}", item.complexity),
        ),
        (
            "quality/function-length",
            format!("{} lines of code", item.length),
        ),
    ][index]
        .clone();
    let title = format!(
        "{} has {measure}; the limit is {}",
        item.name, limits[index]
    );
    let mut finding = Finding::new(rule, Category::Complexity, severity, title);
    if before[index] > 0 {
        finding.description = format!("It had {} before this change.", before[index]);
    }
    Some(finding.remedy("Move a part that has one purpose into a function of its own."))
}

/// Reports new items that lack the documentation or the style of names that the rest of their file has.
fn conventions<'a>(
    change: &Change<'_>,
    added: impl Iterator<Item = &'a Item>,
) -> Vec<(Finding, u32, String)> {
    let needs_comment = |item: &Item| {
        let is_constructor = matches!(
            split_name(&item.name).1,
            "__init__" | "__call__" | "constructor"
        );
        item.is_public && item.kind != Kind::Alias && !item.is_override && !is_constructor
    };
    let public = || change.new.items.iter().filter(|item| needs_comment(item));
    let mut documented: HashSet<_> = public()
        .filter(|it| it.is_documented)
        .map(|it| &it.name)
        .collect();
    let others = public()
        .map(|it| &it.name)
        .collect::<HashSet<_>>()
        .len()
        .saturating_sub(1);
    let is_documented_file = others >= MIN_PEERS && documented.len() * 3 >= others * 2;
    let is_snake_language = matches!(change.language, Language::Python | Language::Rust);
    let is_misnamed = |item: &Item| {
        let (owner, name) = split_name(&item.name);
        // Frameworks prescribe the names of many methods.
        let is_free = !item.is_override && (owner.is_empty() || change.language == Language::Java);
        let has = (
            name.trim_matches('_').contains('_'),
            name.contains(char::is_uppercase),
        );
        item.kind == Kind::Function
            && is_free
            && name.starts_with(char::is_lowercase)
            && has == (!is_snake_language, is_snake_language)
    };
    let is_uniform =
        change.old.functions().count() >= MIN_PEERS && !change.old.items.iter().any(is_misnamed);
    let mut findings = Vec::new();
    for item in added {
        let mut report = |rule: &str, category, problem: &str| {
            let title = format!("{} {problem}, unlike the rest of this file", item.name);
            findings.push((
                Finding::new(rule, category, Severity::Info, title),
                *item.lines.start(),
                item.name.clone(),
            ));
        };
        if is_documented_file && needs_comment(item) && documented.insert(&item.name) {
            report(
                "quality/missing-documentation",
                Category::Documentation,
                "is public and has no documentation",
            );
        }
        if is_uniform && is_misnamed(item) {
            let problem = if is_snake_language {
                "is not in snake_case"
            } else {
                "is not in camelCase"
            };
            report("quality/naming", Category::Style, problem);
        }
    }
    findings
}

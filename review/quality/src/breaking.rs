//! Public items that were removed or changed incompatibly.

use std::collections::{BTreeSet, HashMap, HashSet};

use scan_core::{
    Category, ChangedFile, Finding, Severity, TextFile, is_test_path, is_vendored_path,
};
use scan_syntax::Language;

use crate::functions::{only_in, place};
use crate::outline::{DEFAULT_EXPORT, Item, Kind, split_name};
use crate::{Analysis, BreakingChange, Change, MAX_FILE_FINDINGS, is_ignored, is_word, words};

/// The most items of one name that are compared. An item with more counts as unchanged.
const MAX_CANDIDATES: usize = 100;

/// The most documents that the notes name, and the most names that each note has.
const MAX_NOTES: usize = 10;

/// Items and their files, by the last part of their names.
type Index<'a> = HashMap<&'a str, Vec<(&'a Change<'a>, &'a Item)>>;

fn index<'a>(items: impl Iterator<Item = (&'a Change<'a>, &'a Item)>) -> Index<'a> {
    let mut index = Index::new();
    items.for_each(|entry| {
        index
            .entry(split_name(&entry.1.name).1)
            .or_default()
            .push(entry)
    });
    index
}

pub(crate) fn check(
    changes: &[Change<'_>],
    is_library: &dyn Fn(&str) -> bool,
    analysis: &mut Analysis,
) {
    let arrived = index(
        changes
            .iter()
            .flat_map(|it| only_in(&it.new, &it.old).map(move |item| (it, item))),
    );
    for change in changes {
        if let Some(old_file) = change.file.old.as_ref().filter(|it| is_library(&it.path)) {
            check_file(change, old_file, &arrived, analysis);
        }
    }
    drop_reexports(analysis);
}

fn check_file<'a>(
    change: &'a Change<'a>,
    old_file: &TextFile,
    arrived: &Index<'a>,
    analysis: &mut Analysis,
) {
    let mut own = HashMap::<_, Vec<_>>::new();
    for item in change
        .new
        .items
        .iter()
        .filter(|_| is_same_package(change, change))
    {
        own.entry(&*item.name).or_default().push((change, item));
    }
    let has_new_glob = only_in(&change.new, &change.old).any(|item| item.name == "*");
    // The members of a removed or re-exported type are not reported one by one.
    let (mut settled, mut reported) = (HashSet::new(), HashSet::new());
    for old in change
        .old
        .items
        .iter()
        .filter(|it| it.is_public && !it.is_override)
    {
        let (owner, short) = split_name(&old.name);
        let name = current_name(change, &old.name);
        let mut found: Vec<_> = own
            .get(&*name)
            .into_iter()
            .flatten()
            .take(MAX_CANDIDATES)
            .copied()
            .collect();
        if found.is_empty() {
            let moved = arrived
                .get(short)
                .into_iter()
                .flatten()
                .take(MAX_CANDIDATES);
            found.extend(
                moved.filter(|(to, new)| {
                    is_same_package(change, to) && may_replace(change, old, new)
                }),
            );
        }
        let is_unknown = found.len() == MAX_CANDIDATES
            || found.is_empty()
                && (has_new_glob
                    || is_type_alias(own.get(owner).or(arrived.get(owner)))
                    || change.new.opaque.contains(short)
                    || matches!(short, "__init__" | "constructor"));
        // Python can import a name that `__all__` no longer lists.
        found.retain(|(_, new)| new.is_public || change.language == Language::Python);
        if found.iter().all(|(_, new)| new.kind == Kind::Alias) {
            settled.insert(&*old.name);
        }
        let is_kept = found.iter().any(|(_, new)| {
            old.kind != Kind::Function
                || new.kind != Kind::Function
                || new.signature.accepts(&old.signature, change.language)
        });
        let is_covered = found.is_empty() && settled.contains(owner);
        if is_unknown || is_kept || is_covered || reported.len() == MAX_FILE_FINDINGS {
            continue;
        }
        if reported.insert(&old.name) {
            let file = change.file.new.as_ref().unwrap_or(old_file);
            report(old, file, &found, analysis);
        }
    }
}

/// Returns whether a name stands for another type, whose members are not known.
fn is_type_alias(entries: Option<&Vec<(&Change<'_>, &Item)>>) -> bool {
    entries
        .into_iter()
        .flatten()
        .take(MAX_CANDIDATES)
        .any(|it| it.1.is_type_alias)
}

/// Drops the re-exports of items that are reported themselves. A re-export has its name as its signature.
fn drop_reexports(analysis: &mut Analysis) {
    let defined = analysis
        .breaking_changes
        .iter()
        .filter(|it| it.before != it.name);
    let defined: HashSet<_> = defined.map(|it| it.name.clone()).collect();
    let repeated = analysis
        .breaking_changes
        .extract_if(.., |it| it.before == it.name && defined.contains(&it.name));
    let repeated: HashSet<_> = repeated.map(|it| (it.path, it.name)).collect();
    analysis.findings.retain(|it| {
        it.category != Category::Breaking
            || !repeated.contains(&(it.path.clone(), it.anchor.clone()))
    });
}

/// Drops the findings on items that the new lines of a changelog name, or on all if those announce a break.
pub(crate) fn settle(files: &[ChangedFile], analysis: &mut Analysis) {
    let mut entry = String::new();
    for change in files.iter().filter(|it| is_changelog(it.path())) {
        if let Some(file) = &change.new {
            entry.extend(
                change
                    .added
                    .lines()
                    .flat_map(|line| [file.line(line), "\n"]),
            );
        }
    }
    let lower = entry.to_lowercase();
    let mut previous = "";
    let announces_break = words(&lower).any(|word| {
        let is_negated = matches!(
            std::mem::replace(&mut previous, word),
            "no" | "non" | "not" | "without"
        );
        matches!(word, "breaking" | "incompatible") && !is_negated
    });
    // Changesets mark a break with `"package": major`.
    let settles_all = announces_break || lower.contains(": major\n");
    let named: HashSet<_> = words(&entry).collect();
    analysis.findings.retain(|it| {
        it.category != Category::Breaking
            || !settles_all && !words(&it.anchor).any(|word| named.contains(word))
    });
}

#[rustfmt::skip]
fn is_changelog(path: &str) -> bool {
    const NAMES: &[&str] = &["changelog", "changes", "history", "news", "release", "migrat", "upgrad"];
    const PROSE: &[&str] = &["md", "markdown", "mdx", "rst", "txt", "adoc", "breaking", "removal"];
    let path = path.to_lowercase();
    let is_prose = path.rsplit_once('.').is_none_or(|it| PROSE.contains(&it.1) || it.1.contains('/'));
    is_prose && !is_vendored_path(&path) && NAMES.iter().any(|word| path.contains(word))
}

/// Returns an old name as it is now, if it belongs to a default export, whose name importers choose.
fn current_name(change: &Change<'_>, name: &str) -> String {
    let root = name.split('.').next().unwrap_or_default();
    match change.old.default_export.unwrap_or(DEFAULT_EXPORT) == root {
        true => name.replacen(root, change.new.default_export.unwrap_or(DEFAULT_EXPORT), 1),
        false => name.to_owned(),
    }
}

/// Returns whether a new item with the same last name may be the old one, or is inherited in its place.
fn may_replace(change: &Change<'_>, old: &Item, new: &Item) -> bool {
    let inherits = !matches!(change.language, Language::Go | Language::Rust);
    new.name == old.name && (new.is_public || new.kind != Kind::Alias)
        || inherits
            && new.kind == Kind::Function
            && old.name.contains('.')
            && new.name.contains('.')
}

/// Returns whether the old side of one change and the new side of another belong to one package.
fn is_same_package(from: &Change<'_>, to: &Change<'_>) -> bool {
    let [old, new] = [&from.file.old, &to.file.new].map(|file| {
        let path = file.as_ref().map_or("", |file| &file.path);
        path.trim_end_matches(|it| it != '/')
    });
    match from.language {
        language if language.rule_prefix() != to.language.rule_prefix() => false,
        Language::Go | Language::Java => old == new,
        _ => old.starts_with(new) || new.starts_with(old),
    }
}

fn report(old: &Item, file: &TextFile, found: &[(&Change<'_>, &Item)], analysis: &mut Analysis) {
    let changed = found.iter().find_map(|(change, new)| {
        let line = change
            .file
            .added
            .first_in(*new.lines.start()..=new.signature.end_line)?;
        Some((change.file.new.as_ref()?, line, *new))
    });
    let (file, line, new) = match changed {
        Some((file, line, new)) => (file, line, Some(new)),
        None => (file, 0, found.first().map(|(_, new)| *new)),
    };
    let is_marked =
        new.is_some_and(|new| is_ignored(file, line) || is_ignored(file, *new.lines.start()));
    let before = if old.kind == Kind::Alias {
        &old.name
    } else {
        &old.signature.text
    };
    let after = new.map(|new| new.signature.text.clone());
    let (rule, problem, now) = match &after {
        Some(after) => (
            "quality/changed-signature",
            "changed in a way that breaks callers",
            format!("\nAfter: {after}"),
        ),
        None => (
            "quality/removed-item",
            "was removed or is no longer public",
            String::new(),
        ),
    };
    let mut finding = Finding::new(
        rule,
        Category::Breaking,
        Severity::Medium,
        format!("{} {problem}", old.name),
    )
    .remedy("Keep the old form and mark it as deprecated, or name it in the changelog.");
    finding.description = format!("Before: {before}{now}");
    finding.is_marked = is_marked;
    analysis
        .findings
        .push(place(finding, file, line, old.name.clone()));
    if is_marked {
        return;
    }
    analysis.breaking_changes.push(BreakingChange {
        path: file.path.clone(),
        name: old.name.clone(),
        before: before.clone(),
        after,
    });
}

/// Returns sentences about the documents that breaking changes make outdated.
#[rustfmt::skip]
pub(crate) fn notes(broken: &[BreakingChange], documents: &[TextFile], changed: &[String]) -> Vec<String> {
    if broken.is_empty() {
        return Vec::new();
    }
    let unchanged = documents.iter().filter(|TextFile { path, .. }| {
        !changed.contains(path) && !is_changelog(path) && !is_test_path(path) && !is_vendored_path(path)
    });
    let mut notes = Vec::from_iter(unchanged.filter_map(|it| outdated(it, broken)).take(MAX_NOTES));
    if !changed.iter().any(|path| is_changelog(path)) {
        notes.push("The public interface changes, but no changelog or migration guide was changed.".to_owned());
    }
    notes
}

/// Returns a note if a document mentions broken names as code, not as ordinary words.
fn outdated(document: &TextFile, broken: &[BreakingChange]) -> Option<String> {
    let all: HashSet<_> = words(document.text()).collect();
    let code = document.text().split_inclusive(|it| !is_word(it));
    let code: HashSet<_> = code.filter_map(|it| it.strip_suffix(['(', '`'])).collect();
    let names = broken.iter().map(|it| &*it.name).filter(|name| {
        let (owner, short) = split_name(name);
        let is_compound = short
            .chars()
            .skip(1)
            .any(|it| it == '_' || it.is_uppercase());
        (code.contains(short) || is_compound && all.contains(short))
            && (owner.is_empty() || all.contains(split_name(owner).1))
    });
    let names = Vec::from_iter(BTreeSet::from_iter(names).into_iter().take(MAX_NOTES)).join(", ");
    (!names.is_empty()).then(|| format!("{} mentions {names} and was not changed.", document.path))
}

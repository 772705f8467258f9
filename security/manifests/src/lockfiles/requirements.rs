//! Requirements files of pip, with the files that they include.

use std::collections::HashMap;

use scan_core::TextFile;

use super::files::{Files, join, split};
use super::resolver::{Gap, Listing};
use super::{Entry, Parsed, is_version};
use crate::ecosystem::normalize_name;

/// The most files that one file includes, directly or not.
const MAX_INCLUDES: usize = 100;

pub(super) fn has_usual_name(path: &str) -> bool {
    let (directory, name) = split(path);
    let Some((stem, "txt" | "in" | "lock" | "pip")) = name.rsplit_once('.') else {
        return false;
    };
    let is_usual = |text: &str| {
        let text = text.to_ascii_lowercase();
        text.contains("requirements") || has_word(&text, &["requirement", "reqs", "constraints"])
    };
    let is_other = name.ends_with(".lock")
        || matches!(
            stem,
            "CMakeLists" | "Makefile" | "MANIFEST" | "README" | "LICENSE"
        );
    is_usual(stem) || !is_other && directory.rsplit('/').take(3).any(is_usual)
}

/// Returns whether a file lists what is installed, unlike constraints and the input of a compiler.
pub(super) fn is_installed_list(path: &str) -> bool {
    has_usual_name(path) && !path.ends_with(".in") && !is_constraints(path)
}

fn is_constraints(path: &str) -> bool {
    split(path).1.starts_with("constraints")
}

fn has_word(name: &str, words: &[&str]) -> bool {
    name.split(['-', '_', '.']).any(|it| words.contains(&it))
}

/// Parses a requirement of PEP 508. Options, paths, archives and addresses name no package of a registry.
pub(super) fn requirement(text: &str, line: u32) -> Option<Entry> {
    let text = text.split(['#', ';']).next()?.split(" --").next()?.trim();
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
    let (name, rest) = text.split_at(end.unwrap_or(text.len()));
    let rest = rest
        .split_once(']')
        .map_or(rest, |(_, rest)| rest)
        .trim_matches([' ', '\t', '(', ')']);
    let is_requirement = name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && ![".whl", ".zip", ".tar.gz"]
            .iter()
            .any(|it| name.ends_with(it))
        && (rest.is_empty() || rest.starts_with(['=', '<', '>', '~', '!']));
    let pin = rest.split(',').find_map(|it| it.trim().strip_prefix("=="));
    let pin = pin.map(|it| it.trim_start_matches([' ', '=']));
    let pin = pin.filter(|it| is_version(it) && !it.contains('*'));
    is_requirement.then(|| Entry::new(name, pin.unwrap_or_default(), line))
}

/// Returns the lines without comments, each joined with its continuations.
fn logical_lines(file: &TextFile) -> Vec<(u32, String)> {
    let (mut lines, mut is_continued) = (Vec::<(u32, String)>::new(), false);
    for (number, line) in (1..).zip(file.text().lines()) {
        let code = line.split('#').next().unwrap_or_default().trim();
        let text = code.trim_end_matches('\\');
        match lines.last_mut().filter(|_| is_continued) {
            Some((_, start)) => start.extend([" ", text]),
            None => lines.push((number, text.to_owned())),
        }
        is_continued = code.ends_with('\\');
    }
    lines.retain(|it| !it.1.is_empty());
    lines
}

fn option<'a>(line: &'a str, names: &[&str]) -> Option<&'a str> {
    let value = names.iter().find_map(|it| line.strip_prefix(it))?;
    Some(value.trim_matches([' ', '\t', '=', '"', '\'']))
}

fn included(line: &str) -> Option<&str> {
    option(line, &["--requirement", "--constraint", "-r", "-c"])
}

pub(super) fn parse(file: &TextFile) -> Parsed {
    // A compiled file lists indirect dependencies too.
    let is_direct = (!file.text().contains("# via") && !is_constraints(&file.path)).then_some(true);
    let is_dev = has_word(split(&file.path).1, &["dev", "test", "tests"]);
    let entries = logical_lines(file)
        .into_iter()
        .filter_map(|(number, line)| requirement(&line, number));
    Ok(entries
        .map(|it| Entry {
            is_direct,
            is_dev,
            ..it
        })
        .collect())
}

/// Returns the versions that some files and their includes pin.
fn pins(files: &Files<'_>, mut paths: Vec<String>) -> HashMap<String, String> {
    let mut pins = HashMap::new();
    for index in 0..MAX_INCLUDES {
        let Some(Ok(file)) = paths.get(index).map(|it| files.get(it)) else {
            continue;
        };
        for (number, line) in logical_lines(&file) {
            let next = included(&line).and_then(|it| join(&file.path, it));
            let next = next.filter(|it| paths.len() < MAX_INCLUDES && !paths.contains(it));
            paths.extend(next);
            let pinned = requirement(&line, number).filter(|it| !it.version.is_empty());
            pins.extend(pinned.map(|it| (normalize_name("PyPI", &it.name), it.version)));
        }
    }
    pins
}

pub(super) fn read(files: &Files<'_>, file: &TextFile) -> Listing {
    let mut listing = Listing {
        entries: parse(file).unwrap_or_default(),
        ..Listing::default()
    };
    // A gap names its line and not its text, because an address may contain credentials.
    for (number, line) in logical_lines(file) {
        let target = option(&line, &["--editable", "-e"]).unwrap_or(&line);
        let is_directory = (target.starts_with('.') || target.starts_with("file:."))
            && ![".whl", ".zip", ".tar.gz"]
                .iter()
                .any(|it| target.contains(it));
        if let Some(reference) = included(&line) {
            match join(&file.path, reference).filter(|it| files.has(it)) {
                Some(path) => listing.includes.push(path),
                None => listing.gap(Gap::MissingFile, &format!("the include in line {number}")),
            }
        } else if !target.starts_with('-') && !is_directory && requirement(&line, number).is_none()
        {
            listing.gap(Gap::Source, &format!("line {number}"));
        }
    }
    if let Some(stem) = file.path.strip_suffix(".in") {
        let compiled = pins(files, vec![format!("{stem}.txt"), format!("{stem}.lock")]);
        listing.entries.retain(|it| {
            let pin = compiled.get(&normalize_name("PyPI", &it.name));
            pin.is_none_or(|pin| !it.version.is_empty() && *pin != it.version)
        });
    }
    let pins = pins(files, listing.includes.clone());
    for entry in listing
        .entries
        .iter_mut()
        .filter(|it| it.version.is_empty())
    {
        entry.version = pins
            .get(&normalize_name("PyPI", &entry.name))
            .cloned()
            .unwrap_or_default();
    }
    if is_constraints(&file.path) {
        listing.entries.retain(|it| !it.version.is_empty());
    }
    listing
}

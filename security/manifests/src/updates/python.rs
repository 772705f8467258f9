//! Updates of requirement files, including those that pip-compile writes.

use std::collections::BTreeSet;

use pep440_rs::{Version, VersionSpecifiers};
use serde_json::Value;

use super::inputs::{digest, items, text};
use super::{Edits, File, Result, Update, refuse, split_path};
use crate::ecosystem::normalize_name;

const HASH: &str = "--hash=sha256:";

struct Requirement<'a> {
    name: String,
    has_extras: bool,
    range: &'a str,
    /// Its line with the indented ones after it.
    entry: &'a str,
}

impl<'a> Requirement<'a> {
    fn parse(entry: &'a str) -> Option<Self> {
        let line = entry
            .split(['#', ';', '\\', '\n'])
            .next()?
            .split(" --")
            .next()?
            .trim();
        let end = line.find(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c));
        let (name, rest) = line.split_at(end.unwrap_or(line.len()));
        let range = rest.rsplit(']').next()?.trim_matches([' ', '\t', '(', ')']);
        name.starts_with(char::is_alphanumeric).then(|| Self {
            name: normalize_name("PyPI", name),
            has_extras: rest.contains('['),
            range,
            entry,
        })
    }

    fn pin(&self) -> Option<&'a str> {
        let version = self
            .range
            .strip_prefix("==")?
            .trim_start_matches([' ', '=']);
        (!version.contains(['*', ','])).then_some(version)
    }

    fn admits(&self, version: &str) -> bool {
        let parsed = self
            .range
            .parse::<VersionSpecifiers>()
            .ok()
            .zip(version.parse::<Version>().ok());
        parsed.is_some_and(|(range, version)| range.contains(&version))
    }

    /// Returns the requirements in its release's metadata, without those of extras unless it has some.
    fn needs<'m>(&self, release: &'m Value) -> Vec<Requirement<'m>> {
        let all = items(&release["info"]["requires_dist"]).iter().map(text);
        all.filter(|it| self.has_extras || !it.contains("extra =="))
            .filter_map(Requirement::parse)
            .collect()
    }
}

fn requirements(file: File<'_>) -> Vec<Requirement<'_>> {
    let starts = file.text.match_indices('\n').map(|(at, _)| at + 1);
    let starts = starts.filter(|at| !file.text[*at..].starts_with([' ', '\t']));
    let bounds = Vec::from_iter([0].into_iter().chain(starts).chain([file.text.len()]));
    bounds
        .windows(2)
        .filter_map(|it| Requirement::parse(&file.text[it[0]..it[1]]))
        .collect()
}

fn release_path(name: &str, version: &str) -> String {
    format!("pypi/{name}/{version}/json")
}

pub(super) fn plan(update: Update<'_>) -> Result<Edits> {
    let Update {
        inputs,
        file,
        from,
        to,
        ..
    } = update;
    let (name, all, mut edits) = (
        normalize_name("PyPI", update.name),
        requirements(file),
        Edits::default(),
    );
    if file.path.ends_with(".in") {
        return refuse("it is updated together with the file that is compiled from it");
    }
    let is_compiled = file.text.contains("# via");
    let is_locked = is_compiled || file.text.contains("--hash");
    for own in all.iter().filter(|it| it.name == name) {
        let Some(pin) = own.pin().filter(|it| *it == from) else {
            continue;
        };
        edits.replace(file, pin, to);
        if is_compiled {
            edit_sources(update, own, &mut edits)?;
        }
        if is_locked || inputs.has_registry {
            let (old, new) = (
                inputs.json(&release_path(&name, from))?,
                inputs.json(&release_path(&name, to))?,
            );
            if new["info"]["yanked"] == true {
                return refuse(format!("{name} {to} was yanked"));
            }
            check_needs(update, &all, [own.needs(&old), own.needs(&new)], is_locked)?;
            check_dependents(update, &name, &all)?;
            edit_hashes(update, own, [&old, &new], &mut edits)?;
        }
    }
    if edits.0.is_empty() {
        update.undeclared()
    } else {
        Ok(edits)
    }
}

/// Edits the files from which an entry was compiled, which its comment names after `-r`.
fn edit_sources(update: Update<'_>, own: &Requirement<'_>, edits: &mut Edits) -> Result<()> {
    let paths = Vec::from_iter(
        own.entry
            .split(" -r ")
            .skip(1)
            .filter_map(|it| it.split_whitespace().next()),
    );
    if paths.is_empty() {
        return update.undeclared();
    }
    for path in paths {
        let Some(file) = update
            .sibling(split_path(path).1)
            .or(update.inputs.file(path))
        else {
            return refuse(format!("it was compiled from {path}, which was not found"));
        };
        for source in requirements(file).iter().filter(|it| it.name == own.name) {
            match source.pin() {
                Some(pin) if pin == update.from => edits.replace(file, pin, update.to),
                _ if source.admits(update.to) => {}
                _ => return update.held_back(file.path, source.range),
            }
        }
    }
    Ok(())
}

/// Checks that the other pins satisfy the new release, and that a locked file needs the same packages.
fn check_needs(
    update: Update<'_>,
    all: &[Requirement<'_>],
    [old, new]: [Vec<Requirement<'_>>; 2],
    is_locked: bool,
) -> Result<()> {
    let shape = |it: &Requirement<'_>| {
        let marker = it.entry.split_once(';').unwrap_or_default().1;
        (
            it.name.clone(),
            it.has_extras,
            marker.replace([' ', '"', '\''], ""),
        )
    };
    if is_locked
        && BTreeSet::from_iter(old.iter().map(shape)) != BTreeSet::from_iter(new.iter().map(shape))
    {
        return update.needs_resolver("its dependencies");
    }
    for need in new
        .iter()
        .filter(|need| old.iter().all(|it| it.entry != need.entry))
    {
        let mut pins = all
            .iter()
            .filter(|it| it.name == need.name)
            .filter_map(Requirement::pin);
        if pins.any(|pin| !need.admits(pin)) {
            return update.needs_resolver(&format!("its requirement of {}", need.name));
        }
    }
    Ok(())
}

fn check_dependents(update: Update<'_>, name: &str, all: &[Requirement<'_>]) -> Result<()> {
    let pinned = all
        .iter()
        .filter_map(|it| Some((it, release_path(&it.name, it.pin()?))));
    let (pinned, paths): (Vec<_>, Vec<_>) = pinned.unzip();
    for (other, release) in pinned.iter().zip(update.inputs.fetch(paths)?) {
        let release: Value =
            serde_json::from_slice(release.unwrap_or_default()).unwrap_or_default();
        for need in other.needs(&release) {
            if need.name == name && need.admits(update.from) && !need.admits(update.to) {
                return update.held_back(&other.name, need.range);
            }
        }
    }
    Ok(())
}

fn digests(release: &Value) -> Result<BTreeSet<&str>> {
    items(&release["urls"])
        .iter()
        .map(|it| digest(&it["digests"]["sha256"]))
        .collect()
}

fn edit_hashes(
    update: Update<'_>,
    own: &Requirement<'_>,
    [old, new]: [&Value; 2],
    edits: &mut Edits,
) -> Result<()> {
    let Some(start) = own.entry.find("--hash") else {
        return Ok(());
    };
    let hashes = own.entry[start..]
        .split('#')
        .next()
        .unwrap_or_default()
        .trim_end();
    let (old, new) = (digests(old)?, digests(new)?);
    let mut words = hashes.split_whitespace().filter(|it| *it != "\\");
    if new.is_empty() || !words.all(|it| old.contains(it.trim_start_matches(HASH))) {
        return update.other_source();
    }
    let separator = if own.entry.contains('\\') {
        " \\\n    "
    } else {
        " "
    };
    edits.replace(
        update.file,
        hashes,
        Vec::from_iter(new.iter().map(|it| format!("{HASH}{it}"))).join(separator),
    );
    Ok(())
}

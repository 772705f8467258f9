//! Updates of `package.json` with npm's lockfile.

use std::collections::{BTreeMap, BTreeSet};

use semver::{Version, VersionReq};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::inputs::{members, text};
use super::{Edits, File, Result, Update, refuse};

/// The fields with ranges. Only projects have the first in a lockfile.
const LISTS: [&str; 4] = [
    "devDependencies",
    "dependencies",
    "optionalDependencies",
    "peerDependencies",
];
/// The other fields that decide what is installed.
const LAYOUT: [&str; 5] = ["peerDependenciesMeta", "bin", "os", "cpu", "libc"];
/// The fields that npm copies to the lockfile for information.
const NOTES: [&str; 4] = ["deprecated", "engines", "funding", "license"];

/// Returns whether an npm range has a version. Tags and addresses have none.
fn admits(range: &str, version: &str) -> bool {
    range.split("||").any(|range| {
        let range = range
            .split_once(" - ")
            .map_or(range.to_owned(), |(low, high)| format!(">={low} <={high}"));
        let (mut comparators, mut operator) = (Vec::new(), "=");
        for word in range.split_whitespace() {
            let number = word.trim_start_matches(['<', '>', '=', '~', '^']);
            if number.len() < word.len() {
                operator = &word[..word.len() - number.len()];
            }
            if !matches!(number, "" | "*" | "x") {
                comparators
                    .push(format!("{}{number}", std::mem::replace(&mut operator, "=")).parse());
            }
        }
        let comparators: Result<_, _> = comparators.into_iter().collect();
        let parsed = comparators.ok().zip(Version::parse(version).ok());
        parsed.is_some_and(|(comparators, version)| VersionReq { comparators }.matches(&version))
    })
}

/// Returns the key of the package that a name means in a directory.
fn resolve(packages: &Value, directory: &str, name: &str) -> Option<String> {
    let directory = format!("{directory}/");
    let ends = directory
        .rmatch_indices('/')
        .map(|(at, _)| at + 1)
        .chain([0]);
    ends.map(|end| format!("{}node_modules/{name}", &directory[..end]))
        .find(|key| packages.get(key).is_some())
}

/// Returns the slice of a file that is the value at a path of keys.
fn locate<'a>(file: File<'a>, keys: &[&str]) -> Result<&'a str> {
    let found = keys.iter().try_fold(file.text, |json, key| {
        let mut object: BTreeMap<String, &RawValue> = serde_json::from_str(json).ok()?;
        object.remove(*key).map(RawValue::get)
    });
    found.map_or_else(
        || refuse(format!("{} lacks {}", file.path, keys.join("."))),
        Ok,
    )
}

/// Formats a value as npm does: objects after other values, and some keys before the rest.
fn render(value: &Value, indent: &str, depth: usize) -> String {
    const FIRST: [&str; 6] = [
        "name",
        "version",
        "resolved",
        "integrity",
        "requires",
        "dependencies",
    ];
    let (open, close, lines): (_, _, Vec<_>) = match value {
        Value::Array(list) if !list.is_empty() => (
            '[',
            ']',
            list.iter()
                .map(|it| render(it, indent, depth + 1))
                .collect(),
        ),
        Value::Object(map) if !map.is_empty() => {
            let mut sorted = Vec::from_iter(map);
            sorted.sort_by_key(|&(key, it)| {
                (
                    it.is_object(),
                    FIRST.iter().take_while(|it| **it != key.as_str()).count(),
                    key,
                )
            });
            (
                '{',
                '}',
                sorted
                    .iter()
                    .map(|(key, it)| format!("{}: {}", json!(key), render(it, indent, depth + 1)))
                    .collect(),
            )
        }
        _ => return value.to_string(),
    };
    let margin = format!("\n{}", indent.repeat(depth));
    format!(
        "{open}{margin}{indent}{}{margin}{close}",
        lines.join(&format!(",{margin}{indent}"))
    )
}

pub(super) fn plan(update: Update<'_>) -> Result<Edits> {
    let Update {
        file, name, from, ..
    } = update;
    let lock: Value = serde_json::from_str(file.text).unwrap_or_default();
    let (packages, key, mut edits) = (
        &lock["packages"],
        format!("node_modules/{name}"),
        Edits::default(),
    );
    let manifest = update
        .sibling("package.json")
        .and_then(|it| serde_json::from_str::<Value>(it.text).ok());
    let nested = format!("/{key}");
    if !packages.is_object() {
        return refuse("its lockfile version is older than 2");
    } else if packages[&key]["version"] != from {
        return update.undeclared();
    } else if manifest.unwrap_or_default()["overrides"]
        .to_string()
        .contains(&format!("\"{name}"))
    {
        return refuse(format!("package.json has an override for {name}"));
    } else if members(packages).any(|(path, it)| path.ends_with(&nested) && it["version"] == from) {
        return refuse(format!(
            "other packages have their own copies of {name} {from}"
        ));
    }
    for (path, entry) in members(packages) {
        for list in LISTS {
            let Some(range) = entry[list][name]
                .as_str()
                .filter(|_| resolve(packages, path, name).as_ref() == Some(&key))
            else {
                continue;
            };
            let number = range.trim_start_matches(['^', '~', '=']);
            let manifest = update.sibling(format!("{path}/package.json").trim_start_matches('/'));
            // Version 2 repeats the ranges of workspaces in a second tree.
            let is_editable = Version::parse(number).is_ok()
                && list != "peerDependencies"
                && (path.is_empty() || lock["lockfileVersion"] != 2);
            if let Some(manifest) = manifest.filter(|_| is_editable) {
                let (declared, new) = (
                    locate(manifest, &[list, name])?,
                    json!(range.replace(number, update.to)).to_string(),
                );
                if declared.trim_matches('"') != range {
                    return refuse(format!("it does not agree with {}", manifest.path));
                }
                edits.replace(manifest, declared, &new);
                edits.replace(file, locate(file, &["packages", path, list, name])?, new);
            } else if !admits(range, update.to) {
                return update.held_back(manifest.map_or(path.as_str(), |it| it.path), range);
            }
        }
    }
    let entry = new_entry(update, packages, &key)?;
    let second = file.text.lines().nth(1).unwrap_or_default();
    let indent = &second[..second.len() - second.trim_start().len()];
    edits.replace(
        file,
        locate(file, &["packages", &key])?,
        render(&entry, indent, 2),
    );
    edit_legacy_tree(update, &lock, &entry, &mut edits)?;
    Ok(edits)
}

/// Returns the lockfile's entry for the new version, if the installed packages satisfy it.
fn new_entry(update: Update<'_>, packages: &Value, key: &str) -> Result<Value> {
    let Update {
        inputs,
        name,
        from,
        to,
        ..
    } = update;
    let (old, new) = (
        inputs.json(&format!("{name}/{from}"))?,
        inputs.json(&format!("{name}/{to}"))?,
    );
    let (locked, integrity) = (&packages[key], &new["dist"]["integrity"]);
    let has_script = |it: &Value| {
        ["preinstall", "install", "postinstall"]
            .iter()
            .any(|name| it["scripts"].get(name).is_some())
    };
    let is_bundle = |it: &Value| {
        it["_hasShrinkwrap"] == true
            || it["bundleDependencies"] == true
            || it["bundleDependencies"].get(0).is_some()
    };
    if !integrity.is_string() || new["version"] != to {
        return refuse(format!("the registry states no checksum of {name} {to}"));
    } else if !locked["integrity"].is_string() || locked["integrity"] != old["dist"]["integrity"] {
        return update.other_source();
    } else if has_script(&old) != has_script(&new) || is_bundle(&old) || is_bundle(&new) {
        return update.needs_resolver("its install scripts or bundled packages");
    } else if let Some(field) = LAYOUT.iter().find(|it| old[it] != new[it]) {
        return update.needs_resolver(&format!("its field {field}"));
    }
    let mut entry: Map<_, _> = locked.as_object().cloned().unwrap_or_default();
    for &list in &LISTS[1..] {
        let [before, after] =
            [&old, &new].map(|it| BTreeSet::from_iter(members(&it[list]).map(|it| it.0)));
        if before != after {
            return update.needs_resolver("its dependencies");
        }
        for (need, range) in members(&new[list]).filter(|(need, range)| old[list][*need] != **range)
        {
            if !resolve(packages, key, need)
                .is_some_and(|it| admits(text(range), text(&packages[it]["version"])))
            {
                return update.needs_resolver(&format!("its requirement of {need}"));
            } else if let Some(slot) = entry.get_mut(list).and_then(|it| it.get_mut(need)) {
                slot.clone_from(range);
            }
        }
    }
    copy_notes(&old, &new, &mut entry);
    // The project may use a mirror of the registry.
    if let Some(address) = locked["resolved"].as_str() {
        let Some(start) = address.strip_suffix(&format!("-{from}.tgz")) else {
            return refuse(format!(
                "the locked address of {name} is not that of a registry"
            ));
        };
        let start = start.replace(&format!("/{from}/"), &format!("/{to}/"));
        entry.insert("resolved".into(), json!(format!("{start}-{to}.tgz")));
    }
    entry.insert("version".into(), json!(to));
    entry.insert("integrity".into(), integrity.clone());
    Ok(entry.into())
}

/// Edits the second tree that a lockfile of version 2 has.
fn edit_legacy_tree(
    update: Update<'_>,
    lock: &Value,
    entry: &Value,
    edits: &mut Edits,
) -> Result<()> {
    let Update { file, name, .. } = update;
    let legacy = &lock["dependencies"][name];
    for field in ["version", "resolved", "integrity"]
        .into_iter()
        .filter(|it| legacy.get(it).is_some())
    {
        edits.replace(
            file,
            locate(file, &["dependencies", name, field])?,
            entry[field].to_string(),
        );
    }
    for (need, old) in members(&legacy["requires"]) {
        if let Some(new) = LISTS
            .iter()
            .find_map(|list| entry[list].get(need))
            .filter(|new| *new != old)
        {
            edits.replace(
                file,
                locate(file, &["dependencies", name, "requires", need])?,
                new.to_string(),
            );
        }
    }
    Ok(())
}

fn copy_notes(old: &Value, new: &Value, entry: &mut Map<String, Value>) {
    for field in NOTES
        .into_iter()
        .filter(|it| old[it] != new[it] || *it == "deprecated")
    {
        match &new[field] {
            Value::Null => entry.remove(field),
            Value::String(url) if field == "funding" => {
                entry.insert(field.into(), json!({ "url": url }))
            }
            value => entry.insert(field.into(), value.clone()),
        };
    }
}

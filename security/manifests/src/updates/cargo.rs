//! Updates of `Cargo.lock`, and of the manifests whose requirements exclude the new version.

use std::collections::BTreeSet;

use semver::{Version, VersionReq};
use serde_json::Value;

use super::inputs::{digest, items, members, text};
use super::{Edits, File, Result, Update, refuse, split_path};

fn admits(range: &str, version: &str) -> bool {
    let parsed = VersionReq::parse(range)
        .ok()
        .zip(Version::parse(version).ok());
    parsed.is_some_and(|(range, version)| range.matches(&version))
}

fn needs_path(name: &str, version: &str) -> String {
    format!("api/v1/crates/{name}/{version}/dependencies")
}

/// Returns the dependencies of a release, without those of its tests.
fn needs(update: Update<'_>, path: &str) -> Result<Vec<Value>> {
    match update.inputs.json(path)?["dependencies"].as_array() {
        Some(all) => Ok(all
            .iter()
            .filter(|it| it["kind"] != "dev")
            .cloned()
            .collect()),
        None => refuse(format!("the registry's {path} is malformed")),
    }
}

/// Returns whether one entry of the lockfile requires another.
fn requires(parent: &Value, child: &Value) -> bool {
    items(&parent["dependencies"]).iter().any(|it| {
        let mut words = text(it).split(' ');
        words.next() == child["name"].as_str()
            && words.next().is_none_or(|it| child["version"] == it)
    })
}

pub(super) fn plan(update: Update<'_>) -> Result<Edits> {
    let Update {
        inputs,
        file,
        name,
        from,
        to,
    } = update;
    let lock: Value = toml::from_str(file.text).unwrap_or_default();
    let (packages, mut edits) = (items(&lock["package"]), Edits::default());
    let versions = Vec::from_iter(packages.iter().filter(|it| it["name"] == name));
    let head = |version| format!("name = \"{name}\"\nversion = \"{version}\"\n");
    let Some((own, old_head)) = versions
        .iter()
        .find(|it| it["version"] == from)
        .zip(file.text.matches(&head(from)).next())
    else {
        return update.undeclared();
    };
    if update
        .sibling(".cargo/config.toml")
        .is_some_and(|it| it.text.contains("directory"))
    {
        return refuse("the project vendors its dependencies");
    } else if versions.len() > 1 && !admits(from, to)
        || versions
            .iter()
            .filter(|it| admits(from, text(&it["version"])))
            .count()
            > 1
    {
        return refuse(format!(
            "it has several versions of {name}, which Cargo may unify"
        ));
    }
    let checksum = check_release(update, packages, own)?;
    check_dependents(update, packages, own)?;
    for manifest in inputs.files().filter(|it| it.path.ends_with("Cargo.toml")) {
        let fields: Value = toml::from_str(manifest.text).unwrap_or_default();
        let is_member = packages
            .iter()
            .any(|it| it["source"].is_null() && it["name"] == fields["package"]["name"]);
        if is_member || split_path(manifest.path).0 == split_path(file.path).0 {
            edit_manifest(update, manifest, &fields, &mut edits)?;
        }
    }
    edits.replace(file, old_head, head(to));
    for (old, new) in [
        (digest(&own["checksum"])?.to_owned(), checksum),
        (format!("\"{name} {from}\""), format!("\"{name} {to}\"")),
    ] {
        file.text
            .matches(&old)
            .for_each(|it| edits.replace(file, it, &new));
    }
    Ok(edits)
}

/// Returns the checksum of the new version, if that needs the same locked packages with the same features.
fn check_release(update: Update<'_>, packages: &[Value], own: &Value) -> Result<String> {
    let Update {
        inputs,
        name,
        from,
        to,
        ..
    } = update;
    let release = |version| inputs.json(&format!("api/v1/crates/{name}/{version}"));
    let (old, new) = (release(from)?, release(to)?);
    let (old, new) = (&old["version"], &new["version"]);
    if old["checksum"] != own["checksum"] {
        return update.other_source();
    } else if new["yanked"] == true {
        return refuse(format!("{name} {to} was yanked"));
    }
    let (before, after) = (
        needs(update, &needs_path(name, from))?,
        needs(update, &needs_path(name, to))?,
    );
    // Nothing enables a new feature, unless it is the default or was implied by an optional dependency.
    let implied = before
        .iter()
        .map(|it| text(&it["crate_id"]))
        .chain(["default"]);
    let mut features = members(&old["features"])
        .map(|it| it.0.as_str())
        .chain(implied);
    if features.any(|it| old["features"][it] != new["features"][it])
        || old["lib_links"] != new["lib_links"]
    {
        return update.needs_resolver("its features or native library");
    }
    let shape = |it: &Value| {
        ["crate_id", "optional", "default_features", "features"].map(|key| it[key].to_string())
    };
    let is_relevant = |new: &&Value| {
        new["optional"] != true || before.iter().any(|it| it["crate_id"] == new["crate_id"])
    };
    if BTreeSet::from_iter(before.iter().map(shape))
        != BTreeSet::from_iter(after.iter().filter(is_relevant).map(shape))
    {
        return update.needs_resolver("its dependencies");
    }
    for need in &after {
        let mut locked = packages
            .iter()
            .filter(|it| it["name"] == need["crate_id"] && requires(own, it));
        let is_unchanged = before
            .iter()
            .any(|it| it["crate_id"] == need["crate_id"] && it["req"] == need["req"]);
        if !is_unchanged && !locked.all(|it| admits(text(&need["req"]), text(&it["version"]))) {
            return update
                .needs_resolver(&format!("its requirement of {}", text(&need["crate_id"])));
        }
    }
    digest(&new["checksum"]).map(str::to_owned)
}

fn edit_manifest(
    update: Update<'_>,
    file: File<'_>,
    fields: &Value,
    edits: &mut Edits,
) -> Result<()> {
    let holders = [fields, &fields["workspace"]]
        .into_iter()
        .chain(members(&fields["target"]).map(|it| it.1));
    let lists = holders
        .flat_map(members)
        .filter(|it| it.0.ends_with("dependencies"));
    for (key, value) in lists.flat_map(|it| members(it.1)) {
        let range = text(value.get("version").unwrap_or(value));
        if value["package"].as_str().unwrap_or(key) != update.name
            || !admits(range, update.from)
            || admits(range, update.to)
        {
            continue;
        }
        let number = range.trim_start_matches(['=', '^', '~', ' ']);
        let (quoted, table) = (format!("\"{range}\""), format!("dependencies.{key}]"));
        let (mut section, mut places) = ("", Vec::new());
        for line in file.text.lines().map(str::trim) {
            section = if line.starts_with('[') { line } else { section };
            let first = line.split([' ', '=', '.']).next().unwrap_or_default();
            if first == key && section.contains("dependencies]")
                || first == "version" && section.contains(&table)
            {
                places.extend(line.matches(&quoted));
            }
        }
        if places.is_empty() || number.contains([',', '<', '>', '*']) {
            return update.held_back(file.path, range);
        }
        places
            .into_iter()
            .for_each(|it| edits.replace(file, it, quoted.replace(number, update.to)));
    }
    Ok(())
}

/// Checks that the other crates which require the old version accept the new one.
fn check_dependents(update: Update<'_>, packages: &[Value], own: &Value) -> Result<()> {
    let Update {
        inputs,
        name,
        from,
        to,
        ..
    } = update;
    let parents = Vec::from_iter(
        packages
            .iter()
            .filter(|it| it["source"].is_string() && requires(it, own)),
    );
    if let Some(parent) = parents
        .iter()
        .find(|it| !text(&it["source"]).contains("crates.io"))
    {
        return refuse(format!(
            "{} requires {name} too, and is not from crates.io",
            text(&parent["name"])
        ));
    }
    let paths = Vec::from_iter(
        parents
            .iter()
            .map(|it| needs_path(text(&it["name"]), text(&it["version"]))),
    );
    inputs.fetch(paths.clone())?;
    for (parent, path) in parents.iter().zip(paths) {
        for need in needs(update, &path)?
            .iter()
            .filter(|it| it["crate_id"] == name)
        {
            let range = text(&need["req"]);
            if admits(range, from) && !admits(range, to) {
                return update.held_back(text(&parent["name"]), range);
            }
        }
    }
    Ok(())
}

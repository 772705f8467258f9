//! The lockfiles of Poetry, uv, PDM and Pipenv, and `pylock.toml`.

use scan_core::TextFile;
use serde::Deserialize;
use serde_json::Value;
use toml::Spanned;

use super::{Entry, Origin, Parsed, tree};
use crate::ecosystem::normalize_name;

/// Reads the `[[package]]` tables of a TOML file. `complete` gets the fields other than name and version.
pub(super) fn toml_packages(file: &TextFile, complete: fn(&mut Entry, &Value)) -> Parsed {
    #[derive(Deserialize)]
    struct Lock {
        #[serde(default, alias = "packages")]
        package: Vec<Table>,
    }
    #[derive(Deserialize)]
    struct Table {
        name: String,
        version: Option<Spanned<String>>,
        #[serde(flatten)]
        rest: Value,
    }
    let lock: Lock = toml::from_str(file.text()).map_err(|error| {
        let line = file.line_at(error.span().map_or(0, |span| span.start));
        format!("line {line}: {}", error.message())
    })?;
    let entries = lock.package.into_iter().map(|table| {
        let mut entry = match &table.version {
            Some(version) => Entry::new(
                &table.name,
                version.get_ref(),
                file.line_at(version.span().start),
            ),
            None => Entry::new(&table.name, "", 0),
        };
        entry.keys = vec![
            entry.name.clone(),
            format!("{} {}", entry.name, entry.version),
        ];
        complete(&mut entry, &table.rest);
        entry
    });
    Ok(entries.collect())
}

pub(super) fn poetry(file: &TextFile) -> Parsed {
    toml_packages(file, |entry, table| {
        if matches!(
            table["source"]["type"].as_str(),
            Some("git" | "directory" | "file" | "url")
        ) {
            entry.origin = Origin::Other;
        }
        let groups = table["groups"].as_array();
        entry.is_dev = table["category"] == "dev"
            || groups.is_some_and(|all| all.iter().all(|it| it != "main"));
        entry.keys.push(normalize_name("PyPI", &entry.name));
        let names = table["dependencies"]
            .as_object()
            .into_iter()
            .flat_map(|it| it.keys());
        entry.requires = names.map(|name| normalize_name("PyPI", name)).collect();
    })
}

pub(super) fn uv(file: &TextFile) -> Parsed {
    toml_packages(file, |entry, table| {
        let has_source = |kind: &str| !table["source"][kind].is_null();
        if has_source("editable") || has_source("virtual") {
            entry.origin = Origin::Project;
        } else if !has_source("registry") {
            entry.origin = Origin::Other;
        }
        let key = |it: &Value| match it["version"].as_str() {
            Some(version) => Some(format!("{} {version}", it["name"].as_str()?)),
            None => it["name"].as_str().map(str::to_owned),
        };
        let keys =
            |list: &Value| Vec::from_iter(list.as_array().into_iter().flatten().filter_map(key));
        let groups = |name: &str| {
            table[name]
                .as_object()
                .into_iter()
                .flat_map(|it| it.values())
        };
        let lists = groups("optional-dependencies").chain([&table["dependencies"]]);
        entry.requires = lists.flat_map(keys).collect();
        entry.dev_requires = groups("dev-dependencies").flat_map(keys).collect();
    })
}

pub(super) fn pipenv(file: &TextFile) -> Parsed {
    let (lock, mut entries) = (tree::json(file)?, Vec::new());
    for group in &lock.children {
        for node in &group.children {
            let is_elsewhere = ["git", "path", "file"]
                .iter()
                .any(|key| node.get(key).line > 0);
            if let Some(version) = node
                .text("version")
                .strip_prefix("==")
                .filter(|_| !is_elsewhere)
            {
                entries.push(Entry {
                    is_dev: group.key == "develop",
                    ..Entry::new(&node.key, version, node.get("version").line)
                });
            }
        }
    }
    Ok(entries)
}

pub(super) fn pdm(file: &TextFile) -> Parsed {
    toml_packages(file, |entry, table| {
        if !table["path"].is_null() {
            entry.origin = Origin::Other;
            entry.version.clear();
        } else if ["git", "hg", "svn", "url"]
            .iter()
            .any(|it| !table[it].is_null())
        {
            entry.origin = Origin::Other;
        }
        // Other groups may be optional dependencies of the product.
        let is_dev = |it: &Value| {
            matches!(
                it.as_str(),
                Some("dev" | "test" | "tests" | "lint" | "doc" | "docs")
            )
        };
        entry.is_dev = table["groups"]
            .as_array()
            .is_some_and(|all| all.iter().all(is_dev));
        let own = normalize_name("PyPI", &entry.name);
        let required = table["dependencies"].as_array().into_iter().flatten();
        let required = required.filter_map(|it| super::requirements::requirement(it.as_str()?, 0));
        entry.requires = required
            .map(|it| normalize_name("PyPI", &it.name))
            .filter(|it| *it != own)
            .collect();
        entry.keys.push(own);
    })
}

pub(super) fn pylock(file: &TextFile) -> Parsed {
    let mut entries = toml_packages(file, |entry, table| {
        if !table["directory"].is_null() {
            entry.origin = Origin::Other;
            entry.version.clear();
        } else if !entry.version.is_empty()
            && ["vcs", "archive"].iter().any(|it| !table[it].is_null())
        {
            entry.origin = Origin::Other;
        }
        let required = table["dependencies"].as_array().into_iter().flatten();
        entry.requires = required
            .filter_map(|it| Some(it["name"].as_str()?.to_owned()))
            .collect();
    })?;
    // Edges are optional. Without them, nothing tells which packages are direct.
    if entries.iter().all(|it| it.requires.is_empty()) {
        entries.iter_mut().for_each(|it| it.keys.clear());
    }
    Ok(entries)
}

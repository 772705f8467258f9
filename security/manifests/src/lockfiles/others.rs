//! The files of Cargo, Go, Gradle, Bundler, NuGet and Composer.

use std::collections::HashMap;

use scan_core::TextFile;

use super::tree::{self, Node};
use super::{Entry, NAME_BYTES, Origin, Parsed, is_version};

pub(super) fn cargo(file: &TextFile) -> Parsed {
    super::python::toml_packages(file, |entry, table| {
        entry.origin = match table["source"].as_str() {
            None => Origin::Project,
            Some(source) if source.contains("crates.io") => Origin::Registry,
            Some(_) => Origin::Other,
        };
        let names = table["dependencies"].as_array().into_iter().flatten();
        let names = names.filter_map(|it| it.as_str()?.split(" (").next());
        entry.requires = names.map(str::to_owned).collect();
    })
}

pub(super) fn go(file: &TextFile) -> Parsed {
    let (mut required, mut replacements, mut block) = (Vec::new(), HashMap::new(), None);
    for (number, line) in (1..).zip(file.text().lines()) {
        let (code, comment) = line.split_once("//").unwrap_or((line, ""));
        let words = code
            .split([' ', '\t', '"', '('])
            .filter(|it| !it.is_empty());
        match Vec::from_iter(block.into_iter().chain(words))[..] {
            [.., ")"] => block = None,
            [directive] if code.contains('(') => block = Some(directive),
            ["require", name, version] => required.push(((name, version, number), comment)),
            ["replace", old, "=>", ref new @ ..] => {
                _ = replacements.insert((old, ""), (new.to_vec(), number))
            }
            ["replace", old, at, "=>", ref new @ ..] => {
                _ = replacements.insert((old, at), (new.to_vec(), number))
            }
            ["require" | "replace", _, ..] => {
                return Err(format!("line {number} is malformed").into());
            }
            _ => {}
        }
    }
    let entries = required.into_iter().filter_map(|(module, comment)| {
        let replacement = replacements.get(&(module.0, module.1));
        let (name, version, line) = match replacement.or(replacements.get(&(module.0, ""))) {
            None => module,
            // A directory has no version.
            Some((new, line)) => (*new.first()?, *new.get(1)?, *line),
        };
        (name.len().max(version.len()) <= NAME_BYTES).then(|| Entry {
            is_direct: Some(!comment.trim_start().starts_with("indirect")),
            ..Entry::new(name, version.trim_start_matches('v'), line)
        })
    });
    Ok(entries.collect())
}

pub(super) fn gradle(file: &TextFile) -> Parsed {
    let lines = (1..).zip(file.text().lines().map(str::trim));
    let lines =
        lines.filter(|(_, it)| !it.is_empty() && !it.starts_with('#') && !it.starts_with("empty="));
    let entries = lines.map(|(number, line)| {
        let (module, uses) = line.split_once('=').unwrap_or((line, ""));
        let (name, version) = module
            .rsplit_once(':')
            .ok_or_else(|| format!("line {number} is malformed"))?;
        Ok(Entry {
            is_dev: uses.split(',').all(|it| it.starts_with("test")),
            ..Entry::new(name, version, number)
        })
    });
    entries.collect()
}

pub(super) fn bundler(file: &TextFile) -> Parsed {
    let (lock, mut entries) = (tree::indented(file)?, Vec::new());
    let names =
        |node: &Node| Vec::from_iter(node.children.iter().map(|it| it.key.replace('!', "")));
    if lock.get("DEPENDENCIES").line == 0 {
        return Err("no DEPENDENCIES section".into());
    }
    for section in &lock.children {
        let (origin, nodes) = match section.key.as_str() {
            "GEM" => (Origin::Registry, &section.get("specs").children[..]),
            "GIT" => (Origin::Other, &section.get("specs").children[..]),
            "PATH" => (Origin::Project, &section.get("specs").children[..]),
            "DEPENDENCIES" => (Origin::Project, std::slice::from_ref(section)),
            _ => continue,
        };
        entries.extend(nodes.iter().map(|node| Entry {
            origin,
            keys: vec![node.key.clone()],
            requires: names(node),
            // A platform may follow the version.
            ..Entry::new(
                &node.key,
                node.text.split('-').next().unwrap_or_default(),
                node.line,
            )
        }));
    }
    Ok(entries)
}

pub(super) fn nuget(file: &TextFile) -> Parsed {
    let (lock, mut entries) = (tree::json(file)?, Vec::new());
    for (index, framework) in lock.below(&["dependencies"]).enumerate() {
        let key = |node: &Node| format!("{index}/{}", node.key.to_ascii_lowercase());
        let packages = framework
            .children
            .iter()
            .filter(|it| it.text("type") != "Project");
        entries.extend(packages.map(|node| Entry {
            is_direct: Some(node.text("type") == "Direct"),
            keys: vec![key(node)],
            requires: node.below(&["dependencies"]).map(key).collect(),
            ..Entry::new(&node.key, node.text("resolved"), node.get("resolved").line)
        }));
    }
    Ok(entries)
}

pub(super) fn packages_config(file: &TextFile) -> Parsed {
    let entry = |node: &Node| Entry {
        is_dev: node.text("developmentDependency") == "true",
        ..Entry::new(node.text("id"), node.text("version"), node.line)
    };
    Ok(tree::xml(file)?.children.iter().map(entry).collect())
}

pub(super) fn composer(file: &TextFile) -> Parsed {
    let (lock, mut entries) = (tree::json(file)?, Vec::new());
    for (list, is_dev) in [("packages", false), ("packages-dev", true)] {
        for node in &lock.get(list).children {
            let (name, version) = (node.text("name"), node.text("version"));
            let is_release = is_version(version.trim_start_matches('v'))
                && !version.ends_with("-dev")
                && node.get("dist").text("type") != "path";
            let licenses = node.below(&["license"]).map(|it| it.text.as_str());
            entries.push(Entry {
                origin: if is_release {
                    Origin::Registry
                } else {
                    Origin::Other
                },
                is_dev,
                license: Vec::from_iter(licenses).join(" OR "),
                keys: vec![name.to_owned()],
                requires: node.below(&["require"]).map(|it| it.key.clone()).collect(),
                ..Entry::new(name, version, node.get("version").line)
            });
        }
    }
    Ok(entries)
}

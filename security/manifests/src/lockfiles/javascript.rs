//! The lockfiles of npm, Yarn, pnpm and Bun.

use std::collections::{HashMap, HashSet};

use scan_core::TextFile;

use super::tree::{self, Node};
use super::{Entry, MAX_ENTRIES, Origin, Parsed, is_version};

/// The longest path of an installed package.
const PATH_BYTES: usize = 1000;
/// The most directories that are searched for a required package.
const SCOPES: usize = 32;

/// Splits `name@rest`. The name may start with a scope.
pub(super) fn split(text: &str) -> (&str, &str) {
    let at = text.match_indices('@').find(|(at, _)| *at > 0);
    at.map_or((text, ""), |(at, _)| (&text[..at], &text[at + 1..]))
}

/// Returns the origin of a version that is downloaded from an address, which may be empty.
fn origin(version: &str, address: &str) -> Origin {
    let is_web = address.starts_with("http")
        && !address.contains("//codeload.")
        && !address.contains(".git#");
    match is_version(version) && (is_web || address.is_empty()) {
        true => Origin::Registry,
        false => Origin::Other,
    }
}

pub(super) fn npm(file: &TextFile) -> Parsed {
    let lock = tree::json(file)?;
    let mut installed = Vec::from_iter(lock.below(&["packages"]).map(|it| (it.key.clone(), it)));
    // Version 1 nests the packages instead of listing their paths.
    let mut nested = Vec::from_iter(installed.is_empty().then_some((String::new(), &lock)));
    while let Some((parent, node)) = nested.pop() {
        for child in node.below(&["dependencies"]) {
            // Each entry repeats its parent's path, so these limits bound the memory.
            if parent.len() >= PATH_BYTES || installed.len() == MAX_ENTRIES {
                return Err(format!(
                    "more than {MAX_ENTRIES} packages, or a path of over {PATH_BYTES} bytes"
                )
                .into());
            }
            let path = format!("{parent}node_modules/{}", child.key);
            nested.push((format!("{path}/"), child));
            installed.push((path, child));
        }
    }
    let mut scopes = HashMap::<&str, HashMap<&str, usize>>::new();
    for (index, (path, _)) in installed.iter().enumerate() {
        if let Some((parent, name)) = path.rsplit_once("node_modules/") {
            scopes
                .entry(parent.trim_end_matches('/'))
                .or_default()
                .insert(name, index);
        }
    }
    let entries = installed.iter().enumerate().map(|(index, (path, node))| {
        let ends = path.rmatch_indices('/').map(|(at, _)| at).take(SCOPES);
        let ends = [path.len()].into_iter().chain(ends).chain([0]);
        let visible = Vec::from_iter(ends.filter_map(|end| scopes.get(&path[..end])));
        let resolve = |lists: &[&str]| {
            let find = |it: &Node| visible.iter().find_map(|scope| scope.get(it.key.as_str()));
            node.below(lists)
                .filter_map(find)
                .map(usize::to_string)
                .collect()
        };
        let directory = path.rsplit_once("node_modules/").map(|(_, name)| name);
        let (name, version) = match (node.text("name"), node.text("version")) {
            (_, version) if version.starts_with("npm:") => split(&version[4..]),
            ("", version) => (directory.unwrap_or_default(), version),
            named => named,
        };
        Entry {
            origin: directory.map_or(Origin::Project, |_| origin(version, node.text("resolved"))),
            is_dev: node.text("dev") == "true",
            license: node.text("license").to_owned(),
            directory: directory.is_none().then(|| path.clone()),
            keys: vec![index.to_string()],
            requires: resolve(&[
                "dependencies",
                "optionalDependencies",
                "peerDependencies",
                "requires",
            ]),
            dev_requires: resolve(&["devDependencies"]),
            ..Entry::new(name, version, node.get("version").line)
        }
    });
    Ok(entries.collect())
}

pub(super) fn yarn(file: &TextFile) -> Parsed {
    let is_berry = file
        .text()
        .lines()
        .any(|line| line.starts_with("__metadata:"));
    let lock = if is_berry {
        tree::yaml(file)?
    } else {
        tree::indented(file)?
    };
    let key = |(name, range): (&str, &str)| format!("{name}@{}", range.trim_start_matches("npm:"));
    let entries = lock
        .children
        .iter()
        .filter(|it| it.key != "__metadata")
        .map(|node| {
            let version = node.get("version");
            if version.line == 0 {
                return Err(format!("the entry in line {} has no version", node.line).into());
            }
            let heading = format!("{}{}", node.key, node.text);
            let requests = heading
                .split(',')
                .map(|it| split(it.trim_matches([' ', '"', ':'])));
            let (name, origin) = match (split(node.text("resolution")), requests.clone().next()) {
                ((name, source), _) if source.starts_with("npm:") => (name, Origin::Registry),
                ((name, source), _) if source.starts_with("workspace:") => (name, Origin::Project),
                (_, Some((name, range))) if !is_berry => match range.strip_prefix("npm:") {
                    Some(real) => (split(real).0, Origin::Registry),
                    None if range.contains([':', '/']) => (name, Origin::Other),
                    None => (name, origin(&version.text, node.text("resolved"))),
                },
                _ => ("", Origin::Other),
            };
            let requires = node.below(&["dependencies", "optionalDependencies"]);
            Ok(Entry {
                origin,
                keys: requests.map(key).collect(),
                requires: requires.map(|it| key((&it.key, &it.text))).collect(),
                ..Entry::new(name, &version.text, version.line)
            })
        });
    entries.collect()
}

pub(super) fn pnpm(file: &TextFile) -> Parsed {
    let lock = tree::yaml(file)?;
    let format: f32 = lock
        .text("lockfileVersion")
        .parse()
        .map_err(|_| "no lockfileVersion")?;
    // Ids are `/name/1.0.0_peers` before version 6, then `/name@1.0.0(peers)`, and lose the `/` in 9.
    let identify = |id: &str| {
        let id = id.trim_start_matches('/');
        let (name, rest) = if format < 6.0 {
            id.rsplit_once('/').unwrap_or((id, ""))
        } else {
            split(id)
        };
        format!("{name}@{}", rest.split(['_', '(']).next().unwrap_or(rest))
    };
    let requires = |node: &Node, lists: &[&str]| {
        let key = |it: &Node| match if it.text.is_empty() {
            it.text("version")
        } else {
            it.text.as_str()
        } {
            version if is_version(version) && format < 6.0 => {
                identify(&format!("{}/{version}", it.key))
            }
            version if is_version(version) => identify(&format!("{}@{version}", it.key)),
            alias => identify(alias),
        };
        node.below(lists).map(key).collect()
    };
    let entry = |node: &Node, id: String, origin| Entry {
        origin,
        is_dev: node.text("dev") == "true",
        requires: requires(node, &["dependencies", "optionalDependencies"]),
        dev_requires: requires(node, &["devDependencies"]),
        keys: vec![id.clone()],
        directory: (origin == Origin::Project).then(|| node.key.clone()),
        ..Entry::new(split(&id).0, split(&id).1, node.line)
    };
    let projects = lock.below(&["importers"]).chain([&lock]);
    let projects = projects.map(|node| entry(node, String::new(), Origin::Project));
    let packages = lock.below(&["packages", "snapshots"]).map(|node| {
        let id = identify(&node.key);
        let is_named = format >= 9.0 || node.key.starts_with('/');
        let origin = if is_named {
            origin(split(&id).1, "")
        } else {
            Origin::Other
        };
        entry(node, id, origin)
    });
    Ok(projects.chain(packages).collect())
}

pub(super) fn bun(file: &TextFile) -> Parsed {
    const RUNTIME: &[&str] = &["dependencies", "optionalDependencies", "peerDependencies"];
    let lock = tree::jsonc(file)?;
    if !lock.has("lockfileVersion") {
        return Err("no lockfileVersion".into());
    }
    // A nested package has the key `parent/name`.
    let keys: HashSet<_> = lock
        .below(&["packages"])
        .map(|it| it.key.as_str())
        .collect();
    let resolve = |parent: &str, node: &Node, lists: &[&str]| {
        let parent = format!("{parent:.PATH_BYTES$}/");
        let is_scope = |it: &str| it.rsplit('/').nth(1).is_some_and(|it| it.starts_with('@'));
        let find = |required: &Node| {
            let parents = super::files::ancestors(&parent)
                .filter(|it| !is_scope(it))
                .take(SCOPES);
            parents
                .map(|it| format!("{it}{}", required.key))
                .find(|it| keys.contains(it.as_str()))
        };
        Vec::from_iter(node.below(lists).filter_map(find))
    };
    let projects = lock.below(&["workspaces"]).map(|node| {
        let name = if node.key.is_empty() {
            ""
        } else {
            node.text("name")
        };
        Entry {
            origin: Origin::Project,
            directory: Some(node.key.clone()),
            requires: resolve(name, node, RUNTIME),
            dev_requires: resolve(name, node, &["devDependencies"]),
            ..Entry::new(name, node.text("version"), node.line)
        }
    });
    let packages = lock.below(&["packages"]).filter_map(|node| {
        let (name, version) = split(&node.children.first()?.text);
        let is_local = ["workspace:", "root:", "link:", "file:"]
            .iter()
            .any(|it| version.starts_with(it));
        (!is_local).then(|| Entry {
            origin: origin(version, ""),
            keys: vec![node.key.clone()],
            requires: node
                .children
                .iter()
                .flat_map(|it| resolve(&node.key, it, RUNTIME))
                .collect(),
            ..Entry::new(name, version, node.line)
        })
    });
    Ok(projects.chain(packages).collect())
}

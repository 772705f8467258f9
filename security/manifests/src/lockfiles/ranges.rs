//! Manifests of version ranges. One is checked through its lockfile, if that has everything that it declares.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use scan_core::TextFile;

use super::files::{Files, ancestors, split};
use super::requirements::requirement;
use super::resolver::{Gap, Listing};
use super::tree::{self, Node};
use super::{Entry, Origin, Parsed, format_of, is_version, javascript, parse_entries};
use crate::compare_versions;
use crate::ecosystem::normalize_name;

/// The most directories whose lockfiles are remembered.
const KEPT_DIRECTORIES: usize = 64;

/// A project's name and the packages that it declares. Its own directories are left out.
type Declared = (String, Vec<Entry>);

/// Returns the version in a requirement that allows only one.
fn exact(range: &str) -> &str {
    let version = range.trim_start_matches(['=', ' ', 'v']);
    let is_plain = version
        .chars()
        .all(|it| it.is_ascii_alphanumeric() || ".-+".contains(it));
    if is_version(version) && is_plain && !version.contains(".x") {
        version
    } else {
        ""
    }
}

/// Like [`exact`], where a version of fewer than three parts is a range.
fn exact_semver(range: &str) -> &str {
    if range.split('.').count() >= 3 {
        exact(range)
    } else {
        ""
    }
}

fn package_json(root: &Node) -> Declared {
    let mut entries = Vec::new();
    for list in ["dependencies", "optionalDependencies", "devDependencies"] {
        for node in &root.get(list).children {
            let (name, range) = match node
                .text
                .strip_prefix("npm:")
                .filter(|it| it.starts_with(|c: char| c == '@' || c.is_alphabetic()))
            {
                Some(alias) => javascript::split(alias),
                None => (node.key.as_str(), node.text.as_str()),
            };
            let is_local = ["workspace:", "file:", "link:", "portal:", "."]
                .iter()
                .any(|it| range.starts_with(it));
            entries.extend((!is_local).then(|| Entry {
                origin: if range.contains('/') {
                    Origin::Other
                } else {
                    Origin::Registry
                },
                is_dev: list == "devDependencies",
                keys: vec![format!(
                    "{}@{}",
                    node.key,
                    node.text.trim_start_matches("npm:")
                )],
                ..Entry::new(name, exact_semver(range), node.line)
            }));
        }
    }
    (root.text("name").to_owned(), entries)
}

fn composer_json(root: &Node) -> Declared {
    let mut entries = Vec::new();
    for (list, is_dev) in [("require", false), ("require-dev", true)] {
        // PHP and its extensions have no vendor.
        let packages = root
            .get(list)
            .children
            .iter()
            .filter(|it| it.key.contains('/'));
        entries.extend(packages.map(|it| Entry {
            is_dev,
            ..Entry::new(&it.key, exact(&it.text), it.line)
        }));
    }
    (root.text("name").to_owned(), entries)
}

/// Reads `name = "range"` or `name = { version = "range" }`.
fn table_entry(node: &Node, is_dev: bool, pin: fn(&str) -> &str) -> Option<Entry> {
    let name = if node.has("package") {
        node.text("package")
    } else {
        &node.key
    };
    let range = if node.has("version") {
        node.text("version")
    } else {
        &node.text
    };
    let is_elsewhere = ["git", "url", "file", "registry"]
        .iter()
        .any(|it| node.has(it));
    (!node.has("path")).then(|| Entry {
        origin: if is_elsewhere {
            Origin::Other
        } else {
            Origin::Registry
        },
        is_dev,
        ..Entry::new(name, pin(range), node.line)
    })
}

fn cargo_toml(root: &Node) -> Declared {
    fn pin(range: &str) -> &str {
        range.strip_prefix('=').map_or("", exact_semver)
    }
    let mut entries = Vec::new();
    for table in root.below(&["target"]).chain([root]) {
        for list in ["dependencies", "build-dependencies", "dev-dependencies"] {
            for node in &table.get(list).children {
                let entry = table_entry(node, list == "dev-dependencies", pin);
                // The workspace may rename a package.
                let origin = node.has("workspace").then_some(Origin::Project);
                entries.extend(entry.map(|it| Entry {
                    origin: origin.unwrap_or(it.origin),
                    ..it
                }));
            }
        }
    }
    let shared = root
        .get("workspace")
        .below(&["dependencies"])
        .filter_map(|it| table_entry(it, false, pin));
    entries.extend(shared.filter(|it| !it.version.is_empty()));
    (root.get("package").text("name").to_owned(), entries)
}

/// Reads `pyproject.toml` or `Pipfile`.
fn python(root: &Node, listing: &mut Listing) -> Declared {
    let (project, tool, mut entries) = (root.get("project"), root.get("tool"), Vec::new());
    let runtime = project
        .below(&["optional-dependencies"])
        .chain([project.get("dependencies")]);
    let environments = tool.get("hatch").below(&["envs"]);
    let development = root
        .below(&["dependency-groups"])
        .chain(tool.get("pdm").below(&["dev-dependencies"]))
        .chain(["uv", "rye"].map(|it| tool.get(it).get("dev-dependencies")))
        .chain(environments.flat_map(|it| [it.get("dependencies"), it.get("extra-dependencies")]));
    let runtime = runtime.chain([tool.get("flit").get("metadata").get("requires")]);
    for (list, is_dev) in runtime
        .map(|it| (it, false))
        .chain(development.map(|it| (it, true)))
    {
        for node in list.children.iter().filter(|it| !it.text.is_empty()) {
            match requirement(&node.text, node.line) {
                Some(entry) => entries.push(Entry { is_dev, ..entry }),
                None => listing.gap(Gap::Source, &format!("line {}", node.line)),
            }
        }
    }
    let poetry = tool.get("poetry");
    let groups = poetry
        .below(&["group"])
        .map(|it| (it.get("dependencies"), it.key != "main"));
    for (table, is_dev) in groups.chain([
        (poetry.get("dependencies"), false),
        (poetry.get("dev-dependencies"), true),
        (root.get("packages"), false),
        (root.get("dev-packages"), true),
    ]) {
        let packages = table.children.iter().filter(|it| it.key != "python");
        entries.extend(packages.filter_map(|it| table_entry(it, is_dev, exact)));
    }
    if project
        .below(&["dynamic"])
        .any(|it| it.text.ends_with("dependencies"))
        && !poetry.has("dependencies")
    {
        listing.gap(Gap::Expression, "the dynamic dependencies");
    }
    let name = normalize_name("PyPI", project.text("name"));
    entries.retain(|it| normalize_name("PyPI", &it.name) != name);
    (name, entries)
}

/// Reads a `Gemfile` or a gemspec.
fn ruby(file: &TextFile) -> Declared {
    let entries = (1..).zip(file.text().lines()).filter_map(|(number, line)| {
        let code = line.split('#').next()?.trim();
        let call = code.split([' ', '(', '"', '\'']).next()?;
        let mut strings = code.split(['"', '\'']).skip(1).step_by(2);
        (call == "gem" || call.contains(".add_") && call.ends_with("_dependency")).then(|| {
            match strings.next() {
                Some(name) => Entry {
                    is_dev: call.contains("development"),
                    ..Entry::new(name, exact(strings.next().unwrap_or_default()), number)
                },
                None => Entry {
                    origin: Origin::Project,
                    ..Entry::new(&format!("line {number}"), "", number)
                },
            }
        })
    });
    let name = split(&file.path)
        .1
        .strip_suffix(".gemspec")
        .unwrap_or_default();
    (
        name.to_owned(),
        entries.filter(|it| it.name != "bundler").collect(),
    )
}

/// The content of the lockfiles of one directory and ecosystem.
#[derive(Default)]
struct Lock {
    versions: HashMap<String, Vec<String>>,
    /// The directories of the workspace's projects.
    directories: HashSet<String>,
    /// Their names, if the file has no directories.
    members: HashSet<String>,
    /// The ranges that Yarn has resolved, as `name@range`.
    requests: HashSet<String>,
}

impl Lock {
    fn has(&self, ecosystem: &str, entry: &Entry) -> bool {
        let is_same = |version: &String| {
            entry.version.is_empty()
                || compare_versions(ecosystem, version, &entry.version).is_some_and(|it| it.is_eq())
        };
        let versions = self.versions.get(&normalize_name(ecosystem, &entry.name));
        entry.origin == Origin::Project || versions.is_some_and(|all| all.iter().any(is_same))
    }
}

/// The lockfiles that were read, by directory and ecosystem.
#[derive(Default)]
pub(super) struct Locks(HashMap<(String, &'static str), Rc<Lock>>);

impl Locks {
    fn get(&mut self, files: &Files<'_>, directory: &str, ecosystem: &'static str) -> Rc<Lock> {
        if self.0.len() > KEPT_DIRECTORIES {
            self.0.retain(|key, _| directory.starts_with(&key.0));
        }
        let read = || {
            let mut lock = Lock::default();
            let paths = files.below(directory).filter(|it| split(it).0 == directory);
            for path in paths.filter(|it| format_of(it).is_some_and(|format| format.0 == ecosystem))
            {
                let parsed = files.load(path).and_then(|it| parse_entries(&it));
                for entry in parsed.unwrap_or_default().1 {
                    let name = normalize_name(ecosystem, &entry.name);
                    if entry.origin == Origin::Project {
                        lock.members
                            .extend(entry.directory.is_none().then(|| name.clone()));
                        lock.directories.extend(entry.directory);
                    } else if path.ends_with("yarn.lock") {
                        lock.requests.extend(entry.keys);
                    }
                    lock.versions.entry(name).or_default().push(entry.version);
                }
            }
            Rc::new(lock)
        };
        Rc::clone(
            self.0
                .entry((directory.to_owned(), ecosystem))
                .or_insert_with(read),
        )
    }

    pub(super) fn read(
        &mut self,
        files: &Files<'_>,
        file: &TextFile,
        ecosystem: &'static str,
    ) -> Parsed<Listing> {
        let mut listing = Listing::default();
        let (name, entries) = match ecosystem {
            "npm" => package_json(&tree::json(file)?),
            "Packagist" => composer_json(&tree::json(file)?),
            "crates.io" => cargo_toml(&tree::toml(file)?),
            "PyPI" => python(&tree::toml(file)?, &mut listing),
            _ => ruby(file),
        };
        let own = split(&file.path).0;
        let locks = Vec::from_iter(
            ancestors(&file.path).map(|it| (&own[it.len()..], self.get(files, it, ecosystem))),
        );
        let covering = locks.iter().find(|(relative, lock)| {
            relative.is_empty() && !lock.versions.is_empty()
                || !name.is_empty() && lock.members.contains(&name)
                || lock.directories.contains(relative.trim_end_matches('/'))
        });
        for entry in entries {
            // Yarn 1 does not list the members of a workspace.
            let is_requested = locks
                .iter()
                .any(|it| entry.keys.iter().any(|key| it.1.requests.contains(key)));
            if !is_requested && !covering.is_some_and(|it| it.1.has(ecosystem, &entry)) {
                listing.gap(
                    covering.map_or(Gap::NoLockfile, |_| Gap::NotLocked),
                    &entry.name,
                );
                listing.entries.push(Entry {
                    is_direct: Some(true),
                    ..entry
                });
            }
        }
        Ok(listing)
    }
}

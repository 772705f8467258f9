//! .NET projects with their imports and central versions. Conditions are not evaluated, so every
//! version that one allows is listed.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use scan_core::TextFile;

use super::files::{Files, join, split};
use super::resolver::{Gap, Listing};
use super::tree::{self, Node};
use super::{
    EXPANDED_BYTES, Entry, MAX_DECLARATIONS, MAX_ENTRIES, Parsed, is_version, parse_entries,
};
use crate::compare_versions;

/// The most files that one project imports.
const MAX_IMPORTS: usize = 50;
/// The most values that conditions can give one text.
const MAX_VALUES: usize = 16;
/// The value of an undefined or computed property.
const UNKNOWN: &str = "?";

/// A `PackageReference` or a `PackageVersion`.
#[derive(Clone)]
struct Item {
    name: String,
    version: String,
    is_dev: bool,
    /// Its file and line.
    place: (String, u32),
}

/// A project with everything that it imports.
#[derive(Default)]
struct Evaluation {
    /// The possible values by lower-case name.
    properties: HashMap<String, Vec<String>>,
    references: Vec<Item>,
    central: Vec<Item>,
    item_count: usize,
    imported: HashSet<String>,
    missing: Vec<String>,
}

/// Returns an attribute or child element, whose names ignore case.
fn field<'a>(node: &'a Node, name: &str) -> &'a str {
    node.children
        .iter()
        .find(|it| it.key.eq_ignore_ascii_case(name))
        .map_or("", |it| it.text.trim())
}

/// Returns the version that NuGet takes for a range, which is its inclusive lower bound.
fn lowest(range: &str) -> &str {
    let bound = range
        .trim_start_matches('[')
        .split([',', ']'])
        .next()
        .unwrap_or_default()
        .trim();
    if is_version(bound) && !bound.contains(['*', '?']) {
        bound
    } else {
        ""
    }
}

impl Evaluation {
    /// Returns the values that a text can have.
    fn expand(&self, text: &str) -> Vec<String> {
        let (unknown, mut parts) = (vec![UNKNOWN.to_owned()], text.split("$("));
        let mut values = Vec::from_iter(parts.next().map(str::to_owned));
        for part in parts {
            let (name, after) = part.split_once(')').unwrap_or_default();
            let options = self
                .properties
                .get(&name.to_ascii_lowercase())
                .unwrap_or(&unknown);
            values = values
                .iter()
                .flat_map(|start| options.iter().map(move |it| format!("{start}{it}{after}")))
                .collect();
            if values.len() > MAX_VALUES || values.iter().any(|it| it.len() > EXPANDED_BYTES) {
                return unknown;
            }
        }
        values
    }

    fn define(&mut self, node: &Node, is_conditional: bool) {
        let (new, condition) = (
            self.expand(node.text.trim()),
            field(node, "Condition").replace(' ', ""),
        );
        let values = self
            .properties
            .entry(node.key.to_ascii_lowercase())
            .or_default();
        if !is_conditional && condition.is_empty() {
            *values = new;
        } else if values.is_empty()
            || values.len() <= MAX_VALUES && condition != format!("'$({})'==''", node.key)
        {
            values.extend(new);
        }
    }

    fn add_item(&mut self, node: &Node, path: &str, is_conditional: bool) {
        let kind = node.key.to_ascii_lowercase();
        let list = match kind.as_str() {
            "packagereference"
            | "globalpackagereference"
            | "packagedownload"
            | "dotnetclitoolreference" => &mut self.references,
            "packageversion" => &mut self.central,
            _ => return,
        };
        let version = Some(field(node, "VersionOverride"))
            .filter(|it| !it.is_empty())
            .unwrap_or(field(node, "Version"));
        let item = |name: &str| Item {
            name: name.to_owned(),
            version: if version.len() > EXPANDED_BYTES {
                UNKNOWN
            } else {
                version
            }
            .to_owned(),
            is_dev: kind == "globalpackagereference"
                || field(node, "PrivateAssets").eq_ignore_ascii_case("all"),
            place: (path.to_owned(), node.line),
        };
        let names = |key| {
            field(node, key)
                .split(';')
                .map(str::trim)
                .filter(|it| !it.is_empty())
        };
        self.item_count += names("Include").chain(names("Update")).count();
        if self.item_count > MAX_DECLARATIONS {
            return;
        }
        list.extend(names("Include").map(item));
        let is_conditional = is_conditional || !field(node, "Condition").is_empty();
        for name in names("Update").filter(|_| !version.is_empty()) {
            // The SDK adds some references itself, and a project can only update those.
            if path.ends_with("proj") || list.iter().any(|it| it.name.eq_ignore_ascii_case(name)) {
                list.retain(|it| {
                    !it.name.eq_ignore_ascii_case(name) || is_conditional && !it.version.is_empty()
                });
                list.push(item(name));
            }
        }
    }

    /// Returns the file of the repository that an `Import` names.
    fn import_path(&self, files: &Files<'_>, path: &str, reference: &str) -> Option<String> {
        if reference.contains("FileAbove") {
            let mut words =
                reference.split(|it: char| !it.is_alphanumeric() && !"._-".contains(it));
            let name = words.find(|it| it.ends_with(".props") || it.ends_with(".targets"));
            return files.nearest(
                split(path).0.trim_end_matches('/'),
                name.unwrap_or(split(path).1),
            );
        }
        self.expand(reference)
            .iter()
            .filter_map(|it| join(path, it))
            .find(|it| files.has(it))
    }

    /// Returns each reference with the items that give it a version.
    fn resolved(&self) -> Vec<(&Item, &Item)> {
        let (mut pairs, mut central) = (Vec::new(), HashMap::<_, Vec<_>>::new());
        for item in &self.central {
            central
                .entry(item.name.to_ascii_lowercase())
                .or_default()
                .push(item);
        }
        for item in &self.references {
            match central
                .get(&item.name.to_ascii_lowercase())
                .filter(|all| item.version.is_empty() && all.len() <= MAX_VALUES)
            {
                Some(all) => pairs.extend(all.iter().map(|it| (item, *it))),
                None => pairs.push((item, item)),
            }
        }
        pairs
    }
}

/// The project files that were parsed.
#[derive(Default)]
pub(super) struct Projects {
    parsed: HashMap<String, Rc<Node>>,
    /// The files and names of the items that some project uses.
    used: Option<HashSet<(String, String)>>,
}

impl Projects {
    fn import(&mut self, files: &Files<'_>, path: &str, project: &mut Evaluation) -> Parsed<()> {
        if !self.parsed.contains_key(path) {
            self.parsed
                .insert(path.to_owned(), Rc::new(tree::xml(&*files.require(path)?)?));
        }
        if project.imported.len() == MAX_IMPORTS {
            return Err(format!("more than {MAX_IMPORTS} imports").into());
        } else if project.imported.insert(path.to_owned()) {
            let root = Rc::clone(&self.parsed[path]);
            self.visit(files, path, &root, project);
        }
        Ok(())
    }

    fn visit(&mut self, files: &Files<'_>, path: &str, root: &Node, project: &mut Evaluation) {
        let mut stack = vec![(root, false)];
        while let Some((node, is_conditional)) = stack.pop() {
            let is_conditional =
                is_conditional || node.key == "Choose" || !field(node, "Condition").is_empty();
            project.properties.insert(
                "msbuildthisfiledirectory".to_owned(),
                vec![format!("/{}", split(path).0)],
            );
            match node.key.as_str() {
                "PropertyGroup" => node
                    .children
                    .iter()
                    .for_each(|it| project.define(it, is_conditional)),
                "ItemGroup" => node
                    .children
                    .iter()
                    .for_each(|it| project.add_item(it, path, is_conditional)),
                "Import" => {
                    let reference = field(node, "Project");
                    let is_sdk = node.has("Sdk") || reference.contains("Microsoft.");
                    let is_read = match project.import_path(files, path, reference) {
                        Some(next) => self.import(files, &next, project).is_ok(),
                        None => is_sdk || is_conditional,
                    };
                    project
                        .missing
                        .extend((!is_read).then(|| reference.to_owned()));
                }
                _ => stack.extend(node.children.iter().rev().map(|it| (it, is_conditional))),
            }
        }
    }

    fn evaluate(&mut self, files: &Files<'_>, path: &str) -> Parsed<Evaluation> {
        let mut project = Evaluation::default();
        project.properties.insert(
            "msbuildprojectdirectory".to_owned(),
            vec![format!("/{}", split(path).0)],
        );
        let names = [
            "Directory.Build.props",
            "Directory.Packages.props",
            split(path).1,
            "Directory.Build.targets",
        ];
        for next in names.iter().filter_map(|it| files.nearest(path, it)) {
            match self.import(files, &next, &mut project) {
                Err(error) if next == path => return Err(error),
                Err(_) => project.missing.push(next),
                Ok(()) => {}
            }
        }
        if project.item_count > MAX_DECLARATIONS {
            return Err(format!("more than {MAX_DECLARATIONS} dependencies").into());
        }
        Ok(project)
    }

    fn is_used(&mut self, files: &Files<'_>, item: &Item) -> bool {
        let key = |it: &Item| (it.place.0.clone(), it.name.clone());
        if self.used.is_none() {
            let mut used = HashSet::new();
            for path in files
                .paths
                .iter()
                .filter(|it| it.ends_with("proj") && super::classify_manifest(it).is_some())
            {
                let project = self.evaluate(files, path).unwrap_or_default();
                used.extend(
                    project
                        .resolved()
                        .into_iter()
                        .flat_map(|it| [key(it.0), key(it.1)]),
                );
            }
            self.used = Some(used);
        }
        self.used.as_ref().is_some_and(|it| it.contains(&key(item)))
    }

    pub(super) fn read(&mut self, files: &Files<'_>, file: &TextFile) -> Parsed<Listing> {
        let (path, mut listing) = (&file.path, Listing::default());
        let is_project = path.ends_with("proj");
        // Other tools use these extensions too.
        if !is_project && !file.text().contains("<Project") {
            return Ok(listing);
        }
        let project = self.evaluate(files, path)?;
        let mut pairs = project.resolved();
        if is_project {
            project
                .missing
                .iter()
                .for_each(|it| listing.gap(Gap::MissingFile, it));
        } else {
            // A shared file lists what no project names, such as the pin of a transitive dependency.
            pairs.extend(project.central.iter().map(|it| (it, it)));
            pairs.retain(|it| it.0.place.0 == *path && !self.is_used(files, it.0));
        }
        let lock = files
            .load(&format!("{}packages.lock.json", split(path).0))
            .and_then(|it| parse_entries(&it));
        let locked = lock.unwrap_or_default().1;
        for (item, source) in pairs {
            let line = if item.place.0 == *path {
                item.place.1
            } else {
                1
            };
            for name in project.expand(&item.name) {
                if name.contains(['?', '@', '%']) {
                    listing.gap(Gap::Expression, &item.name);
                    continue;
                }
                for version in project.expand(&source.version).iter().map(|it| lowest(it)) {
                    let is_same = |it: &Entry| {
                        version.is_empty()
                            || compare_versions("NuGet", &it.version, version)
                                .is_some_and(|it| it.is_eq())
                    };
                    if listing.entries.len() <= MAX_ENTRIES
                        && !locked
                            .iter()
                            .any(|it| it.name.eq_ignore_ascii_case(&name) && is_same(it))
                    {
                        listing.entries.push(Entry {
                            is_direct: is_project.then_some(true),
                            is_dev: item.is_dev,
                            ..Entry::new(&name, version, line)
                        });
                        if is_project {
                            listing.gap(Gap::Transitive, &name);
                        }
                    }
                }
            }
        }
        Ok(listing)
    }
}

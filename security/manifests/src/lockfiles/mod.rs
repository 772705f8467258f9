//! Lockfiles and manifests. Each format's parser lists [`Entry`] values, which are then linked into a graph.

mod files;
mod gradle;
mod javascript;
mod kinds;
mod maven;
mod msbuild;
mod others;
mod python;
mod ranges;
mod requirements;
mod resolver;
mod risks;
mod sbom;
mod tree;

use std::collections::{HashMap, VecDeque};

use scan_core::{SkipReason, Skipped, TextFile};

pub use self::files::Files;
pub use self::kinds::{ManifestKind, classify_manifest};
pub use self::maven::{Coordinates, PublishedPom, PublishedPoms};
pub use self::resolver::{Manifest, Resolver};
pub use self::risks::supply_chain_risks;
pub use self::sbom::parse_sbom;
use crate::{Dependency, Package, normalize_license};

/// The largest lockfile that is read.
pub const MAX_LOCKFILE_BYTES: u64 = 16 << 20;
/// The most entries of a lockfile.
const MAX_ENTRIES: usize = 100_000;
/// The most bytes of a name or a version.
const NAME_BYTES: usize = 256;
/// The most variables that are expanded in one value.
const EXPANSIONS: usize = 16;
/// The most dependencies that one POM, Gradle script or .NET project declares.
const MAX_DECLARATIONS: usize = 10_000;
/// The most exclusions of one dependency that are applied.
const MAX_EXCLUSIONS: usize = 100;
/// The most bytes of an expanded value.
const EXPANDED_BYTES: usize = 512;

type Parsed<T = Vec<Entry>> = Result<T, Box<dyn std::error::Error>>;
type Parser = fn(&TextFile) -> Parsed;

/// The origin of a package.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Origin {
    /// A registry. Only there does a name identify a package.
    #[default]
    Registry,
    /// The project itself, whose requirements are the direct dependencies.
    Project,
    /// A git repository, a directory or an archive.
    Other,
}

/// A package as a file lists it.
#[derive(Default)]
struct Entry {
    name: String,
    version: String,
    line: u32,
    origin: Origin,
    is_direct: Option<bool>,
    is_dev: bool,
    license: String,
    /// The directory of a workspace's project, where the file tells.
    directory: Option<String>,
    /// The texts by which other entries refer to it.
    keys: Vec<String>,
    /// The keys of the entries that it requires.
    requires: Vec<String>,
    /// The keys of those that only its development requires.
    dev_requires: Vec<String>,
}

impl Entry {
    fn new(name: &str, version: &str, line: u32) -> Self {
        Self {
            name: name.to_owned(),
            version: version.to_owned(),
            line,
            ..Self::default()
        }
    }

    fn is_listed(&self) -> bool {
        let is_plain =
            |text: &str| text.len() <= NAME_BYTES && text.bytes().all(|it| it.is_ascii_graphic());
        self.origin == Origin::Registry
            && !self.name.is_empty()
            && is_plain(&self.name)
            && is_plain(&self.version)
    }
}

fn is_version(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit())
}

/// Replaces each `${name}` in a text, unless one is undefined or circular.
fn expand<'a>(text: &str, mut lookup: impl FnMut(&str) -> Option<&'a str>) -> Option<String> {
    let mut text = text.to_owned();
    for _ in 0..EXPANSIONS {
        let Some((before, rest)) = text.split_once("${") else {
            return Some(text);
        };
        let (name, after) = rest.split_once('}')?;
        let value = lookup(name).filter(|it| it.len() + text.len() <= EXPANDED_BYTES)?;
        text = format!("{before}{value}{after}");
    }
    None
}

/// Returns the ecosystem and the parser of a file.
fn format_of(path: &str) -> Option<(&'static str, Parser)> {
    Some(match files::split(path).1 {
        "package-lock.json" | "npm-shrinkwrap.json" => ("npm", javascript::npm),
        "yarn.lock" => ("npm", javascript::yarn),
        "pnpm-lock.yaml" => ("npm", javascript::pnpm),
        "bun.lock" => ("npm", javascript::bun),
        name if name.starts_with("pdm.") && name.ends_with(".lock") => ("PyPI", python::pdm),
        "poetry.lock" => ("PyPI", python::poetry),
        "uv.lock" => ("PyPI", python::uv),
        "Pipfile.lock" => ("PyPI", python::pipenv),
        "Cargo.lock" => ("crates.io", others::cargo),
        "go.mod" => ("Go", others::go),
        "pom.xml" => ("Maven", maven::parse),
        name if name.ends_with(".lockfile") && path.contains("gradle") => ("Maven", others::gradle),
        "Gemfile.lock" | "gems.locked" => ("RubyGems", others::bundler),
        "packages.lock.json" => ("NuGet", others::nuget),
        "packages.config" => ("NuGet", others::packages_config),
        "composer.lock" => ("Packagist", others::composer),
        name if name.ends_with(".gemfile.lock") => ("RubyGems", others::bundler),
        name if name.starts_with("pylock.") && name.ends_with(".toml") => ("PyPI", python::pylock),
        _ if requirements::is_installed_list(path) => ("PyPI", requirements::parse),
        _ => return None,
    })
}

/// Returns whether [`parse_lockfile`] reads a file.
pub fn is_lockfile(path: &str) -> bool {
    format_of(path).is_some()
}

/// Returns the packages that a lockfile pins.
pub fn parse_lockfile(file: &TextFile) -> Result<Vec<Package>, Skipped> {
    let packages = parse_graph(file)?.into_iter().map(|it| it.package);
    Ok(packages.filter(|it| !it.version.is_empty()).collect())
}

/// Returns the packages that a lockfile takes from registries, each version once.
pub fn parse_graph(file: &TextFile) -> Result<Vec<Dependency>, Skipped> {
    let (ecosystem, entries) = parse_entries(file)?;
    Ok(link(ecosystem, &entries))
}

/// Returns the ecosystem and the entries of a lockfile.
fn parse_entries(file: &TextFile) -> Result<(&'static str, Vec<Entry>), Skipped> {
    let unparsable = || Skipped::new(&file.path, SkipReason::Unparsable);
    let (ecosystem, parse) = format_of(&file.path).ok_or_else(unparsable)?;
    refuse_conflict(file)?;
    let entries = parse(file).map_err(|error| unparsable().because(error))?;
    limit_entries(&file.path, &entries)?;
    Ok((ecosystem, entries))
}

fn refuse_conflict(file: &TextFile) -> Result<(), Skipped> {
    if let Some(index) = file.text().lines().position(|it| it.starts_with("<<<<<<<")) {
        let detail = format!("a merge conflict in line {}", index + 1);
        return Err(Skipped::new(&file.path, SkipReason::Unparsable).because(detail));
    }
    Ok(())
}

fn limit_entries(path: &str, entries: &[Entry]) -> Result<(), Skipped> {
    if entries.len() > MAX_ENTRIES {
        let detail = format!("more than {MAX_ENTRIES} packages");
        return Err(Skipped::new(path, SkipReason::TooLarge).because(detail));
    }
    Ok(())
}

fn link(ecosystem: &str, entries: &[Entry]) -> Vec<Dependency> {
    let (mut graph, mut places, mut by_key) = (Vec::new(), HashMap::new(), HashMap::new());
    for entry in entries.iter().filter(|entry| entry.is_listed()) {
        let index = *places
            .entry((&entry.name, &entry.version))
            .or_insert(graph.len());
        if index == graph.len() {
            let package = Package {
                ecosystem: ecosystem.to_owned(),
                name: entry.name.clone(),
                version: entry.version.clone(),
                line: entry.line,
            };
            graph.push(Dependency {
                package,
                is_dev: true,
                license: normalize_license(&entry.license),
                ..Dependency::default()
            });
        }
        graph[index].is_dev &= entry.is_dev;
        graph[index].is_direct = graph[index].is_direct.max(entry.is_direct);
        by_key.extend(entry.keys.iter().map(|key| (key, index)));
    }
    let resolve =
        |keys: &[String]| Vec::from_iter(keys.iter().filter_map(|key| by_key.get(key).copied()));
    let (mut direct, mut dev) = (Vec::new(), Vec::new());
    for entry in entries {
        if entry.origin == Origin::Project {
            direct.extend(resolve(&entry.requires));
            dev.extend(resolve(&entry.dev_requires));
        } else if entry.is_listed() {
            graph[places[&(&entry.name, &entry.version)]]
                .requires
                .extend(resolve(&entry.requires));
        }
    }
    // Where the file does not list the project, only a package that no other requires is surely direct.
    let has_project = entries.iter().any(|entry| entry.origin == Origin::Project);
    let mut flags = vec![has_project.then_some(false); graph.len()];
    if !has_project && !by_key.is_empty() {
        flags.fill(Some(true));
        resolve(&Vec::from_iter(
            entries.iter().flat_map(|it| it.requires.clone()),
        ))
        .into_iter()
        .for_each(|index| flags[index] = None);
    }
    direct
        .iter()
        .chain(&dev)
        .for_each(|index| flags[*index] = Some(true));
    for (dependency, flag) in graph.iter_mut().zip(flags) {
        dependency.is_direct = dependency.is_direct.or(flag);
        dependency.requires.sort_unstable();
        dependency.requires.dedup();
    }
    let all =
        Vec::from_iter((0..graph.len()).filter(|index| graph[*index].is_direct == Some(true)));
    let [direct, dev, all] = [direct, dev, all].map(|starts| nearest_starts(&graph, &starts));
    for (index, dependency) in graph.iter_mut().enumerate() {
        dependency.is_dev |= direct[index].is_none() && dev[index].is_some();
        dependency.through = direct[index]
            .or(all[index])
            .filter(|_| dependency.is_direct != Some(true));
    }
    graph
}

/// Returns for each package the nearest of `starts` from which requirements lead to it.
fn nearest_starts(graph: &[Dependency], starts: &[usize]) -> Vec<Option<usize>> {
    let mut nearest = vec![None; graph.len()];
    let mut queue = VecDeque::from_iter(starts.iter().map(|start| (*start, *start)));
    while let Some((index, start)) = queue.pop_front() {
        if nearest[index].is_none() {
            nearest[index] = Some(start);
            queue.extend(graph[index].requires.iter().map(|next| (*next, start)));
        }
    }
    nearest
}

//! Checks that only the crate that creates a table writes it, and that other crates declare their reads.

mod rules;
mod source;
mod sql;
mod statements;
#[cfg(test)]
mod tests;
mod usage;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::{fs, io};

use self::rules::{Grant, RULES, Rules};
use self::source::Source;
use self::sql::{Access, Target};
pub(crate) use self::statements::statements;
use self::usage::Usage;
use crate::tidy::Member;

const RULES_FILE: &str = "xtask/src/tables/rules.rs";

/// A crate, without its test code.
struct Crate {
    name: String,
    path: String,
    manifest: String,
    sources: Vec<Source>,
}

/// The owner of each table.
type Owners<'a> = BTreeMap<&'a str, &'a Crate>;

/// Adds a fault for each foreign write, undeclared read and unused exception.
pub(crate) fn check(members: &[Member], faults: &mut Vec<String>) {
    let mut crates = Vec::new();
    for member in members {
        match Crate::read(member) {
            Ok(krate) => crates.push(krate),
            Err(error) => faults.push(format!("read {}: {error}", member.path.display())),
        }
    }
    faults.extend(check_crates(&crates, &RULES));
}

impl Crate {
    fn read(member: &Member) -> io::Result<Self> {
        let (path, mut sources) = (member.path.to_string_lossy().into_owned(), Vec::new());
        let directory = member.path.join("src");
        if is_checked(&path) && directory.is_dir() {
            sources = read_sources(&directory)?;
        }
        let manifest = fs::read_to_string(member.path.join("Cargo.toml"))?;
        Ok(Self {
            name: member.name.clone(),
            path,
            manifest,
            sources,
        })
    }

    fn depends_on(&self, other: &Self) -> bool {
        let section = self
            .manifest
            .lines()
            .skip_while(|line| *line != "[dependencies]");
        section
            .skip(1)
            .take_while(|line| !line.starts_with('['))
            .any(|line| line.split(['.', ' ', '=']).next() == Some(&other.name))
    }

    fn defines(&self, function: &str) -> bool {
        let mut functions = self.sources.iter().flat_map(|source| &source.functions);
        functions.any(|(name, _)| name == function)
    }

    fn is_below(&self, directory: &str) -> bool {
        Path::new(&self.path).starts_with(directory)
    }
}

/// Returns whether the crate at `path` may have SQL of the application.
fn is_checked(path: &str) -> bool {
    !RULES.exempt.contains(&path) && !path.starts_with("e2e/")
}

/// Reads a directory's files, except for the modules that are declared with `#[cfg(test)]`.
fn read_sources(directory: &Path) -> io::Result<Vec<Source>> {
    let entries = fs::read_dir(directory)?.map(|entry| Ok(entry?.path()));
    let mut paths = entries.collect::<io::Result<Vec<_>>>()?;
    // The files that declare modules come first.
    paths.sort_by_cached_key(|path| {
        !["lib.rs", "main.rs", "mod.rs"]
            .iter()
            .any(|name| path.ends_with(name))
    });
    let (mut sources, mut tests) = (Vec::new(), Vec::new());
    for path in paths {
        if tests.contains(&path.with_extension("")) {
            continue;
        }
        if path.is_dir() {
            sources.extend(read_sources(&path)?);
        } else if path.extension().is_some_and(|it| it == "rs" || it == "sql") {
            let source = Source::parse(&path.to_string_lossy(), &fs::read_to_string(&path)?);
            tests.extend(source.test_modules.iter().map(|name| directory.join(name)));
            sources.push(source);
        }
    }
    Ok(sources)
}

fn check_crates(crates: &[Crate], rules: &Rules) -> BTreeSet<String> {
    let mut usages = Vec::new();
    for krate in crates {
        usages.extend(
            usage::collect(krate, rules)
                .into_iter()
                .map(|it| (krate, it)),
        );
    }
    let mut faults = BTreeSet::new();
    let owners = find_owners(&usages);
    let (mut reads, mut inserts) = (Grants::new(rules.reads), Grants::new(rules.inserts));
    let mut writes = Grants::new(rules.writes);
    for (krate, usage) in &usages {
        let place = format!("{}:{}", usage.source.path, usage.line);
        let tables = usage.tables(krate, &owners);
        if tables.is_empty() && usage.access != Access::Read {
            faults.insert(format!(
                "{place} writes an unknown table: name it in a string literal in this file"
            ));
        }
        for table in tables {
            let owner = owners[table];
            let is_feature = ["tracker", "review", "ci", "security"]
                .iter()
                .any(|it| owner.is_below(it));
            let (verb, advice) = match usage.access {
                _ if owner.path == krate.path => continue,
                Access::Read if is_feature && ["frontend", "forge"].iter().any(|it| krate.is_below(it)) => (
                    "reads",
                    "crates in frontend/ and forge/ must not read the tracker, CI, review or security".to_owned(),
                ),
                Access::Read if krate.depends_on(owner) || reads.allow(krate, table) => continue,
                Access::Read => (
                    "reads",
                    format!("depend on the owner, or list the read in {RULES_FILE}"),
                ),
                Access::Insert if inserts.allow(krate, table) => continue,
                Access::Insert | Access::Write if writes.allow(krate, table) => continue,
                Access::Insert | Access::Write => {
                    ("writes", "call a function of the owner".to_owned())
                }
                Access::Create => ("creates", "choose another name".to_owned()),
            };
            let note = match usage.target {
                Target::Named(_) => "",
                _ => " (the name is computed, and a string literal names this table)",
            };
            faults.insert(format!(
                "{place} {verb} table {table} of {}{note}: {advice}",
                owner.path
            ));
        }
    }
    let find = |path: &str| crates.iter().find(|krate| krate.path == path);
    let exempt = rules.exempt.iter().filter(|path| find(path).is_none());
    let helpers = rules
        .helpers
        .iter()
        .filter(|(path, name)| !find(path).is_some_and(|it| it.defines(name)));
    let stale = reads
        .unused()
        .chain(inserts.unused())
        .chain(writes.unused())
        .chain(helpers.copied());
    for (path, name) in stale.chain(exempt.map(|path| (*path, "exempt"))) {
        faults.insert(format!(
            "{RULES_FILE}: remove the unused entry {path}: {name}"
        ));
    }
    faults
}

fn find_owners<'a>(usages: &'a [(&Crate, Usage<'_>)]) -> Owners<'a> {
    let mut owners = Owners::new();
    for (krate, usage) in usages {
        if let (Access::Create, Target::Named(table)) = (usage.access, &usage.target) {
            owners.entry(table).or_insert(krate);
        }
    }
    owners
}

/// Pairs of a crate and a table, with whether each was needed.
struct Grants<'a>(BTreeMap<(&'a str, &'a str), bool>);

impl<'a> Grants<'a> {
    fn new(grants: &[Grant]) -> Self {
        let pairs = grants
            .iter()
            .flat_map(|(path, tables)| tables.iter().map(|table| ((*path, *table), false)));
        Self(pairs.collect())
    }

    fn allow(&mut self, krate: &'a Crate, table: &'a str) -> bool {
        let Some(is_used) = self.0.get_mut(&(krate.path.as_str(), table)) else {
            return false;
        };
        *is_used = true;
        true
    }

    fn unused(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0
            .into_iter()
            .filter_map(|(pair, is_used)| (!is_used).then_some(pair))
    }
}

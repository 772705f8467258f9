//! The edits that move one dependency to another version.
//!
//! No package manager runs. A lockfile is edited only if the registry's metadata shows that all its other
//! entries stay as they are; otherwise the result is the reason. The caller fetches the documents that
//! [`Obstacle::Needs`] names, and plans again.

mod cargo;
mod declarations;
mod go;
mod gradle;
mod inputs;
mod npm;
mod python;
mod xml;

use std::collections::{BTreeMap, BTreeSet};

pub use self::inputs::Inputs;
use crate::Package;

/// The most registry documents that one update may need.
pub const MAX_DOCUMENTS: usize = 500;

/// The reason why an update has no edits.
#[derive(Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// These paths of the registry have to be added to [`Inputs::documents`].
    Needs(Vec<String>),
    /// It cannot be made exactly. The text is a clause for users.
    Refused(String),
}

type Result<T, E = Obstacle> = std::result::Result<T, E>;

fn refuse<T>(reason: impl Into<String>) -> Result<T> {
    Err(Obstacle::Refused(reason.into()))
}

/// Replacements of byte ranges, by file. Equal ones count once.
#[derive(Debug, Default)]
pub struct Edits(BTreeMap<String, BTreeSet<(usize, usize, String)>>);

impl Edits {
    /// Replaces a slice of a file's text.
    fn replace(&mut self, file: File<'_>, part: &str, text: impl Into<String>) {
        let start = part.as_ptr().addr() - file.text.as_ptr().addr();
        self.0.entry(file.path.to_owned()).or_default().insert((
            start,
            start + part.len(),
            text.into(),
        ));
    }

    /// Adds the edits of another plan for the same inputs.
    pub fn merge(&mut self, other: Self) {
        for (path, replacements) in other.0 {
            self.0.entry(path).or_default().extend(replacements);
        }
    }
}

#[derive(Clone, Copy)]
struct File<'a> {
    path: &'a str,
    text: &'a str,
}

/// An update of the package that one file lists.
#[derive(Clone, Copy)]
struct Update<'a> {
    inputs: &'a Inputs,
    file: File<'a>,
    name: &'a str,
    from: &'a str,
    to: &'a str,
}

impl<'a> Update<'a> {
    fn sibling(&self, name: &str) -> Option<File<'a>> {
        self.inputs
            .file(&format!("{}{name}", split_path(self.file.path).0))
    }

    fn needs_resolver<T>(&self, what: &str) -> Result<T> {
        refuse(format!(
            "{} {} changes {what}, so the package manager has to resolve the update",
            self.name, self.to
        ))
    }

    fn held_back<T>(&self, by: &str, range: &str) -> Result<T> {
        refuse(format!(
            "{by} requires {} {range}, which excludes {}",
            self.name, self.to
        ))
    }

    fn other_source<T>(&self) -> Result<T> {
        refuse(format!(
            "the locked checksum of {} {} is not that of the registry",
            self.name, self.from
        ))
    }

    fn undeclared<T>(&self) -> Result<T> {
        refuse(format!(
            "the repository does not declare {} {} directly and in a plain form",
            self.name, self.from
        ))
    }
}

/// Splits a path after its last slash.
fn split_path(path: &str) -> (&str, &str) {
    path.split_at(path.rfind('/').map_or(0, |at| at + 1))
}

/// Returns whether [`plan`] may read a file for a package of an ecosystem.
#[rustfmt::skip]
pub fn is_input(ecosystem: &str, path: &str) -> bool {
    let endings: &[&str] = match ecosystem {
        "npm" => &["package.json", "package-lock.json", "npm-shrinkwrap.json"],
        "crates.io" => &["Cargo.toml", "Cargo.lock", ".cargo/config.toml"],
        "Go" if path.ends_with("vendor/modules.txt") => return true,
        "Go" => &["go.mod", "go.sum"],
        "PyPI" => &[".in"],
        "Maven" => &["pom.xml", ".gradle", ".gradle.kts", "gradle.properties", ".versions.toml", ".lockfile",
            "verification-metadata.xml"],
        "NuGet" => &[".csproj", ".fsproj", ".vbproj", ".props", ".targets", "packages.lock.json"],
        _ => &[],
    };
    endings.iter().any(|it| path.ends_with(it)) && !scan_core::is_vendored_path(path)
}

/// Returns the edits that move a package, which the file at `path` lists, to the version `to`.
pub fn plan(inputs: &Inputs, path: &str, package: &Package, to: &str) -> Result<Edits> {
    // An advisory supplies the version, which ends up in build scripts.
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "._+-".contains(c);
    if !to.starts_with(|c: char| c.is_ascii_digit()) || !to.chars().all(is_plain) {
        return refuse("the advisory's fixed version is malformed");
    }
    let Some(file) = inputs.file(path) else {
        return refuse("the file is not in the repository");
    };
    let update = Update {
        inputs,
        file,
        name: &package.name,
        from: &package.version,
        to,
    };
    let name = split_path(path).1;
    match (
        package.ecosystem.as_str(),
        name,
        name.rsplit('.').next().unwrap_or(name),
    ) {
        (_, "package-lock.json" | "npm-shrinkwrap.json", _) => npm::plan(update),
        (_, "Cargo.lock", _) => cargo::plan(update),
        (_, "go.mod", _) => go::plan(update),
        (_, "pom.xml", _) => xml::plan_maven(update),
        ("PyPI", _, "txt" | "in") => python::plan(update),
        ("Maven", _, "gradle" | "kts" | "toml") => gradle::plan(update),
        ("NuGet", _, "csproj" | "fsproj" | "vbproj" | "props" | "targets") => {
            xml::plan_dotnet(update)
        }
        _ => refuse(format!(
            "{name} is updated only by its package manager, which Renovate can run"
        )),
    }
}

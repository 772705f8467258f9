//! Reads each manifest of a commit together with the files and published POMs that it refers to.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use scan_core::{SkipReason, Skipped};

use super::files::{Files, split};
use super::kinds::{ManifestKind, classify_manifest, declaring_words};
use super::{Entry, Origin, PublishedPoms, gradle, maven, msbuild, ranges, requirements};
use crate::Dependency;

/// The most names that the description of a gap lists.
const LISTED_NAMES: usize = 3;

/// A reason why a part of a manifest cannot be checked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Gap {
    NoLockfile,
    NotLocked,
    MissingPom,
    MissingFile,
    Expression,
    Version,
    Source,
    Transitive,
}

impl Gap {
    fn label(self) -> &'static str {
        match self {
            Self::NoLockfile => "no lockfile covers",
            Self::NotLocked => "the lockfile lacks",
            Self::MissingPom => "no registry has the parent or BOM",
            Self::MissingFile => "cannot read",
            Self::Expression => "cannot evaluate",
            Self::Version => "no exact version of",
            Self::Source => "no supported registry is the source of",
            Self::Transitive => "unknown transitive dependencies of",
        }
    }
}

/// The result of a manifest's parser.
#[derive(Default)]
pub(super) struct Listing {
    pub(super) entries: Vec<Entry>,
    pub(super) gaps: BTreeMap<Gap, BTreeSet<String>>,
    pub(super) includes: Vec<String>,
    /// The bytes of declarations that were visited to find transitive dependencies.
    pub(super) visited_bytes: usize,
}

impl Listing {
    pub(super) fn gap(&mut self, gap: Gap, subject: &str) {
        self.gaps
            .entry(gap)
            .or_default()
            .insert(scan_core::excerpt(subject, 100));
    }

    pub(super) fn finish(
        mut self,
        files: &Files<'_>,
        path: &str,
        ecosystem: &str,
    ) -> Result<Manifest, Skipped> {
        let entries = std::mem::take(&mut self.entries);
        super::limit_entries(path, &entries)?;
        let is_unlocked =
            self.gaps.contains_key(&Gap::NoLockfile) || self.gaps.contains_key(&Gap::NotLocked);
        for entry in entries
            .iter()
            .filter(|it| !it.name.is_empty() && !is_unlocked)
        {
            match entry.origin {
                Origin::Registry if entry.version.is_empty() || !entry.is_listed() => {
                    self.gap(Gap::Version, &entry.name)
                }
                Origin::Other if !entry.version.is_empty() => self.gap(Gap::Source, &entry.name),
                _ => {}
            }
        }
        Ok(Manifest {
            dependencies: super::link(ecosystem, &entries),
            unchecked: self.describe_gaps(path),
            gaps: self.count_gaps(files, path),
            includes: self.includes,
        })
    }

    /// Counts the gaps by a hash that stays the same when lines move or versions change.
    fn count_gaps(&self, files: &Files<'_>, path: &str) -> BTreeMap<u64, usize> {
        let (file, mut counts) = (LazyCell::new(|| files.load(path).ok()), BTreeMap::new());
        for (gap, subjects) in &self.gaps {
            for subject in subjects {
                let line = subject
                    .rsplit_once("line ")
                    .and_then(|it| it.1.parse().ok());
                let text = match line {
                    Some(line) => (*file).as_ref().map(|it| it.line(line).trim()),
                    None if *gap == Gap::MissingPom => subject.rsplit_once(':').map(|it| it.0),
                    None => None,
                };
                let mut hasher = DefaultHasher::new();
                (gap.label(), text.unwrap_or(subject)).hash(&mut hasher);
                *counts.entry(hasher.finish()).or_default() += 1;
            }
        }
        counts
    }

    pub(super) fn describe_gaps(&self, path: &str) -> Vec<Skipped> {
        let describe = |(gap, names): (&Gap, &BTreeSet<String>)| {
            let listed =
                Vec::from_iter(names.iter().take(LISTED_NAMES).map(String::as_str)).join(", ");
            match names.len().saturating_sub(LISTED_NAMES) {
                0 => format!("{} {listed}", gap.label()),
                more => format!("{} {listed} and {more} more", gap.label()),
            }
        };
        let details = Vec::from_iter(self.gaps.iter().map(describe));
        Vec::from_iter((!details.is_empty()).then(|| Skipped {
            detail: details.join("; "),
            ..Skipped::new(path, SkipReason::Unresolved)
        }))
    }
}

/// The dependencies that one file declares.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Manifest {
    /// Its packages, each version once.
    pub dependencies: Vec<Dependency>,
    /// The declarations that could not be read or resolved.
    pub unchecked: Vec<Skipped>,
    /// The files that it includes, which must be read as manifests of the same kind.
    pub includes: Vec<String>,
    /// The number of unresolved declarations with each hash. The hashes must not be stored.
    pub gaps: BTreeMap<u64, usize>,
}

impl Manifest {
    /// Returns whether it leaves something unchecked that an earlier version did not.
    pub fn adds_gaps_to(&self, old: &Self) -> bool {
        let is_new = |it: &Skipped| old.unchecked.iter().all(|old| old.reason != it.reason);
        self.unchecked.iter().any(is_new)
            || self
                .gaps
                .iter()
                .any(|(hash, count)| old.gaps.get(hash) < Some(count))
    }
}

/// The reader of one commit's manifests. It remembers the files that they share.
pub struct Resolver<'a> {
    files: &'a Files<'a>,
    maven: maven::Models<'a>,
    gradle: gradle::Scripts,
    msbuild: msbuild::Projects,
    locks: ranges::Locks,
}

impl<'a> Resolver<'a> {
    /// Creates the reader. It records in `poms` which further POMs it needs.
    pub fn new(files: &'a Files<'a>, poms: &'a mut PublishedPoms) -> Self {
        Self {
            files,
            maven: maven::Models::new(files, poms),
            gradle: gradle::Scripts::default(),
            msbuild: msbuild::Projects::default(),
            locks: ranges::Locks::default(),
        }
    }

    /// Reads a manifest.
    pub fn read(&mut self, path: &str, kind: ManifestKind) -> Manifest {
        self.try_read(path, kind)
            .unwrap_or_else(|skipped| Manifest {
                unchecked: vec![skipped],
                ..Manifest::default()
            })
    }

    fn try_read(&mut self, path: &str, kind: ManifestKind) -> Result<Manifest, Skipped> {
        let files = self.files;
        let ecosystem = match kind {
            ManifestKind::Requirements => "PyPI",
            _ => classify_manifest(path).map_or("", |it| it.1),
        };
        let listing = match kind {
            ManifestKind::Lockfile => Ok(Listing {
                entries: super::parse_entries(&files.load(path)?)?.1,
                ..Listing::default()
            }),
            ManifestKind::Ranges => self.locks.read(files, &files.load(path)?, ecosystem),
            ManifestKind::Requirements => Ok(requirements::read(files, &*files.get(path)?)),
            ManifestKind::Maven => self.maven.read(&files.get(path)?.path),
            ManifestKind::Gradle => self.gradle.read(files, &mut self.maven, &*files.get(path)?),
            ManifestKind::MsBuild => self.msbuild.read(files, &*files.get(path)?),
            ManifestKind::Unsupported => {
                if let Some(words) = declaring_words(split(path).1)
                    && let Ok(file) = files.load(path)
                    && !words.iter().any(|word| file.text().contains(word))
                {
                    return Ok(Manifest::default());
                }
                let detail = format!("{ecosystem} dependencies in this format are not read");
                return Err(Skipped::new(path, SkipReason::UnsupportedFormat).because(detail));
            }
        };
        let listing =
            listing.map_err(|error| Skipped::new(path, SkipReason::Unparsable).because(error))?;
        listing.finish(files, path, ecosystem)
    }
}

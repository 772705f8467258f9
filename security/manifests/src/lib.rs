//! Lockfiles, OSV advisories, version ranges, licences and CycloneDX. No I/O.

mod ecosystem;
mod intervals;
mod license;
mod lockfiles;
mod matching;
mod osv;
mod rating;
mod sbom;
mod ubuntu;
pub mod updates;

use scan_core::{Category, Finding, Severity};
use serde::{Deserialize, Serialize};

pub use ecosystem::compare_versions;
pub use intervals::Interval;
pub use license::{is_license_permitted, normalize_license};
pub use lockfiles::{
    Coordinates, Files, MAX_LOCKFILE_BYTES, Manifest, ManifestKind, PublishedPom, PublishedPoms,
    Resolver, classify_manifest, is_lockfile, parse_graph, parse_lockfile, parse_sbom,
    supply_chain_risks,
};
pub use matching::{Advisory, vulnerabilities};
pub use osv::{Affected, Record};
pub use rating::{DEFAULT_UNRATED_SEVERITY, Ratings, SharedRating};
pub use sbom::cyclonedx;

/// One version of a package.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Package {
    /// OSV's name of the ecosystem, with the release of a distribution: `npm`, `PyPI`, `Debian:12`.
    pub ecosystem: String,
    /// The name that advisories use. For a distribution that is usually the source package.
    pub name: String,
    /// The version.
    pub version: String,
    /// The line of the lockfile that has the version; 0 if unknown.
    pub line: u32,
}

impl Package {
    /// Returns the [`Affected::ecosystem`] and [`Affected::name`] of its advisories.
    pub fn key(&self) -> (String, String) {
        let ecosystem = ecosystem::normalize(&self.ecosystem);
        (
            ecosystem,
            ecosystem::normalize_name(&self.ecosystem, &self.name),
        )
    }

    /// Returns a finding about the package in the file at `path`. Its anchor is `NAME@VERSION` in lower case.
    pub fn place(&self, finding: Finding, path: &str) -> Finding {
        Finding {
            path: path.to_owned(),
            line: self.line,
            end_line: self.line,
            anchor: format!("{}@{}", self.name, self.version).to_lowercase(),
            ..finding
        }
    }
}

/// A package in the graph of a lockfile.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Dependency {
    /// The package. Its version is empty if the file does not pin it.
    pub package: Package,
    /// Whether the project itself requires it, if the file tells.
    pub is_direct: Option<bool>,
    /// Whether only development needs it.
    pub is_dev: bool,
    /// Its licence as an SPDX expression, if known.
    pub license: Option<String>,
    /// The positions of the packages that it requires.
    pub requires: Vec<usize>,
    /// The position of the nearest direct dependency that brings it in, if it is not direct itself.
    pub through: Option<usize>,
}

/// An advisory that affects a package. Advisories that are aliases of each other count as one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vulnerability {
    /// The CVE id if there is one, otherwise the advisory's own id.
    pub id: String,
    /// Its other ids.
    pub aliases: Vec<String>,
    /// The CVEs that it fixes, if it is a distribution's erratum. A very long list is cut.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cves: Vec<String>,
    /// Whether that list was cut.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_more_cves: bool,
    /// One line about it.
    pub summary: String,
    /// Its severity. If it is `unrated`, the one that it counts as by default.
    pub severity: Severity,
    /// Whether nothing rates it, or one of its `cves`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unrated: bool,
    /// The highest rating of its `cves`, if only some have one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial_severity: Option<Severity>,
    /// The lowest later version that is not affected.
    pub fixed_version: Option<String>,
}

impl Vulnerability {
    /// Returns its severity under a policy's setting for unrated advisories.
    pub fn counts_as(&self, unrated: Option<Severity>) -> Severity {
        let highest = if self.unrated {
            self.partial_severity
        } else {
            Some(self.severity)
        };
        rating::Rating {
            highest,
            is_unrated: self.unrated,
        }
        .severity(unrated)
    }

    /// Returns the name of its severity, or `unrated`.
    pub fn label(&self) -> &'static str {
        if self.unrated {
            "unrated"
        } else {
            self.severity.as_str()
        }
    }

    /// Returns whether a list has one of its ids or all of its `cves`, in any case.
    pub fn is_listed(&self, ids: &[String]) -> bool {
        let is_listed = |id: &String| ids.iter().any(|it| it.eq_ignore_ascii_case(id));
        self.aliases.iter().chain([&self.id]).any(is_listed)
            || !self.cves.is_empty() && !self.has_more_cves && self.cves.iter().all(is_listed)
    }

    /// Returns the address of its page at OSV.
    pub fn url(&self) -> String {
        format!("https://osv.dev/vulnerability/{}", self.id)
    }

    /// Returns the finding for a package in the file at `path`. Its anchor is `NAME@VERSION` in lower case.
    pub fn finding(&self, package: &Package, path: &str) -> Finding {
        let (id, name, version) = (&self.id, &package.name, &package.version);
        let title = match self.summary.as_str() {
            "" => format!("{name} {version}: {id}"),
            summary => format!("{name} {version}: {summary}"),
        };
        let aliases = match self.aliases.as_slice() {
            [] => String::new(),
            aliases => format!(", also known as {}", aliases.join(", ")),
        };
        let mut description = format!("{name} {version} is affected by {id}{aliases}.");
        if self.unrated {
            description.push_str(" Its severity is unrated.");
        }
        if !self.cves.is_empty() {
            description += &format!(" It covers {}.", self.cves.join(", "));
        }
        let finding = Finding {
            description,
            is_unrated: self.unrated,
            remediation: match &self.fixed_version {
                Some(fixed) => format!("Upgrade {name} to {fixed} or later."),
                None => format!(
                    "No fixed version is known. Check whether you are exposed, or replace {name}."
                ),
            },
            advisory: Some(id.clone()),
            url: Some(self.url()),
            ..Finding::new(id, Category::Dependency, self.severity, title)
        };
        package.place(finding, path)
    }
}

//! The inventory of an image, and its vulnerabilities.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashSet};

use platform_db::DbError;
use review_dependencies::Advisories;
use scan_core::{Severity, excerpt};
use scan_dependencies::{Package, Vulnerability};
use serde::{Deserialize, Serialize};

use crate::checks::ImageProblem;
use crate::distribution::{Distribution, is_kernel_headers};
use crate::layers::Files;
use crate::limits::{PACKAGES, TEXT_CHARS, VULNERABILITIES, WARNINGS};
use crate::packages::{ImagePackage, path_hash};

/// The packages that one call of the advisory database matches.
const MATCH_BATCH: usize = 500;

/// The warning about layers that the registry does not have.
pub(crate) const UNREAD_LAYERS: &str = "Non-distributable layers were not read.";

/// The kinds of packages of distributions.
const SYSTEM: [&str; 3] = ["deb", "apk", "rpm"];

/// The part of a scan that does not depend on advisories.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Inventory {
    /// The `ID` and `VERSION_ID` of `os-release`.
    release: [String; 2],
    /// The licence in the image's label; may be empty.
    pub(crate) license: String,
    pub(crate) packages: Vec<ImagePackage>,
    pub(crate) warnings: Vec<String>,
    pub(crate) problems: Vec<ImageProblem>,
}

/// An advisory that affects a package of an image.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct ImageVulnerability {
    /// The CVE id if there is one, otherwise the advisory's own id.
    pub(crate) id: String,
    pub(crate) aliases: Vec<String>,
    /// The CVEs that it fixes, if it is a distribution's erratum. A very long list is cut.
    #[serde(default)]
    pub(crate) cves: Vec<String>,
    /// Whether that list was cut.
    #[serde(default)]
    pub(crate) has_more_cves: bool,
    /// Its severity. If it is `unrated`, the one that it counts as by default.
    #[schema(value_type = String)]
    pub(crate) severity: Severity,
    /// Whether nothing rates it, or one of its `cves`.
    #[serde(default)]
    pub(crate) unrated: bool,
    /// The highest rating of its `cves`, if only some have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub(crate) partial_severity: Option<Severity>,
    pub(crate) summary: String,
    /// OSV's name of the ecosystem, such as `Debian:12`.
    pub(crate) ecosystem: String,
    /// The name in the advisory, which for a distribution is usually that of the source package.
    pub(crate) package: String,
    pub(crate) installed_version: String,
    pub(crate) fixed_version: Option<String>,
    /// The first file that describes the package.
    pub(crate) path: String,
}

impl ImageVulnerability {
    /// Returns the part that does not describe the package.
    pub(crate) fn to_vulnerability(&self) -> Vulnerability {
        Vulnerability {
            id: self.id.clone(),
            aliases: self.aliases.clone(),
            cves: self.cves.clone(),
            has_more_cves: self.has_more_cves,
            summary: self.summary.clone(),
            severity: self.severity,
            unrated: self.unrated,
            partial_severity: self.partial_severity,
            fixed_version: self.fixed_version.clone(),
        }
    }
}

/// The summary of a finished scan.
#[derive(Debug, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct ImageScanResult {
    /// The distribution and its release, such as `debian 12`. Empty if the image names none.
    pub(crate) distribution: String,
    pub(crate) package_count: usize,
    /// The number of vulnerabilities of each severity.
    #[schema(value_type = BTreeMap<String, u64>)]
    pub(crate) counts: BTreeMap<Severity, u64>,
    /// How many of those are unrated, by the severity under which they are counted.
    #[serde(default)]
    #[schema(value_type = BTreeMap<String, u64>)]
    pub(crate) unrated_counts: BTreeMap<Severity, u64>,
    /// The reasons why vulnerabilities may be missing.
    pub(crate) warnings: Vec<String>,
    /// Problems of the configuration. Secrets are listed only for the package's writers.
    pub(crate) problems: Vec<ImageProblem>,
}

fn is_system(package: &ImagePackage) -> bool {
    SYSTEM.contains(&&*package.ecosystem)
}

impl Inventory {
    /// Lists the packages of a file system, those of the distribution first.
    pub(crate) fn of(files: Files) -> Self {
        let files = files.by_path;
        let release = files
            .values()
            .find_map(|it| it.release.clone())
            .unwrap_or_default();
        let inventory = Self {
            release,
            ..Self::default()
        };
        let (mut owned, mut unread) = (HashSet::<u64>::new(), Vec::new());
        // Distributions fix their copies of libraries without changing the upstream version.
        if SYSTEM
            .iter()
            .any(|it| inventory.distribution().ecosystem(it).is_some())
        {
            owned.extend(files.values().flat_map(|it| &it.owned));
        }
        let (mut installed, mut pinned) = (Vec::new(), Vec::new());
        for (path, contents) in files {
            let shown = excerpt(&format!("/{path}"), TEXT_CHARS);
            let is_owned = owned.contains(&path_hash(&path));
            let error = contents
                .error
                .filter(|_| !is_owned || path.contains("/rpm/"));
            unread.extend(error.map(|it| format!("{shown} was not read: {it}.")));
            let list = if scan_dependencies::is_lockfile(&path) {
                &mut pinned
            } else {
                &mut installed
            };
            let kept = contents
                .packages
                .into_iter()
                .filter(|it| !is_owned || is_system(it));
            list.extend(kept.map(|it| ImagePackage {
                path: shown.clone(),
                ..it
            }));
        }
        // A lockfile also pins development tools, so it counts only where nothing better exists.
        let known: HashSet<_> = installed.iter().map(|it| it.ecosystem.clone()).collect();
        installed.extend(
            pinned
                .into_iter()
                .filter(|it| !known.contains(&it.ecosystem)),
        );
        installed.sort_by_key(|it| !is_system(it));
        if unread.len() > WARNINGS {
            let more = unread.split_off(WARNINGS).len();
            unread.push(format!("{more} more files were not read."));
        }
        if installed.len() > PACKAGES {
            unread.push(format!("Only the first {PACKAGES} packages were checked."));
            installed.truncate(PACKAGES);
        }
        Self {
            packages: installed,
            warnings: unread,
            ..inventory
        }
    }

    fn distribution(&self) -> Distribution<'_> {
        let [id, version] = &self.release;
        Distribution { id, version }
    }

    /// Returns each package as advisories name it, with its first file.
    fn queries(&self, warnings: &mut BTreeSet<String>) -> Vec<(Package, &str)> {
        let (mut seen, mut queries) = (HashSet::new(), Vec::new());
        for it in self
            .packages
            .iter()
            .filter(|it| !is_kernel_headers(&it.name))
        {
            let Some(ecosystem) = self.distribution().ecosystem(&it.ecosystem) else {
                let kind = &it.ecosystem;
                warnings.insert(format!("The {kind} packages were not checked: the distribution is unknown or not supported."));
                continue;
            };
            let (name, version) = match self.distribution().lists_binaries() {
                true => (&it.name, &it.version),
                false => (&it.source_name, &it.source_version),
            };
            if seen.insert((ecosystem.clone(), name, version)) {
                let (name, version) = (name.clone(), version.clone());
                queries.push((
                    Package {
                        ecosystem,
                        name,
                        version,
                        ..Package::default()
                    },
                    &*it.path,
                ));
            }
        }
        if self.packages.is_empty() {
            warnings.insert("No packages were found, so nothing was checked.".to_owned());
        } else if !self.release[0].is_empty() && !self.packages.iter().any(is_system) {
            warnings.insert(
                "The distribution's packages were not checked: no database of them was read."
                    .to_owned(),
            );
        }
        queries
    }

    /// Matches the packages with the advisories. The most severe and the fixable come first.
    pub(crate) async fn assess(
        &self,
        advisories: &Advisories,
    ) -> Result<(ImageScanResult, Vec<ImageVulnerability>), DbError> {
        let (mut warnings, mut all) = (BTreeSet::new(), Vec::new());
        let (packages, paths): (Vec<_>, Vec<_>) = self.queries(&mut warnings).into_iter().unzip();
        for ecosystem in BTreeSet::from_iter(packages.iter().map(|it| &it.ecosystem)) {
            if !advisories.has_ecosystem(ecosystem).await? {
                warnings.insert(format!("The {ecosystem} packages were not checked: this server has no advisories for them."));
            } else if let Some(reason) = advisories.unchecked_reason(ecosystem).await? {
                warnings.insert(format!(
                    "The {ecosystem} packages were not fully checked: {reason}."
                ));
            }
        }
        for (packages, paths) in packages.chunks(MATCH_BATCH).zip(paths.chunks(MATCH_BATCH)) {
            let matches = advisories.matches(packages).await?;
            for ((package, path), found) in packages.iter().zip(paths).zip(matches) {
                all.extend(found.into_iter().map(|it| ImageVulnerability {
                    id: it.id,
                    aliases: it.aliases,
                    cves: it.cves,
                    has_more_cves: it.has_more_cves,
                    severity: it.severity,
                    unrated: it.unrated,
                    partial_severity: it.partial_severity,
                    summary: excerpt(&it.summary, TEXT_CHARS),
                    ecosystem: package.ecosystem.clone(),
                    package: package.name.clone(),
                    installed_version: package.version.clone(),
                    fixed_version: it.fixed_version,
                    path: (*path).to_owned(),
                }));
            }
            all.sort_by_key(|it| {
                (
                    Reverse(it.severity),
                    !it.unrated,
                    it.fixed_version.is_none(),
                )
            });
            if all.len() > VULNERABILITIES {
                warnings.insert(format!(
                    "Only the {VULNERABILITIES} most severe vulnerabilities are listed."
                ));
                all.truncate(VULNERABILITIES);
            }
        }
        let count = |level: &Severity| {
            (
                *level,
                all.iter().filter(|it| it.severity == *level).count() as u64,
            )
        };
        let mut unrated_counts = BTreeMap::new();
        for it in all.iter().filter(|it| it.unrated) {
            *unrated_counts.entry(it.severity).or_default() += 1;
        }
        let result = ImageScanResult {
            distribution: self.release.join(" ").trim().to_owned(),
            package_count: self.packages.len(),
            counts: Severity::ALL.iter().map(count).collect(),
            unrated_counts,
            warnings: warnings.into_iter().chain(self.warnings.clone()).collect(),
            problems: self.problems.clone(),
        };
        Ok((result, all))
    }
}

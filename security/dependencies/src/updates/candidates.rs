//! The vulnerable packages of a commit, and the versions that fix them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use domain::DbError;
use review_pulls::UPDATE_BRANCH_PREFIX;
use scan_dependencies::{Package, Vulnerability, compare_versions};
use sha2::{Digest, Sha256};

use super::Updates;
use super::store::Row;
use crate::registries::Item;
use crate::scanner::packages;

/// The most fixed versions that are skipped because they have vulnerabilities of their own.
const MAX_STEPS: usize = 10;
/// The most characters of a package and its version in the name of a branch.
const BRANCH_CHARS: usize = 100;

/// A finding that an update would fix.
pub(super) struct Member {
    pub(super) row: Row,
    pub(super) path: String,
    vulnerability: Vulnerability,
}

/// One version of a package, in all files that require it directly.
pub(super) struct Candidate {
    pub(super) package: Package,
    pub(super) members: Vec<Member>,
}

impl Candidate {
    pub(super) fn is_requested(&self) -> bool {
        self.members.iter().any(|it| it.row.is_requested)
    }

    pub(super) fn branch(&self, to: &str) -> String {
        let (ecosystem, name) = self.package.key();
        let hash = hex::encode(Sha256::digest(format!(
            "{ecosystem} {name} {} {to}",
            self.package.version
        )));
        let mut slug = format!("{name}-{to}").replace(|c: char| !c.is_ascii_alphanumeric(), "-");
        slug.truncate(BRANCH_CHARS);
        format!(
            "{UPDATE_BRANCH_PREFIX}{}-{}",
            slug.trim_matches('-'),
            &hash[..8]
        )
    }
}

impl Updates {
    /// Groups findings by package, the most severe first. Also returns the other findings, with the reasons.
    pub(super) async fn candidates(
        &self,
        items: &[Item],
        mut rows: HashMap<String, Row>,
    ) -> Result<(Vec<Candidate>, Vec<(Row, &'static str)>), DbError> {
        let (mut groups, mut others) = (BTreeMap::new(), Vec::new());
        let matches = self.advisories.matches(&packages(items)).await?;
        for (item, vulnerabilities) in items.iter().zip(matches) {
            let package = &item.dependency.package;
            for vulnerability in vulnerabilities {
                let Some(row) =
                    rows.remove(&vulnerability.finding(package, &item.path).fingerprint())
                else {
                    continue;
                };
                if vulnerability.fixed_version.is_none() {
                    others.push((row, "no fixed version is known"));
                } else if item.dependency.is_direct == Some(false) {
                    others.push((
                        row,
                        "it is not a direct dependency; update the package that requires it",
                    ));
                } else {
                    let empty = || Candidate {
                        package: package.clone(),
                        members: Vec::new(),
                    };
                    let group = groups
                        .entry((package.key(), &package.version))
                        .or_insert_with(empty);
                    group.members.push(Member {
                        row,
                        path: item.path.to_string(),
                        vulnerability,
                    });
                }
            }
        }
        others.extend(
            rows.into_values()
                .map(|row| (row, "no file of the default branch declares this version")),
        );
        let mut candidates = Vec::from_iter(groups.into_values());
        candidates.sort_by_cached_key(|it| {
            Reverse((
                it.is_requested(),
                it.members.iter().map(|it| it.vulnerability.severity).max(),
            ))
        });
        Ok((candidates, others))
    }

    /// Returns the lowest version that fixes all members and brings no other known vulnerability.
    pub(super) async fn fixed_version(
        &self,
        candidate: &Candidate,
    ) -> Result<Option<String>, DbError> {
        let mut package = [candidate.package.clone()];
        // These are dismissed or have no fix.
        let mut accepted = self.advisories.matches(&package).await?.concat();
        let mut left = Vec::from_iter(candidate.members.iter().map(|it| it.vulnerability.clone()));
        accepted.retain(|it| left.iter().all(|own| own.id != it.id));
        for _ in 0..MAX_STEPS {
            let order = |a: &String, b: &String| {
                compare_versions(&candidate.package.ecosystem, a, b).unwrap_or(a.cmp(b))
            };
            let Some(version) = left
                .into_iter()
                .filter_map(|it| it.fixed_version)
                .max_by(order)
            else {
                break;
            };
            package[0].version.clone_from(&version);
            left = self.advisories.matches(&package).await?.concat();
            left.retain(|it| accepted.iter().all(|old| old.id != it.id));
            if left.is_empty() {
                return Ok(Some(version));
            }
        }
        Ok(None)
    }
}

//! The scanner `dependencies`.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::DbError;
use domain::repositories::RepositoryVisibility;
use git_store::ViewError;
use platform_db::sql;
use platform_jobs::JobError;
use review_findings::{Extent, Policy, Report, Scanner, Scope, Selection, Target, walk_changes};
use scan_core::{Category, Finding, Severity, is_vendored_path};
use scan_dependencies::{
    MAX_LOCKFILE_BYTES, Package, is_license_permitted, is_lockfile, supply_chain_risks,
};

use crate::Advisories;
pub(crate) use crate::inventory::Inventory;
use crate::inventory::{InventoryError, PomLimits, READ_TIMEOUT};
use crate::registries::Item;
use crate::sboms::PATH_PREFIX;

/// Changes when the same lockfiles and advisories can give other findings.
const RULES_VERSION: u32 = 3;
/// A scan asks the registries for every POM, so it sees the current content and rights.
const POM_LIMITS: PomLimits = PomLimits {
    time: Duration::from_secs(300),
    max_age: Duration::ZERO,
    is_anonymous: false,
};
/// The time for registry lookups in a scan of the default branch.
const LOOKUP_TIME: Duration = Duration::from_secs(60);
/// The same for each side of a pull request.
const PULL_LOOKUP_TIME: Duration = Duration::from_secs(10);

const LOCKFILES: Selection = Selection {
    wanted: |path| is_lockfile(path) && !is_vendored_path(path),
    max_bytes: MAX_LOCKFILE_BYTES,
};

impl Inventory {
    /// Drops the packages of SBOMs that a manifest lists too, so that each is reported once.
    fn drop_repeated(&mut self) {
        let key = |it: &Item| {
            (
                it.dependency.package.key(),
                it.dependency.package.version.clone(),
            )
        };
        let is_uploaded = |it: &Item| it.path.starts_with(PATH_PREFIX);
        let declared: HashSet<_> = self
            .new
            .iter()
            .filter(|it| !is_uploaded(it))
            .map(key)
            .collect();
        self.new
            .retain(|it| !is_uploaded(it) || !declared.contains(&key(it)));
    }

    /// Keeps only the versions that the change adds, and the earlier versions of those packages.
    fn keep_changes(&mut self) {
        let key = |it: &Item, path: &str| {
            let package = &it.dependency.package;
            (
                path.to_owned(),
                package.key(),
                package.version.clone(),
                it.dependency.is_dev,
            )
        };
        let old: HashSet<_> = self.old.iter().map(|it| key(it, &it.path)).collect();
        self.new.retain(|it| !old.contains(&key(it, &it.path)));
        let names: HashSet<_> = self
            .new
            .iter()
            .map(|it| it.dependency.package.key())
            .collect();
        self.old
            .retain(|it| names.contains(&it.dependency.package.key()));
    }
}

/// Returns the risks of the supply chain that the target's lockfiles have and its base's lack.
async fn added_risks(target: &Target) -> Result<Vec<Finding>, ViewError> {
    let commits = (target.base, target.commit);
    let read = target.view.run_with_timeout(READ_TIMEOUT, move |services| {
        let mut added = Vec::new();
        walk_changes(services, commits, LOCKFILES, |change| {
            let old = change.old.iter().flat_map(supply_chain_risks);
            let old: HashSet<_> = old.map(|it| (it.rule, it.anchor)).collect();
            let new = change.new.iter().flat_map(supply_chain_risks);
            added.extend(new.filter(|it| !old.contains(&(it.rule.clone(), it.anchor.clone()))));
        })?;
        Ok(added)
    });
    read.await
}

pub(crate) fn packages(items: &[Item]) -> Vec<Package> {
    items
        .iter()
        .map(|it| it.dependency.package.clone())
        .collect()
}

fn has_license_rules(policy: &Policy) -> bool {
    !policy.allowed_licenses.is_empty() || !policy.denied_licenses.is_empty()
}

/// A finding with its lockfile and package, and a text that stays the same in other versions of it.
type Problem = ((Arc<str>, (String, String), String), Finding);

impl Advisories {
    /// Returns a scan's limits. Anybody can name a private package in a fork's pull request and read the findings.
    async fn pom_limits(&self, target: &Target) -> Result<PomLimits, DbError> {
        let query = "SELECT number FROM pulls WHERE repository_id = $1 AND number = $2 AND head_repository_id <> $1";
        let from_fork: Option<u64> = self
            .db
            .fetch_optional(sql!(query, target.repository.key, target.scope))
            .await?;
        Ok(PomLimits {
            is_anonymous: from_fork.is_some()
                && target.repository.visibility != RepositoryVisibility::Private,
            ..POM_LIMITS
        })
    }

    async fn problems(&self, items: &[Item], policy: &Policy) -> Result<Vec<Problem>, DbError> {
        let mut problems = Vec::new();
        for (item, vulnerabilities) in items.iter().zip(self.matches(&packages(items)).await?) {
            let (it, path) = (&item.dependency, &item.path);
            let (package, Package { name, version, .. }) = (&it.package, &it.package);
            let mut add = |cause: &str, mut finding: Finding| {
                let through = item
                    .through
                    .iter()
                    .map(|name| format!(" It is required through {name}."));
                let dev = it.is_dev.then(|| " Only development needs it.".to_owned());
                finding.description.extend(through.chain(dev));
                finding.description = finding.description.trim_start().to_owned();
                problems.push(((Arc::clone(path), package.key(), cause.to_owned()), finding));
            };
            for vulnerability in &vulnerabilities {
                let finding = Finding {
                    severity: vulnerability.counts_as(policy.unrated_severity),
                    ..vulnerability.finding(package, path)
                };
                add(&vulnerability.id, finding);
            }
            if let Some(license) = it
                .license
                .as_ref()
                .filter(|_| !it.is_dev && has_license_rules(policy))
                && !is_license_permitted(license, &policy.allowed_licenses, &policy.denied_licenses)
            {
                let title =
                    format!("{name} {version} has the licence {license}, which is not allowed");
                let finding = Finding::new(
                    "dependency/license",
                    Category::License,
                    Severity::Medium,
                    title,
                )
                .remedy(
                    "Replace the package, or have the licence allowed in the security settings.",
                );
                add(license, package.place(finding, path));
            }
            if let Some(latest) = &item.latest {
                let title = format!("{name} {version} is outdated: the latest version is {latest}");
                let finding = Finding::new(
                    "dependency/outdated",
                    Category::Dependency,
                    Severity::Info,
                    title,
                );
                add(
                    "",
                    package.place(finding.remedy(format!("Upgrade {name} to {latest}.")), path),
                );
            }
        }
        Ok(problems)
    }

    /// Returns the manifests of a change in which it leaves nothing newly unchecked.
    async fn old_gaps(&self, all: &Inventory) -> Result<HashSet<String>, DbError> {
        let key = |it: &Item| (Arc::clone(&it.path), it.dependency.package.key());
        let mut paths = all.walk.old_gaps.clone();
        if !paths.is_empty() {
            // Missing advisories hide as much about the earlier version of a package.
            let known: HashSet<_> = all.old.iter().map(key).collect();
            let added = Vec::from_iter(
                all.new
                    .iter()
                    .filter(|it| !known.contains(&key(it)))
                    .cloned(),
            );
            for file in self.unchecked_files(&added).await? {
                paths.remove(&file.path);
            }
        }
        Ok(paths)
    }

    /// Returns sentences about the packages that cannot be checked.
    pub(crate) async fn gaps(&self, items: &[Item]) -> Result<Vec<String>, DbError> {
        let mut missing = Vec::new();
        for ecosystem in BTreeSet::from_iter(
            items
                .iter()
                .map(|it| it.dependency.package.ecosystem.as_str()),
        ) {
            if !self.has_ecosystem(ecosystem).await? {
                missing.push(ecosystem);
            }
        }
        let unpinned = items
            .iter()
            .filter(|it| it.dependency.package.version.is_empty())
            .count();
        let gaps = [
            (!missing.is_empty()).then(|| {
                format!(
                    "The advisory database has nothing for {}, so vulnerabilities cannot be found. \
                     A site administrator can sync or import advisories.",
                    missing.join(", ")
                )
            }),
            (unpinned > 0).then(|| {
                format!("Packages that were not checked because no version is pinned: {unpinned}.")
            }),
        ];
        Ok(gaps.into_iter().flatten().collect())
    }
}

#[async_trait]
impl Scanner for Advisories {
    fn source(&self) -> &str {
        "dependencies"
    }

    async fn version(&self, policy: &Policy) -> Result<String, JobError> {
        // Registries are consulted again each day.
        let day = (!self.config.registries.is_empty() || self.poms.is_some())
            .then(|| self.db.now().seconds() / 86_400);
        let (revision, licenses) = (
            self.revision().await?,
            (&policy.allowed_licenses, &policy.denied_licenses),
        );
        // The scan that follows switching updates on starts them.
        let updates = if policy.dependency_updates {
            " updates"
        } else {
            ""
        };
        Ok(format!(
            "{RULES_VERSION} {revision} {day:?} {licenses:?}{updates} {:?}",
            policy.unrated_severity
        ))
    }

    async fn inputs_version(&self, target: &Target) -> Result<String, JobError> {
        Ok(self.sboms_version(target).await?)
    }

    async fn scan(&self, target: &Target, policy: &Policy) -> Result<Report, JobError> {
        // The default branch is always read whole: only its manifests are opened.
        let (is_pull, mut target) = (target.scope != Scope::DefaultBranch, target.clone());
        target.base = target.base.filter(|_| is_pull);
        let read = self.inventory(
            &target.repository,
            &target.view,
            (target.base, target.commit),
            self.pom_limits(&target).await?,
        );
        let mut all = Box::pin(read)
            .await
            .map_err(InventoryError::into_cause::<JobError>)?;
        all.drop_repeated();
        all.keep_changes();
        all.walk.old_gaps = self.old_gaps(&all).await?;
        let mut report = Report {
            warnings: self.gaps(&all.new).await?,
            skipped: self.unchecked_files(&all.new).await?,
            ..Report::default()
        };
        if !is_pull || has_license_rules(policy) {
            let time = if is_pull {
                PULL_LOOKUP_TIME
            } else {
                LOOKUP_TIME
            };
            report
                .warnings
                .extend(self.enrich(&mut all.new, !is_pull, time).await?);
            self.enrich(&mut all.old, false, time).await?;
        }
        let unknown = all
            .new
            .iter()
            .filter(|it| it.dependency.license.is_none() && !it.dependency.is_dev);
        if let count @ 1.. = unknown.count()
            && has_license_rules(policy)
        {
            report.warnings.push(format!(
                "Packages whose licence is unknown and was not checked: {count}."
            ));
        }
        let old = self.problems(&all.old, policy).await?;
        let old: HashSet<_> = old.into_iter().map(|(key, _)| key).collect();
        for (key, finding) in self.problems(&all.new, policy).await? {
            // A deleted lockfile may have been replaced by this one.
            if !old.contains(&key) && !old.contains(&("".into(), key.1, key.2)) {
                report.findings.push(finding);
            }
        }
        report.findings.extend(added_risks(&target).await?);
        if let Some(failure) = all.failure {
            report.warnings.push(format!(
                "Some transitive dependencies were not checked: {failure}."
            ));
            // Their earlier findings must not count as fixed.
            report.extent = Extent::Paths(all.paths_without_poms());
        }
        all.walk.finish(&target, &mut report);
        Ok(report)
    }
}
